package node_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/tasks"
)

// trouble finds a problem in a status.
func trouble(s *api.ClusterStatus, what string) *api.Trouble {
	i := slices.IndexFunc(s.Troubles, func(x api.Trouble) bool { return strings.Contains(x.What, what) })
	if i < 0 {
		return nil
	}
	return &s.Troubles[i]
}

// Status reports a task that has no candidate, is not allowed on its holder, or keeps failing
// (patent, paragraph 39). It omits deleted tasks and surplus slots.
func TestSlowStatusReportsTaskProblems(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	defer hook.Close()
	nodes := three(t, func(cfg *node.Config) {
		// A stopping node would try to tell the failing webhook of the release for a long time.
		cfg.Overrides.TaskTimes = tasks.Times{FirstPause: 50 * time.Millisecond, TellLoss: 100 * time.Millisecond}
	})
	n1 := nodes[0]
	n1.stop()
	n1.cfg.WebhookHosts = []string{"127.0.0.1"}
	n1.start()
	n1.awaitReady()
	n1.must("POST", "/v1/groups", `{"name": "alone", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/policies/nowhere", `{"policy": "nowhere", "task": "ghost", "require": ["node.name == 'n9'"]}`)
	n1.must("PUT", "/v1/policies/many", `{"policy": "many", "task": "mailer", "count": 9}`)
	n1.must("PUT", "/v1/tasks/ghost", `{"group": "bank"}`)
	n1.must("PUT", "/v1/tasks/mailer", `{"group": "bank"}`)
	n1.must("PUT", "/v1/tasks/refused", `{"group": "bank", "run": ["sweep"]}`)
	n1.must("PUT", "/v1/tasks/failing", fmt.Sprintf(`{"group": "alone", "webhook": %q}`, hook.URL))
	for i := range 5 {
		n1.must("PUT", fmt.Sprintf("/v1/tasks/a%d", i), `{"group": "bank"}`)
	}
	n1.untilStatus("tasks are not done", func(s *api.ClusterStatus) bool {
		ghost, refused, failing, many := trouble(s, "nobody holds the task ghost of bank"), trouble(s, "holds the task refused of bank, but can't run it"),
			trouble(s, "the task failing of alone fails on n1"), trouble(s, "the task mailer of bank has 3 holders, and its policy wants 9")
		return ghost != nil && refused != nil && failing != nil && many != nil && strings.Contains(refused.What, "can start no commands") && strings.Contains(failing.What, "418") &&
			slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool { return len(g.Tasks) >= 3+1+9+1+5 })
	})
	for _, path := range []string{"policies/many", "policies/nowhere", "tasks/refused", "tasks/failing", "tasks/a0", "tasks/a1", "tasks/a2", "tasks/a3", "tasks/a4"} {
		n1.must("DELETE", "/v1/"+path, "")
	}
	n1.untilStatus("all is well", func(s *api.ClusterStatus) bool {
		i := slices.IndexFunc(s.Groups, func(g api.GroupStatus) bool { return g.Name == "bank" })
		var names []string
		for _, t := range s.Groups[i].Tasks {
			names = append(names, t.Task)
		}
		slices.Sort(names)
		return len(s.Troubles) == 0 && slices.Equal(names, []string{"backup", "ghost", "mailer", "primary", "verify"})
	})
}
