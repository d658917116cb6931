package monitor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/router/api"
)

// Each trouble says what is wrong, what it affects and what to do (patent, paragraph 39).
// The input format is:
//
//	nodes: NAME STATUS [REASON]   a line each; then an empty line
//	then a line for each task that the node fails at: fails GROUP/TASK TIMES|refused WHY
//	catalog: STATUS AWAY…
//	groups: NAME STATUS NODE=STATUS[+LAG]… witness=NODE standby=NODE made=COPIES durability=COPIES
func TestTroubles(t *testing.T) {
	datadriven.RunTest(t, "testdata/troubles", func(t *testing.T, d *datadriven.TestData) string {
		var s api.ClusterStatus
		for _, line := range strings.Split(d.Input, "\n") {
			f := strings.Fields(line)
			switch {
			case len(f) >= 3 && f[0] == "catalog":
				s.Catalog = api.CatalogStatus{Status: f[1], Reason: "as its nodes are", Away: f[2:]}
			case len(f) >= 3 && f[0] == "node":
				n := api.NodeStatus{Name: f[1], Status: f[2]}
				n.Reason = strings.Join(f[3:], " ")
				if free, ok := strings.CutPrefix(n.Reason, "disk_free="); ok {
					share := 0.0
					if _, err := fmt.Sscan(free, &share); err != nil {
						t.Fatal(err)
					}
					n.Reason, n.DiskFree = "", &share
				}
				if mark, ok := strings.CutPrefix(n.Reason, "restart="); ok {
					n.Reason, n.Labels = "", map[string]string{"lockstep.restart": mark}
				}
				s.Nodes = append(s.Nodes, n)
			case len(f) >= 4 && f[0] == "fails":
				x := api.TaskFailure{Refused: f[2] == "refused", Why: strings.Join(f[3:], " ")}
				x.Group, x.Task, _ = strings.Cut(f[1], "/")
				if _, err := fmt.Sscan(f[2], &x.Times); err != nil && !x.Refused {
					t.Fatal(err)
				}
				n := &s.Nodes[len(s.Nodes)-1]
				n.Failing = append(n.Failing, x)
			case len(f) >= 3 && f[0] == "group":
				g := api.GroupStatus{Name: f[1], GroupHealth: api.GroupHealth{Status: f[2]}}
				for _, p := range f[3:] {
					name, value, _ := strings.Cut(p, "=")
					status, lag, _ := strings.Cut(value, "+")
					switch name {
					case "wanted":
						g.Wanted, g.WantedWhy = value, "its copy lags"
						continue
					case "witness", "standby":
						g.Partitions = append(g.Partitions, api.PartitionStatus{Node: value, Status: "available", Kind: name})
						continue
					case "made":
						g.Made = int(value[0] - '0')
						continue
					case "durability":
						g.Durability = strings.ReplaceAll(value, "_", " ")
						continue
					case "task":
						g.Tasks = append(g.Tasks, api.TaskBrief{Task: value, Holder: "n1", Reason: "normal", Why: "n1 alone may hold it"})
						continue
					case "unassigned":
						g.Tasks = append(g.Tasks, api.TaskBrief{Task: value, Reason: "recovery", Why: "no node may hold it"})
						continue
					}
					part := api.PartitionStatus{Node: name, Status: status, Votes: true}
					if status == "joining" {
						part.Status, part.Role = "available", status
					}
					if lag != "" {
						if _, err := fmt.Sscan(lag, &part.Lag); err != nil {
							t.Fatal(err)
						}
					}
					g.Partitions = append(g.Partitions, part)
				}
				g.Reason = "as its copies are"
				s.Groups = append(s.Groups, g)
			}
		}
		var out strings.Builder
		for _, x := range diagnose(&s) {
			fmt.Fprintf(&out, "%s: %s\n  affects: %s\n  do: %s\n", x.Severity, x.What, x.Affects, x.Do)
		}
		if out.Len() == 0 {
			return "nothing is wrong"
		}
		return out.String()
	})
}

func TestTheStatusSaysWhenADowngradeIsPossible(t *testing.T) {
	s := api.ClusterStatus{Format: api.FormatStatus{Version: engine.FormatGuards - 1, Newest: engine.FormatGuards}}
	const want = "you can still downgrade, unless a group was switched to a newer language"
	if found := diagnose(&s); len(found) != 1 || !strings.Contains(found[0].Affects, want) {
		t.Errorf("before the raise: %+v", found)
	}
	s.Format.Version = s.Format.Newest
	if found := diagnose(&s); len(found) != 0 {
		t.Errorf("after the raise: %+v", found)
	}
}

func TestADoubtShowsOnlyTheDeadlineOfItsOwner(t *testing.T) {
	end := time.Unix(1000, 0)
	withOwners := map[string]time.Time{"pay": end, api.DeadlineKey("shop", "pay"): end}
	for _, c := range []struct {
		name, owner string
		deadlines   map[string]time.Time
		want        time.Time
	}{
		{"its own hold", "shop", withOwners, end},
		{"another caller's hold", "till", withOwners, time.Time{}},
		{"a hold from before authentication", "", withOwners, time.Time{}},
		{"an older coordinator", "shop", map[string]time.Time{"pay": end}, end},
	} {
		groups := []api.GroupStatus{{Name: "bank"}}
		groups[0].InDoubt = []api.InDoubt{{ID: "pay", Owner: c.owner, Coordinator: "bank"}}
		groups[0].Deadlines = c.deadlines
		explainDoubts(groups, end)
		if got := groups[0].InDoubt[0].Expires; !got.Equal(c.want) {
			t.Errorf("%s expires at %v, want %v", c.name, got, c.want)
		}
	}
}

func TestAWaitingRemovalIsNotShownAsADrain(t *testing.T) {
	n := api.NodeStatus{Name: "n3", Status: "draining"}
	n.Reason = reasonRemoval
	if found := diagnose(&api.ClusterStatus{Nodes: []api.NodeStatus{n}}); len(found) != 1 || found[0].What != "n3 is being removed" {
		t.Errorf("%+v", found)
	}
}

func TestExpiringCertificateIsReported(t *testing.T) {
	n := api.NodeStatus{Name: "n2", Status: "available"}
	n.Certificate = &api.CertificateStatus{Ends: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)}
	if found := diagnose(&api.ClusterStatus{Nodes: []api.NodeStatus{n}}); len(found) != 0 {
		t.Errorf("%+v", found)
	}
	n.Certificate.Soon = true
	found := diagnose(&api.ClusterStatus{Nodes: []api.NodeStatus{n}})
	if len(found) != 1 || found[0].What != "the certificate of n2 expires at 2027-01-02T03:04:05Z" {
		t.Errorf("%+v", found)
	}
}

// The status warns if other machines can reach the cluster and authentication is off.
func TestAnOpenClusterIsATrouble(t *testing.T) {
	if found := diagnose(&api.ClusterStatus{Open: true}); len(found) != 1 || found[0].Severity != api.Warning {
		t.Errorf("%+v", found)
	}
}
