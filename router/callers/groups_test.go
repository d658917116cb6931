package callers

import (
	"strings"
	"testing"
)

func TestGroupsOfAToken(t *testing.T) {
	d := NewDirectory(true, nil, []Role{
		{Name: "clerk", Document: `{"group":"shop","role":"clerk"}`},
		{Name: "tenant", Document: `{"group":"tenant-*","role":"tenant"}`},
	})
	for roles, want := range map[string]string{
		"clerk":                   "shop",
		"clerk@bank":              "",
		"clerk clerk@shop":        "shop",
		"tenant":                  "tenant-*",
		"tenant@tenant-a clerk":   "shop tenant-a",
		"tenant@eu-*":             "",
		"reader":                  "*",
		"reader@bank writer@eu-*": "bank eu-*",
	} {
		token := &Token{}
		for text := range strings.FieldsSeq(roles) {
			grant, err := ParseGrant(text)
			if err != nil {
				t.Fatal(err)
			}
			token.Grants = append(token.Grants, grant)
		}
		if got := strings.Join(d.GroupsOf(token), " "); got != want {
			t.Errorf("%s has the groups %q, want %q", roles, got, want)
		}
	}
}
