package plan

import (
	"cmp"
	"slices"

	"lockstep/policy"
	"lockstep/router/node/internal/target"
)

func isActive(n *target.Node) bool { return !n.Passive }

// checkVote rejects a node outside the active site, unless the replica is a standby.
func (c *Cluster) checkVote(n *target.Node, standby bool) *Refusal {
	if standby || !n.Passive {
		return nil
	}
	return refuse(Invalid, "node %s is outside the active site, so its copies can't vote: choose another node, or add a copy with --no-vote; lockstep site status shows the sites", n.Name)
}

// standbyHint ends a refusal that counts the eligible nodes.
func (c *Cluster) standbyHint() string {
	if c.Standby == "" {
		return ""
	}
	return ", and must be in the active site"
}

// AddAs checks the kind of a replica that Add or Across has accepted.
func (c *Cluster) AddAs(group, node string, standby bool) *Refusal {
	g, _ := c.group(group)
	n, _ := c.node(node)
	switch have := g.on(n.ID); {
	case have == nil:
		return c.checkVote(n, standby)
	case have.Standby == standby:
		return nil
	case standby:
		return refuse(AlreadyExists, "node %s has a voting copy of group %s already: lockstep partition demote %s %s takes its vote", node, group, group, node)
	}
	return refuse(AlreadyExists, "node %s has a copy of group %s without a vote already: lockstep partition promote %s %s gives it one", node, group, group, node)
}

// SetKind checks that a replica can become a standby, or get a vote.
func (c *Cluster) SetKind(group, node string, standby bool) *Refusal {
	g, r := c.group(group)
	if r != nil {
		return r
	}
	n, r := c.node(node)
	if r != nil {
		return r
	}
	have := g.on(n.ID)
	switch {
	case have == nil && slices.Contains(g.Away, n.ID):
		return refuse(Unavailable, "a witness replaces the copy of group %s on node %s: start that node first", group, node)
	case have == nil, have.Leaving:
		return refuse(NotFound, "group %s has no copy on node %s", group, node)
	case have.Witness:
		return refuse(InUse, "node %s has a witness of group %s, not a copy: %s", node, group, witnessHint(group))
	case have.Standby == standby:
		return nil
	case have.Replaces != 0 || g.replacement(n.ID) != nil:
		return refuse(InProgress, "the copy of group %s on node %s is being moved: ask again when it has arrived (lockstep partition list %s)", group, node, group)
	case standby:
		return c.without(g, n.ID)
	}
	return cmp.Or(c.checkVote(n, false), c.checkEligible(g, n), c.checkMajority(g))
}

// Change gives the replica on a node another kind. It adds one if the node has none.
type Change struct {
	Node    uint64
	Standby bool
}

func (g *Group) apply(change Change) {
	if g.on(change.Node) == nil {
		g.Replicas = append(g.Replicas, Replica{Node: change.Node})
	}
	g.on(change.Node).Standby = change.Standby
}

// Apply makes changes to a group of this description, so that the next group's replicas go to other nodes.
func (c *Cluster) Apply(group string, changes []Change) {
	if g, r := c.group(group); r == nil {
		for _, change := range changes {
			g.apply(change)
		}
	}
}

// Arrangement says how a group must change to match the sites.
type Arrangement struct {
	Changes []Change
	// Votes is how many votes the group should have, if the active site has too few nodes for them. The
	// next move restores them. Otherwise it is 0.
	Votes int
	// Witness is a node outside the active site whose witness must leave, or 0.
	Witness uint64
	// Refused gives the reasons if the policies or full disks keep a missing replica out of the standby site.
	Refused string
}

