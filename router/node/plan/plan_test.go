package plan_test

import (
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/measure"
	"lockstep/router/node/plan"
)

// sample returns five nodes in three zones and a group with three replicas.
func sample() *plan.Cluster {
	c := &plan.Cluster{Policies: plan.PoliciesOf()}
	for i, zone := range []string{"a", "a", "b", "b", "c"} {
		facts := policy.Node{Name: "n" + string(rune('1'+i)), Labels: map[string]string{"zone": zone}, Status: policy.Available}
		c.Nodes = append(c.Nodes, target.Node{ID: uint64(i + 1), Node: facts, Answers: true})
	}
	g := plan.Group{Name: "bank"}
	for _, id := range []uint64{1, 2, 3} {
		g.Replicas = append(g.Replicas, plan.Replica{Node: id, Votes: true, Available: true})
	}
	c.Groups = []plan.Group{g}
	return c
}

// A change is refused, with the reason, if it would lose the majority or the last replica, or if
// the node is not eligible.
func TestRefusals(t *testing.T) {
	away := func(ids ...uint64) func(*plan.Cluster) {
		return func(c *plan.Cluster) {
			for _, id := range ids {
				c.Nodes[id-1].Answers = false
				for i := range c.Groups[0].Replicas {
					if c.Groups[0].Replicas[i].Node == id {
						c.Groups[0].Replicas[i].Available = false
					}
				}
			}
		}
	}
	add := func(node string) func(*plan.Cluster) *plan.Refusal {
		return func(c *plan.Cluster) *plan.Refusal { return c.Add("bank", node) }
	}
	remove := func(node string) func(*plan.Cluster) *plan.Refusal {
		return func(c *plan.Cluster) *plan.Refusal { return c.TakeOut("bank", node) }
	}
	move := func(from, to string) func(*plan.Cluster) *plan.Refusal {
		return func(c *plan.Cluster) *plan.Refusal { return c.Move("bank", from, to) }
	}
	for _, c := range []struct {
		name  string
		state func(*plan.Cluster)
		do    func(*plan.Cluster) *plan.Refusal
		code  string // empty: it may be done
		text  string
	}{
		{"add", nil, add("n4"), "", ""},
		{"add again", nil, add("n3"), "", ""},
		{"add to a node with a leaving replica", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Leaving = true }, add("n3"), plan.InProgress, "ask again"},
		{"move to a node with a leaving replica", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Leaving = true }, move("n1", "n3"), plan.InProgress, "ask again"},
		{"replace by a node with a leaving replica", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Leaving = true }, func(c *plan.Cluster) *plan.Refusal { return c.ReplaceNode("n1", "n3") }, plan.InProgress, "ask again"},
		{"move to a node with a leaving witness", func(c *plan.Cluster) {
			c.Groups[0].Replicas[2].Witness, c.Groups[0].Replicas[2].Leaving = true, true
		}, move("n1", "n3"), plan.InProgress, "ask again"},
		{"add to an unknown node", nil, add("n9"), plan.NotFound, `"n9"`},
		{"add to an unreachable node", away(4), add("n4"), plan.Unavailable, "start it"},
		{"add to a drained node", func(c *plan.Cluster) { c.Nodes[3].Drained = true }, add("n4"), plan.Draining, "lockstep node undrain n4"},
		{"add to a leaving node", func(c *plan.Cluster) { c.Nodes[3].BeingRemoved = true }, add("n4"), plan.Draining, "removed"},
		{"add to another group's node", func(c *plan.Cluster) { c.Nodes[3].Dedicated = "orders" }, add("n4"), plan.Dedicated, "orders"},
		{"add to the group's dedicated node", func(c *plan.Cluster) { c.Nodes[3].Dedicated = "bank" }, add("n4"), "", ""},
		{"add without a majority", away(2, 3), add("n5"), plan.NoMajority, "lockstep status"},
		{"remove a voter beside ones that never joined", func(c *plan.Cluster) {
			away(3)(c)
			c.Groups[0].Replicas[0].Votes, c.Groups[0].Replicas[1].Votes = true, false
			c.Groups[0].Replicas = append(c.Groups[0].Replicas, plan.Replica{Node: 4, Available: true})
		}, remove("n3"), plan.NoMajority, "1 of the 2"},
		{"add to a node with a witness", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Witness = true }, add("n3"), plan.AlreadyExists, "lockstep group settings bank last_copy=stop"},
		{"move to a witness", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Witness = true }, move("n1", "n3"), plan.AlreadyExists, "a witness of group bank"},
		{"leave another group for one whose witness leaves", func(c *plan.Cluster) {
			c.Groups[0].Replicas[2].Witness, c.Groups[0].Replicas[2].Leaving = true, true
			c.Groups = append(c.Groups, plan.Group{Name: "shop", Replicas: c.Groups[0].Replicas[:2:2]})
			c.Groups[1].Replicas = append(c.Groups[1].Replicas, plan.Replica{Node: 3, Votes: true, Available: true})
		}, func(c *plan.Cluster) *plan.Refusal { return c.Across("shop", "bank", "n3") }, plan.InProgress, "ask again"},
		{"remove a witness", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Witness = true }, remove("n3"), plan.InUse, "come and go by themselves"},
		{"remove a leaving witness", func(c *plan.Cluster) {
			c.Groups[0].Replicas[2].Witness, c.Groups[0].Replicas[2].Leaving = true, true
		}, remove("n3"), "", ""},
		{"dedicate a node to an unknown group", nil, func(c *plan.Cluster) *plan.Refusal { return c.Dedicate("n5", "nope") }, plan.UnknownGroup, "lockstep group create nope"},
		{"dedicate a node to its group", nil, func(c *plan.Cluster) *plan.Refusal { return c.Dedicate("n3", "bank") }, "", ""},
		{"remove", nil, remove("n1"), "", ""},
		{"remove one that is away", away(1), remove("n1"), "", ""},
		{"remove a missing replica", nil, remove("n4"), plan.NotFound, "no copy"},
		{"remove one while another is away", away(3), remove("n1"), plan.NoMajority, "bring back n3"},
		{"remove without a majority", away(2, 3), remove("n3"), plan.NoMajority, "1 of the 3"},
		{"remove the last that answers", away(2, 3), remove("n1"), plan.LastCopy, "bring back n2, n3"},
		{"remove the last beside a standby", func(c *plan.Cluster) {
			c.Groups[0].Replicas = c.Groups[0].Replicas[:2]
			c.Groups[0].Replicas[1].Standby, c.Groups[0].Replicas[1].Votes = true, false
		}, remove("n1"), plan.LastCopy, "lockstep partition promote bank n2"},
		{"remove the last beside a standby that can't vote", func(c *plan.Cluster) {
			c.Groups[0].Replicas, c.Nodes[1].Passive = c.Groups[0].Replicas[:2], true
			c.Groups[0].Replicas[1].Standby, c.Groups[0].Replicas[1].Votes = true, false
		}, remove("n1"), plan.LastCopy, "add another first"},
		{"remove the last", func(c *plan.Cluster) { c.Groups[0].Replicas = c.Groups[0].Replicas[:1] }, remove("n1"), plan.LastCopy, "lockstep group delete bank"},
		{"remove one beside a witness", func(c *plan.Cluster) {
			c.Groups[0].Replicas[1].Witness, c.Groups[0].Replicas[2].Witness = true, true
		}, remove("n1"), plan.LastCopy, "complete"},
		{"remove one that joins", func(c *plan.Cluster) { c.Groups[0].Replicas[2].Votes = false }, remove("n3"), "", ""},
		{"remove beside one that joins", func(c *plan.Cluster) {
			c.Groups[0].Replicas = c.Groups[0].Replicas[1:]
			c.Groups[0].Replicas[1].Votes = false
		}, remove("n2"), plan.LastCopy, "last"},
		{"move", nil, move("n1", "n5"), "", ""},
		{"move to itself", nil, move("n1", "n1"), plan.AlreadyExists, "already"},
		{"move to a node with a replica", nil, move("n1", "n2"), plan.AlreadyExists, "lockstep partition remove bank n1"},
		{"move again", func(c *plan.Cluster) {
			c.Groups[0].Replicas = append(c.Groups[0].Replicas, plan.Replica{Node: 4, Available: true, Replaces: 1})
		}, move("n1", "n4"), "", ""},
		{"move elsewhere meanwhile", func(c *plan.Cluster) {
			c.Groups[0].Replicas = append(c.Groups[0].Replicas, plan.Replica{Node: 4, Available: true, Replaces: 1})
		}, move("n1", "n5"), plan.AlreadyExists, "lockstep partition remove bank n4"},
		{"move again, when the old one leaves", func(c *plan.Cluster) {
			c.Groups[0].Replicas[0].Leaving = true
			c.Groups[0].Replicas = append(c.Groups[0].Replicas, plan.Replica{Node: 4, Available: true, Votes: true})
		}, move("n1", "n4"), "", ""},
		{"moved before", func(c *plan.Cluster) { c.Groups[0].Replicas[0].Node = 4 }, move("n1", "n4"), "", ""},
		{"move a missing replica", nil, move("n4", "n5"), plan.NotFound, "no copy on node n4"},
		{"move without a majority", away(2, 3), move("n1", "n5"), plan.NoMajority, "lockstep status"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := sample()
			if c.state != nil {
				c.state(cluster)
			}
			r := c.do(cluster)
			switch {
			case r == nil && c.code == "":
			case r == nil:
				t.Errorf("accepted, want %s", c.code)
			case r.Code != c.code || !strings.Contains(r.Detail, c.text):
				t.Errorf("refused with %s: %s", r.Code, r.Detail)
			}
		})
	}
}

