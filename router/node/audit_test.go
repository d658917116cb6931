package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

// A failover or a recovery of the catalog can lose the beginning of an action that is under way. Its
// number then belongs to another action, or to none yet.
func TestAnActionWhoseRecordIsLostIsRecordedAgain(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	ended := func(target string) []api.Action {
		t.Helper()
		return wait.Until(t, "the audit log has the result for "+target, func() ([]api.Action, bool) {
			var log struct{ Actions []api.Action }
			if err := json.Unmarshal([]byte(m.must("GET", "/v1/audit", "")), &log); err != nil {
				t.Fatal(err)
			}
			return log.Actions, slices.ContainsFunc(log.Actions, func(a api.Action) bool { return a.Target == target && a.Status != 0 })
		})
	}
	m.grant("", "ann", "admin")
	before := ended("ann")
	last := before[len(before)-1]
	for i, number := range []int64{last.Number, last.Number + 100} {
		lost := api.Action{Number: number, Time: last.Time.Add(-time.Nanosecond), Node: "n1", Action: "delete role", Target: fmt.Sprint("teller", i), Status: 404}
		m.EndAction(lost)
		got := ended(lost.Target)
		lost.Number = last.Number + 1 + int64(i)
		if len(got) != len(before)+1+i || got[len(before)-1] != last || got[len(got)-1] != lost {
			t.Fatalf("after %+v, the log has %+v", last, got[len(before)-1:])
		}
	}
	last.Target = "bob"
	m.EndAction(last)
	if got := ended("bob"); len(got) != len(before)+2 || got[len(before)-1] != last {
		t.Errorf("after the end of an action whose record was kept, the log has %+v", got[len(before)-1:])
	}
}
