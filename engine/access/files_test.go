package access_test

import (
	"strings"
	"testing"

	"lockstep/engine/access"
)

func TestRightsToReadFiles(t *testing.T) {
	s, env := topicSchema(t)
	who := access.Who{Name: "ann", Token: "1"}
	for rules, want := range map[string]string{
		"files: {read: ['*']}": ",a,a/1,ab", "files: {read: [a/]}": "a/1", "files: {write: [a]}": "a,a/1,ab", "read: ['*']": "",
	} {
		j := access.NewJudge(&access.Table{
			On: true, Roles: []string{"role: r\n" + rules},
			Callers: []access.Caller{{ID: who.Token, Name: who.Name, Roles: []string{"r"}, ExpiresMillis: 10}},
		}, s, env, false)
		var may []string
		for _, prefix := range []string{"", "a", "a/1", "ab"} {
			if j.ReadsFiles(who, 0, prefix) {
				may = append(may, prefix)
			}
		}
		if got := strings.Join(may, ","); got != want || j.ReadsFiles(who, 10, "a/1") {
			t.Errorf("%s: got %q, want %q, and nothing after the token has expired", rules, got, want)
		}
	}
	for _, rules := range []string{"{read: ['']}", "{read: [/a]}", "{write: ['a/*']}", "{list: [a]}", "{}"} {
		if _, problems := access.Parse([]byte("role: r\nfiles: " + rules)); problems == nil {
			t.Errorf("%s is accepted", rules)
		}
	}
}
