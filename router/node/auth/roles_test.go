package auth

import (
	"testing"

	"lockstep/engine/access"
	"lockstep/router/callers"
)

func TestACustomMetricsRoleNeverMixesWithTheBuiltInOne(t *testing.T) {
	directory := func(roles ...callers.Role) *callers.Directory {
		return callers.NewDirectory(true, []callers.Token{{ID: "1", Name: "app", Grants: []callers.Grant{{Role: "metrics", Group: "*"}}}}, roles)
	}
	if d := directory(); checkRoleName(d, "metrics") == nil || !d.Tokens[0].May(callers.Measure, "") {
		t.Error("the built-in role must be reserved, and read the metrics")
	}
	d := directory(callers.Role{Name: "metrics", Document: `{"role":"metrics","group":"bank"}`})
	if checkRoleName(d, "metrics") != nil || d.Tokens[0].May(callers.Measure, "") || len(d.Table("bank").Roles) != 1 {
		t.Error("a custom role must stay editable, and grant only what its document says")
	}
	if checkRoleDeletion(d, "metrics") == nil {
		t.Error("deleting the custom role gives its callers the built-in one")
	}
	if err := checkRoleDeletion(callers.NewDirectory(true, nil, d.Roles), "metrics"); err != nil {
		t.Errorf("an unused role: %v", err)
	}
}

func TestOnlyAdminsAndTheBuiltInRoleReadTheConfiguration(t *testing.T) {
	directory := func(held string, roles ...callers.Role) *callers.Directory {
		return callers.NewDirectory(true, []callers.Token{{ID: "1", Grants: []callers.Grant{{Role: held, Group: "*"}}}}, roles)
	}
	for held, want := range map[string]bool{"admin": true, "config-reader": true, "operator": false, "writer": false, "reader": false} {
		token := &directory(held).Tokens[0]
		session := token.InSession(access.Session{Role: callers.ConfigReader, ExpiresMillis: 1})
		if token.May(callers.ReadConfig, "") != want || session.May(callers.ReadConfig, "") != want || session.May(callers.Work, "") {
			t.Errorf("%s or its session has the wrong rights", held)
		}
	}
	d := directory(callers.ConfigReader, callers.Role{Name: callers.ConfigReader, Document: `{"role":"config-reader"}`})
	if d.Tokens[0].May(callers.View, "") || checkRoleName(d, callers.ConfigReader) != nil || checkRoleDeletion(d, callers.ConfigReader) == nil {
		t.Error("a custom role of that name must stay editable, and never give its callers the built-in one")
	}
}