// A replica goes to an eligible node: by the group's replicas in the zone, then by the node's
// replicas, then by name.
func TestPlaces(t *testing.T) {
	c := sample()
	if n, r := c.Place("bank", 1); r != nil || n.Name != "n5" {
		t.Errorf("placed on %s (%v), want n5", n.Name, r)
	}
	c.Nodes[4].Drained = true
	if n, r := c.Place("bank", 3); r != nil || n.Name != "n4" {
		t.Errorf("placed on %s (%v), want n4", n.Name, r)
	}
	c.Nodes[3].Answers = false
	if _, r := c.Place("bank", 3); r == nil || r.Code != plan.TooFewNodes {
		t.Errorf("got %v, want too few nodes", r)
	}
	c = sample()
	chosen, r := c.New(plan.Group{Name: "orders"}, 3)
	var names []string
	for _, n := range chosen {
		names = append(names, n.Name)
	}
	if got := strings.Join(names, " "); r != nil || got != "n4 n5 n1" {
		t.Errorf("a new group was placed on %s (%v)", got, r)
	}
	if _, r := c.New(plan.Group{Name: "orders"}, 6); r == nil || r.Code != plan.TooFewNodes {
		t.Errorf("six replicas: %v, want too few nodes", r)
	}
}

func namesOf(nodes []target.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return strings.Join(names, " ")
}

