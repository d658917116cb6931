package router

import (
	"testing"

	"lockstep/router/callers"
	"lockstep/router/tasks"
)

func TestOnlyOperatorsSeeTheOutputOfFailedTasks(t *testing.T) {
	n := &NodeStatus{Name: "n1"}
	n.Failing = []TaskFailure{{Group: "bank", Task: "held#2", Times: 3}}
	n.Failures = []tasks.Failure{
		{Group: "bank", Task: "held", Count: 3, Output: []string{"a", "b"}},
		{Group: "bank", Task: "moved", Count: 3, Output: []string{"a", "b"}},
		{Group: "bank", Task: "once", Count: 1},
	}
	for role, want := range map[string]string{"operator@bank": "a\nb", "operator@shop": "", "reader": ""} {
		grant, err := callers.ParseGrant(role)
		if err != nil {
			t.Fatal(err)
		}
		got := failedTaskTroubles(n)
		hideOutput(&request{directory: callers.NewDirectory(true, nil, nil), caller: &callers.Token{Grants: []callers.Grant{grant}}}, got)
		if len(got) != 2 || got[0].Severity != Warning || got[1].Severity != Notice || got[0].Output != want || got[1].Output != want {
			t.Errorf("%s sees %+v", role, got)
		}
	}
}
