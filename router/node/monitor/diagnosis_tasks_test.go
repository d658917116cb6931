package monitor

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/tasks"
)

func TestFailedTasksAreTroublesWithTheirOutput(t *testing.T) {
	n := &api.NodeStatus{Name: "n1"}
	n.Failing = []api.TaskFailure{{Group: "bank", Task: "held#2", Times: 3}}
	n.Failures = []tasks.Failure{
		{Group: "bank", Task: "held", Count: 3, Output: []string{"a", "b"}},
		{Group: "bank", Task: "moved", Count: 3, Output: []string{"a", "b"}},
		{Group: "bank", Task: "once", Count: 1},
	}
	got := failedTaskTroubles(n)
	if len(got) != 2 || got[0].Severity != api.Warning || got[1].Severity != api.Notice {
		t.Fatalf("%+v", got)
	}
	for _, trouble := range got {
		if trouble.Group != "bank" || trouble.Output != "a\nb" { // the group decides who sees the output
			t.Errorf("%+v", trouble)
		}
	}
}
