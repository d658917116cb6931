package placer

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/placement"
	"lockstep/router/node/rollout"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
)

// place returns the holders that a task should have, and the prospect of its last version.
//
// Each word of nodes is one node, and each letter its readiness for a version: the former, then the new.
// A node with "-" is dead, one with "." is drained, and the policy excludes one with "!". r is the state
// of the rollout, if there are two versions.
func place(t *testing.T, nodes, holders string, r rollout.Rollout) (next, prospect string) {
	t.Helper()
	in := policy.Input{Group: policy.Group{Name: "shop"}, Task: policy.Task{Name: "web"}}
	for _, node := range strings.Fields(holders) {
		in.Holders = append(in.Holders, policy.Holder{Node: node})
	}
	compiler, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	p, problems := compiler.Read(fmt.Appendf(nil, `{"policy": "p", "task": "web", "count": %d, "require": ["node.os != 'excluded'"]}`, max(len(in.Holders), 1)))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	set, err := compiler.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	letters := map[rune]programs.Readiness{'r': programs.Ready, 'f': programs.Fetching, 'l': programs.Late, 'u': programs.Unable}
	reports, last := map[string]programs.Report{}, uint64(0)
	for i, word := range strings.Fields(nodes) {
		n := policy.Node{Name: fmt.Sprint("n", i+1), Status: policy.Available}
		var report programs.Report
		for v, letter := range word {
			switch letter {
			case '-':
				n.Status = policy.Unavailable
			case '.':
				n.Status = policy.Drained
			case '!':
				n.OS = "excluded"
			default:
				report.Add(uint64(v), letters[letter], string(letter))
				reports[n.Name], last = report, uint64(v)
			}
		}
		in.Candidates = append(in.Candidates, policy.Candidate{Node: n, Partition: &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}})
	}
	d := &tasks.Definition{Program: &tasks.Program{}}
	row := catalog.Task{Name: "web", Definition: d}
	if last > 0 {
		r.From, r.To = rollout.Version{Definition: d}, rollout.Version{Number: last, Definition: d}
		row.Rollout, row.Version = &r, r.Shown().Number
	}
	task := placement.Task{Name: "web", Failures: map[string]policy.Failures{}}
	addReadiness(task.Failures, set, in, reports, row)
	task.Into(&in)
	for _, s := range set.Decide(&in).Slots {
		next += " " + s.Node
	}
	outlook := prospectOf(set, in, reports, last, last > 0)
	return strings.TrimSpace(next), strings.TrimSuffix(outlook.Impossible+fmt.Sprint(outlook.Leaving), "[]")
}

func turnOf(slot string, passed ...string) rollout.Rollout {
	return rollout.Rollout{Status: api.RolloutRunning, Slot: slot, Passed: passed}
}

func TestATaskGoesWhereItsVersionsCanRun(t *testing.T) {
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
		{"a drained node that can run both is no reason to wait", "ru rr. ur", "n1", "n3", "[n1]"},
		{"nor is one that the policy excludes", "ru rr! ur", "n1", "n3", "[n1]"},
		{"a failover in a rollout needs both", "- ru rr", "n1", "n3", "[n1]"},
		{"a holder with the version is judged by its trial", "rr rr rr", "n1", "n1", ""},
	} {
		if got, prospect := place(t, c.nodes, c.holder, turnOf("web")); got != c.want || prospect != c.prospect {
			t.Errorf("%s: got %q with the prospect %q, want %q with %q", c.story, got, prospect, c.want, c.prospect)
		}
	}
}

func TestARolloutMovesOneHolderAtATime(t *testing.T) {
	returning := turnOf("web#2", "web")
	returning.Status = api.RolloutReturning
	for _, c := range []struct {
		story, nodes, holders, want string
		r                           rollout.Rollout
	}{
		{"nobody moves before their turn", "ru ru rr rr", "n1 n2", "n1 n2", turnOf("")},
		{"the first slot moves", "ru ru rr rr", "n1 n2", "n3 n2", turnOf("web")},
		{"then the second", "ru ru rr rr", "n3 n2", "n3 n4", turnOf("web#2", "web")},
		{"also to other processors", "ru ru ur ur", "n1 n2", "n3 n2", turnOf("web")},
		{"another slot's holder is no reason to wait", "ru rr ur", "n1 n2", "n3 n2", turnOf("web")},
		{"a slot that has passed stays", "ur rr rr", "n1 n2", "n1 n2", turnOf("web#2", "web")},
		{"they return one at a time too", "ru ru ur ur", "n3 n4", "n3 n1", returning},
	} {
		if got, _ := place(t, c.nodes, c.holders, c.r); got != c.want {
			t.Errorf("%s: got %q, want %q", c.story, got, c.want)
		}
	}
}