// A score decides among the nodes that keep the zones. An excluded node gets no replica, and the refusal names it.
func TestPlacesByPolicy(t *testing.T) {
	c := sample()
	c.Policies = plan.PoliciesOf(`{policy: there, task: copy, prefer: [{expr: "node.labels.zone == 'b'"}]}`)
	if n, r := c.Place("bank", 1); r != nil || n.Name != "n4" {
		t.Errorf("placed on %s (%v), want the highest score", n.Name, r)
	}
	if chosen, r := c.New(plan.Group{Name: "orders"}, 3); namesOf(chosen) != "n4 n5 n1" {
		t.Errorf("a new group is on %s (%v), want no majority in the preferred zone", namesOf(chosen), r)
	}
	c.Policies = plan.PoliciesOf(`{policy: there, task: copy, require: ["node.name < 'n4'"]}`)
	const reasons = "the policy there refuses n4: require fails: node.name < 'n4'; n5: "
	if r := c.Drain("n1", true); r == nil || r.Code != plan.TooFewNodes || !strings.Contains(r.Detail, reasons) {
		t.Errorf("drain: %v, want the policy's refusal", r)
	}
	if _, r := c.New(plan.Group{Name: "orders"}, 4); r == nil ||
		!strings.Contains(r.Detail, "3 of the cluster's 5") || !strings.Contains(r.Detail, "--overrule-policy") {
		t.Errorf("four replicas: %v, want the policy's refusal", r)
	}
	c.Overrule = true
	if chosen, r := c.New(plan.Group{Name: "orders"}, 4); namesOf(chosen) != "n1 n3 n2 n5" {
		t.Errorf("with the flag, a new group is on %s (%v), want the allowed nodes first", namesOf(chosen), r)
	}
}

