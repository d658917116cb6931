package router

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/callers"
)

func TestOnlyOperatorsSeeTheOutputOfFailedTasks(t *testing.T) {
	for role, want := range map[string]string{"operator@bank": "a\nb", "operator@shop": "", "reader": ""} {
		grant, err := callers.ParseGrant(role)
		if err != nil {
			t.Fatal(err)
		}
		got := []api.Trouble{{Group: "bank", Output: "a\nb"}, {Group: "bank", Output: "a\nb"}}
		hideOutput(&Request{Directory: callers.NewDirectory(true, nil, nil), Caller: &callers.Token{Grants: []callers.Grant{grant}}}, got)
		if got[0].Output != want || got[1].Output != want {
			t.Errorf("%s sees %+v", role, got)
		}
	}
}
