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

func TestVersionsAreForAdminsFromFormat7(t *testing.T) {
	s, env := topicSchema(t)
	who, path := access.Who{Name: "ann", Token: "1"}, access.Versions+"web/versions/1"
	for _, role := range []string{access.Admin, access.Writer, "r"} {
		for _, guards := range []bool{false, true} {
			j := access.NewJudge(&access.Table{
				On: true, Roles: []string{"role: r\nfiles: {write: ['*', $tasks/]}"},
				Callers: []access.Caller{{ID: who.Token, Name: who.Name, Roles: []string{role}}},
			}, s, env, guards)
			want := role == access.Admin || !guards
			if reads, writes := j.ReadsFiles(who, 0, path), j.WritableFiles(who, 0, "")(path); reads != want || writes != want || !j.ReadsFiles(who, 0, "") {
				t.Errorf("%s, format 7 %v: reads %v, writes %v", role, guards, reads, writes)
			}
		}
	}
}
