package placer

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/placement"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
)

// Each word of nodes is one node, and each letter its readiness for a version: the former, then the new.
// A node with "-" is dead.
func TestATaskGoesWhereItsVersionsCanRun(t *testing.T) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	set, err := compiler.NewSet()
	if err != nil {
		t.Fatal(err)
	}
	letters := map[rune]programs.Readiness{'r': programs.Ready, 'f': programs.Fetching, 'l': programs.Late, 'u': programs.Unable}
	for _, c := range []struct{ story, nodes, holder, want, prospect string }{
		{"the first holder is the policy's choice", "f r r", "", "n1", ""},
		{"an unable node is no candidate", "u u f", "", "n3", ""},
		{"nobody holds what nobody can run", "u u u", "n1", "", "no node can run it (n1, n2, n3: u)"},
		{"a failover waits for no download", "- f r", "n1", "n3", "[n1]"},
		{"a download is better than nothing", "- u l", "n1", "n3", "[n1]"},
		{"a holder may take a moment", "f r r", "n1", "n1", "[n1]"},
		{"but not long", "l f r", "n1", "n3", "[n1]"},
		{"unless nobody is ready", "l f l", "n1", "n1", "[n1]"},
		{"the former version runs during a long download", "rl rr rr", "n1", "n1", "[n1]"},
		{"the former version stays while the others are undecided", "ru rf ru", "n1", "n1", "[n1]"},
		{"and if nobody can run the new one", "ru ru -", "n1", "n1", "no node can run it (n1, n2: u)"},
		{"an upgrade waits for the only node that runs the task", "- uu uu", "n1", "", ""},
		{"but not if all are there", "uu uu uu", "n1", "", "no node can run it (n1, n2, n3: u)"},
		{"and a first version waits for nobody", "- u u", "", "", "no node can run it (n2, n3: u)"},
		{"the task moves to a node that can run both", "ru ur rr", "n1", "n3", "[n1]"},
		{"or else to one that can run the new one", "ru ru ur", "n1", "n3", "[n1]"},
		{"a failover in a rollout needs both", "- ru rr", "n1", "n3", "[n1]"},
		{"a holder with the version is judged by its trial", "rr rr rr", "n1", "n1", ""},
	} {
		in := policy.Input{Group: policy.Group{Name: "shop"}}
		if c.holder != "" {
			in.Holders = []policy.Holder{{Node: c.holder}}
		}
		reports, versions := map[string]programs.Report{}, []catalog.TaskVersion{}
		for i, word := range strings.Fields(c.nodes) {
			n := policy.Node{Name: fmt.Sprint("n", i+1), Status: policy.Unavailable}
			if word != "-" {
				var r programs.Report
				for v, letter := range word {
					if r.Add(uint64(v), letters[letter], string(letter)); v == len(versions) {
						versions = append(versions, catalog.TaskVersion{Version: uint64(v), Definition: &tasks.Definition{Program: &tasks.Program{}}})
					}
				}
				n.Status, reports[n.Name] = policy.Available, r
			}
			in.Candidates = append(in.Candidates, policy.Candidate{Node: n, Partition: &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}})
		}
		task, last := placement.Task{Name: "web", Failures: map[string]policy.Failures{}}, len(versions)-1
		addReadiness(task.Failures, reports, versions[last], versions[:last])
		task.Into(&in)
		if d := set.Decide(&in); d.Choice() != c.want {
			t.Errorf("%s: got %q, want %q: %s", c.story, d.Choice(), c.want, d.Reason())
		}
		p := prospectOf(set, in, reports, uint64(last), last > 0)
		if got := strings.TrimSuffix(p.Impossible+fmt.Sprint(p.Leaving), "[]"); got != c.prospect {
			t.Errorf("%s: the prospect is %q, want %q", c.story, got, c.prospect)
		}
	}
}