// Arrange moves a group's votes to the active site, and gives the standby site as many replicas as the
// group has voters. Each vote goes to one node, so all Changes must be made together. first is a
// node that gets a vote before any other, or 0.
func (c *Cluster) Arrange(group string, first uint64) (a Arrangement) {
	known, r := c.group(group)
	if r != nil || c.Standby == "" {
		return a
	}
	g := &Group{Name: group, Labels: known.Labels, Bytes: known.Bytes, Replicas: slices.Clone(known.Replicas)}
	for _, node := range known.Away {
		g.Replicas = append(g.Replicas, Replica{Node: node})
	}
	set := func(node uint64, standby bool) {
		g.apply(Change{node, standby})
		a.Changes = append(a.Changes, Change{node, standby})
	}
	// votes counts the replicas that have or get a vote, without those that are being replaced.
	votes := func(where func(*target.Node) bool) (n int) {
		for _, o := range g.Replicas {
			n += count(o.stays() && where(c.byID(o.Node)) && g.replacement(o.Node) == nil)
		}
		return n
	}
	a.Votes = known.Votes
	if slices.ContainsFunc(g.Replicas, func(o Replica) bool { return o.stays() && c.byID(o.Node).Passive }) {
		wanted := max(known.Votes, votes(func(*target.Node) bool { return true }))
		for votes(isActive) < wanted {
			heir := c.heir(g, first)
			if heir == 0 {
				break
			}
			set(heir, false)
		}
		taken := slices.ContainsFunc(g.Replicas, func(o Replica) bool {
			return o.stays() && isActive(c.byID(o.Node)) && !slices.Contains(known.Away, o.Node)
		})
		for _, o := range slices.Clone(g.Replicas) {
			// A node in neither site may only have lost its label, so its vote isn't given up.
			if n := c.byID(o.Node); taken && o.stays() && n.Passive && (n.Site == c.Standby || votes(isActive) >= wanted) {
				set(o.Node, true)
			}
		}
		a.Votes = 0
		if votes(func(*target.Node) bool { return true }) < wanted {
			a.Votes = wanted
		}
	}
	for c.missing(g) > 0 {
		q := c.question(g, 0)
		q.Standby, q.Site = true, c.Standby
		n, refused := c.best(q, "")
		a.Refused = refused
		if n == nil {
			break
		}
		set(n.ID, true)
	}
	// A witness may be needed for the majority until the votes have moved.
	if !slices.ContainsFunc(g.Replicas, func(o Replica) bool { return !o.Witness && o.Votes && c.byID(o.Node).Passive }) && a.Changes == nil {
		for _, o := range g.Replicas {
			if o.Witness && !o.Leaving && c.byID(o.Node).Passive {
				a.Witness = o.Node
			}
		}
	}
	return a
}

// heir returns the node of the active site that gets a vote, or 0. A standby there has the data already.
// One that is away is the last choice: it votes when it is back.
func (c *Cluster) heir(g *Group, first uint64) uint64 {
	label := c.Policies.SpreadLabel(policy.Group{Name: g.Name, Labels: g.Labels})
	zone := func(n *target.Node) string { return n.Site + "/" + n.Labels[label] }
	voters := map[string]int{}
	var standbys []*target.Node
	for _, o := range g.Replicas {
		switch n := c.byID(o.Node); {
		case o.stays():
			voters[zone(n)]++
		case o.Standby && o.Node == first:
			return first
		case o.Standby && !o.Leaving && !n.Passive && !n.BeingRemoved && g.replacement(o.Node) == nil:
			standbys = append(standbys, n)
		}
	}
	unfit := func(n *target.Node) int { return count(!n.Answers || n.Drained) }
	slices.SortStableFunc(standbys, func(a, b *target.Node) int {
		return cmp.Or(cmp.Compare(unfit(a), unfit(b)), cmp.Compare(voters[zone(a)], voters[zone(b)]))
	})
	if len(standbys) == 0 || unfit(standbys[0]) > 0 {
		if n, _ := c.best(c.question(g, 0), ""); n != nil {
			return n.ID
		}
	}
	if len(standbys) == 0 {
		return 0
	}
	return standbys[0].ID
}

// missing returns how many more replicas of a group the standby site should have.
func (c *Cluster) missing(g *Group) (n int) {
	n = len(g.Away)
	for _, o := range g.Replicas {
		if !o.Witness && !o.Leaving && g.replacement(o.Node) == nil {
			n += count(!o.Standby) - count(c.byID(o.Node).Site == c.Standby)
		}
	}
	return n
}

// returns reports whether Arrange would put a removed replica back on its node.
func (c *Cluster) returns(g *Group, n *target.Node) bool {
	have := g.on(n.ID)
	return c.Standby != "" && n.Site == c.Standby && have != nil && have.Standby && !have.Leaving && have.Replaces == 0 &&
		c.checkEligible(g, n) == nil && c.missing(g) >= 0
}
