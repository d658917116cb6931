package primaries

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine/lang"
	"lockstep/policy"
)

func policies(t *testing.T, documents ...string) *policy.Set {
	t.Helper()
	env, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	compiler := policy.NewCompilerIn(env)
	set, err := compiler.NewSet()
	if err != nil {
		t.Fatal(err)
	}
	for _, doc := range documents {
		p, problems := compiler.Read([]byte(doc))
		if problems != nil {
			t.Fatal(problems)
		}
		set = set.With(p)
	}
	return set
}

// group has been led by the first of its nodes for an hour.
func group(number int, nodes ...string) Group {
	in := &policy.Input{Task: policy.Task{Name: policy.TaskPrimary}, Group: policy.Group{Name: fmt.Sprint("g", number)}}
	for _, name := range nodes {
		node := policy.Node{Name: name, Status: policy.Available, Uptime: time.Hour}
		part := &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
		in.Candidates = append(in.Candidates, policy.Candidate{Node: node, Partition: part})
	}
	g := Group{Input: in}
	g.elect(nodes[0], time.Hour)
	return g
}

func (g *Group) elect(node string, held time.Duration) {
	g.Holders = []policy.Holder{{Node: node, Held: held}}
	for _, c := range g.Candidates {
		if c.Partition.Role == policy.RolePrimary {
			c.Partition.Role = policy.RoleSubscriber
		}
	}
	g.candidate(node).Partition.Role = policy.RolePrimary
}

// settle carries out a part of each plan until no plan is left, and counts the handovers. Then no time changes that.
func settle(t *testing.T, set *policy.Set, groups []Group, part func(planned int) int) (handovers int) {
	t.Helper()
	for plan := Plan(set, groups); len(plan) > 0; plan = Plan(set, groups) {
		for _, h := range plan[:part(len(plan))] {
			g := &groups[slices.IndexFunc(groups, func(g Group) bool { return g.Group.Name == h.Group })]
			if !g.mayGoTo(set, h.To) {
				t.Fatalf("the primary would refuse %+v", h)
			}
			g.elect(h.To, time.Hour)
			if handovers++; handovers > 2*len(groups) {
				t.Fatalf("it doesn't end: %+v", plan)
			}
		}
	}
	return handovers
}

func whole(planned int) int { return planned }

func leadsOf(groups []Group) map[string]int {
	leads := map[string]int{}
	for i := range groups {
		leads[groups[i].primary()]++
	}
	return leads
}