// Every way to a new replica meets the same rules. Only n4 is free to take it.
func TestEveryNewReplicaNeedsRoomAndThePolicysConsent(t *testing.T) {
	orders := plan.Group{Name: "orders", Bytes: 100}
	ways := map[string]func(*plan.Cluster) *plan.Refusal{
		"create":   func(c *plan.Cluster) *plan.Refusal { _, r := c.New(orders, 4); return r },
		"named":    func(c *plan.Cluster) *plan.Refusal { _, r := c.On(orders, []string{"n1", "n4"}); return r },
		"add":      func(c *plan.Cluster) *plan.Refusal { return c.Add("bank", "n4") },
		"move":     func(c *plan.Cluster) *plan.Refusal { return c.Move("bank", "n1", "n4") },
		"drain":    func(c *plan.Cluster) *plan.Refusal { return c.Drain("n2", true) },
		"replace":  func(c *plan.Cluster) *plan.Refusal { return c.ReplaceNode("n2", "n4") },
		"exchange": func(c *plan.Cluster) *plan.Refusal { return c.Across("shop", "bank", "n4") },
		"standby": func(c *plan.Cluster) *plan.Refusal {
			c.Standby, c.Nodes[3].Site, c.Nodes[3].Passive = "west", "west", true
			if a := c.Arrange("bank", 0); a.Changes == nil {
				return &plan.Refusal{Detail: a.Refused}
			}
			return nil
		},
		"add outside all sites": func(c *plan.Cluster) *plan.Refusal {
			c.Standby, c.Nodes[3].Passive = "west", true
			return c.Add("bank", "n4")
		},
	}
	for _, rule := range []struct {
		state  func(*plan.Cluster)
		text   string
		yields bool
	}{
		{func(c *plan.Cluster) {
			c.Policies = plan.PoliciesOf(`{policy: p, task: copy, require: ["node.name != 'n4'"]}`)
		}, "node.name != 'n4'", true},
		{func(c *plan.Cluster) { c.Uncompiled = "newer" }, "can't compile the policy newer", true},
		{func(c *plan.Cluster) { c.Nodes[3].DiskLow = true }, "lacks room", false},
		{func(c *plan.Cluster) { c.Nodes[3].Disk = measure.Space{Total: 1000, Room: 199} }, "lacks room", false},
		{func(c *plan.Cluster) { // another replica is still arriving
			c.Nodes[3].Disk = measure.Space{Total: 1000, Room: 300}
			c.Groups = append(c.Groups, plan.Group{Name: "arriving", Bytes: 100, Replicas: []plan.Replica{{Node: 4}}})
		}, "lacks room", false},
	} {
		for name, way := range ways {
			c := sample()
			c.Nodes, c.Groups[0].Bytes = c.Nodes[:4], 100
			shop := []plan.Replica{{Node: 3, Votes: true, Available: true}, {Node: 4, Votes: true, Available: true}}
			c.Groups = append(c.Groups, plan.Group{Name: "shop", Replicas: shop})
			if r := way(c); r != nil {
				t.Errorf("%s, without an obstacle: %v", name, r)
			}
			rule.state(c)
			if r := way(c); r == nil || !strings.Contains(r.Detail, rule.text) {
				t.Errorf("%s: got %v, want %q", name, r, rule.text)
			}
			c.Overrule = true
			if r := way(c); (r == nil) != rule.yields {
				t.Errorf("%s, overruling %q: %v", name, rule.text, r)
			}
		}
	}
}

// A removal drops a replica that no node could take, so a full disk must not count.
func TestAFullDiskOnlyDelaysARemoval(t *testing.T) {
	c := sample()
	c.Nodes[3].DiskLow, c.Nodes[4].DiskLow = true, true
	if _, r := c.Place("bank", 1); r == nil || !c.CouldPlace("bank", 1) {
		t.Errorf("Place says %v, and CouldPlace %v", r, c.CouldPlace("bank", 1))
	}
}

// Neither command takes the flag, so its refusal must name one that does.
func TestARefusalToEmptyANodeNamesTheMove(t *testing.T) {
	c := sample()
	c.Policies = plan.PoliciesOf(`{policy: there, task: copy, require: ["node.name < 'n4'"]}`)
	for to, r := range map[string]*plan.Refusal{"NODE": c.Drain("n1", true), "n4": c.ReplaceNode("n1", "n4")} {
		if want := "lockstep partition move bank --from n1 --to " + to + " --overrule-policy"; r == nil || !strings.Contains(r.Detail, want) {
			t.Errorf("got %v, want %q", r, want)
		}
	}
}

// Balancing would take a copy from a node that fails a condition on free space, so that is remembered like a ban.
func TestOnlyAnExcludedNodeCountsAsOverruled(t *testing.T) {
	c, bank := sample(), policy.Group{Name: "bank"}
	c.Policies = plan.PoliciesOf(`{policy: p, task: copy, require: ["node.name != 'n2'", "node.disk_free > 0.2"]}`)
	c.Nodes[0].DiskFree, c.Nodes[1].DiskFree, c.Nodes[2].DiskFree = 0.9, 0.9, 0.1
	for node, want := range map[uint64]bool{1: false, 2: true, 3: true} {
		if _, is := c.Overruled(bank, node); is != want {
			t.Errorf("n%d is overruled: %t", node, is)
		}
	}
}
