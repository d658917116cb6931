package plan

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"lockstep/policy"
	"lockstep/router/node/internal/target"
)

var compiler = sync.OnceValues(policy.NewCompiler)

// PoliciesOf compiles valid documents.
func PoliciesOf(documents ...string) *policy.Set {
	c, err := compiler()
	if err != nil {
		panic(err)
	}
	set, err := c.NewSet()
	if err != nil {
		panic(err)
	}
	for _, document := range documents {
		p, problems := c.Read([]byte(document))
		if problems != nil {
			panic(fmt.Sprint(problems))
		}
		set = set.With(p)
	}
	return set
}

func TestAFailoverUsesCopiesThatAreForbiddenAndFull(t *testing.T) {
	c := siteCluster("w", "e", "e1! e2! w1 w2", "e1 e2 (w1) (w2)")
	c.Policies = PoliciesOf(`{policy: east, task: copy, require: ["node.name.startsWith('e')"]}`)
	c.Nodes[2].DiskLow, c.Nodes[3].DiskLow = true, true
	c.Apply("g", c.Arrange("g", 3).Changes)
	if g := c.Groups[0]; g.on(3).Standby || g.on(4).Standby {
		t.Errorf("the group is %+v", g)
	}
}

// siteCluster builds a cluster whose nodes are named after their sites, such as e1 and w2. Its one group is
// written like "e1 e2 (w1)", where standbys are in brackets.
func siteCluster(active, standby, nodes, group string) *Cluster {
	c := &Cluster{Policies: PoliciesOf(), Standby: standby, Groups: []Group{{Name: "g"}}}
	for i, name := range strings.Fields(nodes) {
		site := name[:1]
		name, isSilent := strings.CutSuffix(name, "!")
		c.Nodes = append(c.Nodes, target.Node{ID: uint64(i + 1), Name: name, Site: site, Passive: site != active, Answers: !isSilent})
	}
	for _, name := range strings.Fields(group) {
		n, _ := c.node(strings.Trim(name, "()"))
		votes := name[0] != '('
		c.Groups[0].Replicas = append(c.Groups[0].Replicas, Replica{Node: n.ID, Standby: !votes, Votes: votes, Available: n.Answers})
	}
	return c
}

func TestArrange(t *testing.T) {
	for _, test := range []struct {
		what, active, standby, nodes, group string
		votes                               int
		first                               uint64
		want                                string
	}{
		{"a new standby", "e", "w", "e1 e2 e3 w1 w2 w3", "e1 e2 e3", 0, 0, "e1 e2 e3 (w1) (w2) (w3), 0"},
		{"votes leave the standby", "e", "w", "e1 e2 e3 w1 w2 w3", "e1 w1 w2", 0, 0, "e1 e2 e3 (w1) (w2) (w3), 0"},
		{"a copy for readers stays one", "e", "w", "e1 e2 w1 w2", "e1 (e2)", 0, 0, "e1 (e2) (w1), 0"},
		{"a switch", "w", "e", "e1 e2 w1 w2 w3", "e1 e2 (w2) (w3)", 0, 0, "(e1) (e2) w2 w3, 0"},
		{"a smaller site", "w", "e", "e1 e2 e3 w1", "e1 e2 e3 (w1)", 0, 0, "(e1) (e2) (e3) w1, 3"},
		{"back from a smaller site", "e", "w", "e1 e2 e3 w1", "(e1) (e2) (e3) w1", 3, 0, "e1 e2 e3 (w1), 0"},
		{"a failover starts with its source", "w", "e", "e1! w1 w2", "e1 (w1) (w2)", 0, 3, "(e1) (w1) w2, 0"},
		{"a free node beats an absent standby", "w", "e", "e1! w1! w2", "e1 (w1)", 0, 0, "(e1) (w1) w2, 0"},
		{"an absent standby beats nothing", "w", "e", "e1! e2! w1 w2!", "e1 e2 (w1) (w2)", 0, 0, "(e1) (e2) w1 w2, 0"},
		{"the only data keeps its vote", "w", "e", "e1 w1!", "e1", 0, 0, "e1, 0"},
		{"a node without its label keeps its vote", "e", "w", "e1 e2 x3 w1!", "e1 e2 x3", 0, 0, "e1 e2 x3, 0"},
	} {
		c := siteCluster(test.active, test.standby, test.nodes, test.group)
		c.Groups[0].Votes = test.votes
		a := c.Arrange("g", test.first)
		c.Apply("g", a.Changes)
		var got []string
		for _, n := range c.Nodes {
			if o := c.Groups[0].on(n.ID); o != nil && o.Standby {
				got = append(got, "("+n.Name+")")
			} else if o != nil {
				got = append(got, n.Name)
			}
		}
		if got := fmt.Sprintf("%s, %d", strings.Join(got, " "), a.Votes); got != test.want {
			t.Errorf("%s: got %s, want %s", test.what, got, test.want)
		}
		if c.Groups[0].Votes = a.Votes; c.Arrange("g", 0).Changes != nil {
			t.Errorf("%s: a second round has more changes", test.what)
		}
	}
}

// The catalog never has fewer voters in the active site than it could, while the other site gives up its own.
func TestTheCatalogsVotesMoveToTheActiveSite(t *testing.T) {
	var members []Member
	for i := range uint64(6) {
		members = append(members, Member{Replica: i + 1, Votes: i < 3, Passive: i < 3, Self: i == 0, Available: true, CaughtUp: i != 5})
	}
	var steps []string
	for range 20 {
		step := NextMember(members, MaxVoters)
		switch step.Kind {
		case Nothing:
			if members[5].CaughtUp {
				continue
			}
			members[5].CaughtUp = true
		case HandOver:
			members[0].Self, members[3].Self = false, true
		default:
			members[step.Replica-1].Votes = step.Kind == Promote
		}
		steps = append(steps, fmt.Sprint([]string{"wait", "take out", "hand over", "promote", "demote"}[step.Kind], step.Replica))
	}
	if got, want := strings.Join(steps, ", "), "promote4, promote5, wait0, promote6, hand over1, demote1, demote2, demote3"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