func shippedPolicy(t *testing.T) string {
	text, err := os.ReadFile("../../../../testdata/policies/spread-primaries.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestNinePrimariesOnOneNode(t *testing.T) {
	const stay, even, withoutN3 = "map[n1:9]", "map[n1:3 n2:3 n3:3]", "map[n1:5 n2:4]"
	n3 := func(change func(*policy.Candidate)) func(*Group) {
		return func(g *Group) { change(g.candidate("n3")) }
	}
	for name, c := range map[string]struct {
		policy string
		change func(*Group)
		want   string
	}{
		"no policy":           {want: even},
		"the shipped policy":  {policy: shippedPolicy(t), want: even},
		"a careless count":    {policy: `prefer: [{expr: "1.0 / double(1 + node.primaries)"}]`, want: even},
		"a limit":             {policy: `require: ["node.primaries <= 5"]`, want: "map[n1:5 n2:4]"},
		"require":             {policy: `require: ["node.name != 'n3'"]`, want: withoutN3},
		"a lower score":       {policy: `prefer: [{expr: "node.name != 'n3'"}]`, want: withoutN3},
		"a holder's bonus":    {policy: `prefer: [{expr: "node.name == task.holder"}]`, want: stay},
		"hold":                {policy: "hold: 2h", want: stay},
		"hold is over":        {policy: "hold: 30m", want: even},
		"margin":              {policy: "margin: 1", want: stay},
		"a new primary":       {change: func(g *Group) { g.Holders[0].Held = time.Second }, want: stay},
		"busy":                {change: func(g *Group) { g.Busy = true }, want: stay},
		"pinned":              {change: func(g *Group) { g.Pinned = "n1" }, want: stay},
		"pinned, counting":    {policy: shippedPolicy(t), change: func(g *Group) { g.Pinned = "n1" }, want: stay},
		"back to the pin":     {policy: "margin: 1", change: func(g *Group) { g.Pinned = "n3" }, want: "map[n3:9]"},
		"a forbidden pin":     {policy: `require: ["node.name != 'n3'"]`, change: func(g *Group) { g.Pinned = "n3" }, want: stay},
		"a pin without copy":  {change: func(g *Group) { g.Pinned = "n4" }, want: even},
		"barred":              {change: func(g *Group) { g.Barred = []string{"n3"} }, want: withoutN3},
		"just returned":       {change: n3(func(c *policy.Candidate) { c.Node.Uptime = time.Second }), want: withoutN3},
		"drained":             {change: n3(func(c *policy.Candidate) { c.Node.Status = policy.Drained }), want: withoutN3},
		"suspect":             {change: n3(func(c *policy.Candidate) { c.Node.Status = policy.Suspect }), want: withoutN3},
		"dedicated":           {change: n3(func(c *policy.Candidate) { c.Node.Dedicated = "other" }), want: withoutN3},
		"behind":              {change: n3(func(c *policy.Candidate) { c.Partition.LagTime = time.Minute }), want: withoutN3},
		"behind, counting":    {policy: shippedPolicy(t), change: n3(func(c *policy.Candidate) { c.Partition.Lag = 1e6 }), want: withoutN3},
		"in the standby site": {change: n3(func(c *policy.Candidate) { c.Partition.Role = policy.RoleStandby }), want: withoutN3},
	} {
		t.Run(name, func(t *testing.T) {
			set := policies(t)
			if strings.Contains(c.policy, "policy:") {
				set = policies(t, c.policy)
			} else if c.policy != "" {
				set = policies(t, "policy: p\ntask: primary\n"+c.policy)
			}
			var groups []Group
			for i := range 9 {
				groups = append(groups, group(i, "n1", "n2", "n3"))
				if c.change != nil {
					c.change(&groups[i])
				}
			}
			handovers := settle(t, set, groups, whole)
			if leads := leadsOf(groups); fmt.Sprint(leads) != c.want || handovers != 9-leads["n1"] {
				t.Errorf("%v after %d handovers, want %s without a detour", leads, handovers, c.want)
			}
		})
	}
}

func randomGroups(dice *rand.Rand, count, nodes int) (groups []Group) {
	for i := range count {
		var names []string
		for _, n := range dice.Perm(nodes)[:1+dice.IntN(min(nodes, 3))] {
			names = append(names, fmt.Sprint("n", n))
		}
		if dice.IntN(3) > 0 {
			slices.Sort(names) // crowds the first nodes
		}
		groups = append(groups, group(i, names...))
	}
	return groups
}

func squares(leads map[string]int) (sum int) {
	for _, n := range leads {
		sum += n * n
	}
	return sum
}

// bestOf tries every placement. It returns the least sum of squares, and the fewest handovers to reach that.
func bestOf(groups []Group, leads map[string]int) (best [2]int) {
	if len(groups) == 0 {
		return [2]int{squares(leads), 0}
	}
	for i, c := range groups[0].Candidates {
		leads[c.Node.Name]++
		rest := bestOf(groups[1:], leads)
		leads[c.Node.Name]--
		if c.Node.Name != groups[0].primary() {
			rest[1]++
		}
		if i == 0 || slices.Compare(rest[:], best[:]) < 0 {
			best = rest
		}
	}
	return best
}

// This holds also if only a part of each plan is carried out. So an even cluster or a single group has no handover.
func TestSpreadingIsEvenWithTheFewestHandovers(t *testing.T) {
	set := policies(t)
	for seed := range uint64(1000) {
		dice := rand.New(rand.NewPCG(seed, 0))
		groups := randomGroups(dice, 1+dice.IntN(10), 2+dice.IntN(5))
		want := bestOf(groups, map[string]int{})
		handovers := settle(t, set, groups, func(planned int) int { return 1 + dice.IntN(planned) })
		if got := [2]int{squares(leadsOf(groups)), handovers}; got != want {
			t.Fatalf("seed %d: the sum of squares and the handovers are %v, want %v", seed, got, want)
		}
	}
}

func TestSpreadingEndsBesidePoliciesThatCount(t *testing.T) {
	set := policies(t, shippedPolicy(t)+"groups: \"group.labels.counts == 'yes'\"\n")
	for seed := range uint64(200) {
		dice := rand.New(rand.NewPCG(seed, 1))
		groups := randomGroups(dice, 1+dice.IntN(40), 2+dice.IntN(7))
		for i := range groups[:dice.IntN(len(groups)+1)] {
			groups[i].Group.Labels = map[string]string{"counts": "yes"}
		}
		if handovers := settle(t, set, groups, whole); handovers > len(groups) {
			t.Errorf("seed %d: %d handovers for %d groups", seed, handovers, len(groups))
		}
		leads := leadsOf(groups)
		for i := range groups {
			for _, c := range groups[i].Candidates {
				if leads[groups[i].primary()]-leads[c.Node.Name] >= 2 {
					t.Fatalf("seed %d: g%d could still go to %s: %v", seed, i, c.Node.Name, leads)
				}
			}
		}
	}
}

func TestOnePlanSpreadsTenThousandGroups(t *testing.T) {
	groups := randomGroups(rand.New(rand.NewPCG(1, 2)), 10_000, 20)
	leads := leadsOf(groups)
	for _, h := range Plan(policies(t), groups) {
		leads[h.From]--
		leads[h.To]++
	}
	if squares(leads) != 20*500*500 {
		t.Errorf("the nodes lead %v", leads)
	}
}

func TestPace(t *testing.T) {
	var p pace
	now := time.Unix(1e9, 0)
	both, one := map[string]bool{"n1": true, "n2": true}, map[string]bool{"n1": true}
	after := func(d time.Duration, serving map[string]bool) bool {
		now = now.Add(d)
		p.observe(now, serving, 1)
		return p.isCalm(now)
	}
	if after(0, both) || !after(settleTime, both) {
		t.Error("a new leader must watch the nodes first, and then begin")
	}
	p.tried(now, Handover{Group: "g", To: "n2"}, true)
	if after(time.Minute, both); !p.isResting("g", "n2") {
		t.Error("a handover that didn't last would be repeated")
	}
	if after(time.Second, one) || after(time.Second, both) || p.isResting("g", "n2") {
		t.Error("a restart must end the calm and the rests")
	}
	for range maxUnrest / (20 * time.Second) {
		after(10*time.Second, one)
		after(10*time.Second, both)
	}
	if !p.isCalm(now) {
		t.Error("a node that keeps failing stops all spreading")
	}
}
