package heal

import (
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/target"
)

// Cluster is all that a decision depends on.
type Cluster struct {
	Now      time.Time
	Policies *policy.Set
	// PolicyVersions has the catalog's revision that last wrote each policy, by its name.
	PolicyVersions map[string]uint64
	// Halt is set while no move may begin.
	Halt   Obstacle
	Nodes  []Node
	Groups []Group
}

// Obstacle says why a move doesn't begin. It is zero if nothing holds it back.
type Obstacle struct {
	Why string
	// Do is set if the obstacle stays until an operator does that.
	Do string
	// Left is set if only that time has to pass.
	Left time.Duration
	// Rests means that balancing avoids the target because of the group's earlier moves.
	Rests bool
}

func (o Obstacle) exists() bool { return o.Why != "" }

// Node is a node as the catalog's leader sees it.
type Node struct {
	target.Node
	Emptied bool // an operator has asked for all its copies to move
	// Steady is how long it has answered without a break. A Watch sets it.
	Steady time.Duration
	// Misses has the nodes that it doesn't hear.
	Misses []string
}

// Group is a group with its copies.
type Group struct {
	Name      string
	Labels    map[string]string
	Mode      string // its setting moves
	HealAfter time.Duration
	Bytes     int64  // of its largest copy
	Primary   string // empty if it has none, or takes no changes
	Pinned    string // the node that an operator has chosen as its primary
	Copies    []Copy
	// Moves has its latest automatic moves, the oldest first.
	Moves []Record
}

// Copy is a group's copy or witness.
type Copy struct {
	Node     string
	Kind     string // api.KindData, api.KindStandby or api.KindWitness
	Votes    bool
	Works    bool // its node answers, and has it open and unharmed
	Joining  bool // it has not caught up yet
	Leaving  bool
	Away     bool   // a witness replaces it
	Replaces string // the node whose copy leaves when this one has caught up
	Progress api.Progress
	// Overruled means that an operator wants it here, although its policy doesn't.
	Overruled bool

	// A Watch sets these. Lost is how long it has been missed as in invariant 3. Stalled is how long it has
	// been joining without progress. Misplaced is how long it has been as in invariant 10.
	Lost, Stalled, Misplaced time.Duration
}

// Record is an automatic move that has begun.
type Record struct {
	ID            uint64 // the catalog's revision that began it
	From, To      string
	Cause, Reason string
	Status        string        // api.MoveRunning, api.MoveDone or api.MoveCancelled
	Age           time.Duration // since it got that status
}

// node returns a node, or a silent one if the cluster doesn't have it any more.
func (c *Cluster) node(name string) *Node {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return &Node{Name: name}
	}
	return &c.Nodes[i]
}

// hears reports whether a group's primary hears a node. It is false without a primary.
func (c *Cluster) hears(g *Group, node string) bool {
	return g.Primary != "" && !slices.Contains(c.node(g.Primary).Misses, node)
}

// splitSites returns the sites whose network may be split, as in invariant 4. Without sites, its only key is "".
// A silent node doesn't count if no group counts on it. It has been given up already, or was only a target.
func (c *Cluster) splitSites() map[string]bool {
	hasCopies := map[string]bool{}
	for i := range c.Groups {
		for _, o := range c.Groups[i].Copies {
			if !o.Leaving && !c.Groups[i].isArriving(&o) {
				hasCopies[o.Node] = true
			}
		}
	}
	all, silent := map[string]int{}, map[string]int{}
	for i := range c.Nodes {
		switch n := &c.Nodes[i]; {
		case n.Answers:
			all[n.Site]++
		case hasCopies[n.Name]:
			all[n.Site]++
			silent[n.Site]++
		}
	}
	split := map[string]bool{}
	for site, count := range silent {
		split[site] = count > 1 && 3*count > all[site]
	}
	return split
}

func (g *Group) on(node string) *Copy {
	i := slices.IndexFunc(g.Copies, func(o Copy) bool { return o.Node == node })
	if i < 0 {
		return nil
	}
	return &g.Copies[i]
}

func (g *Group) hasMajority() bool {
	voters, working := 0, 0
	for _, o := range g.Copies {
		if o.Votes {
			voters++
		}
		if o.Votes && o.Works {
			working++
		}
	}
	return 2*working > voters
}

// running returns the automatic move that has not ended yet, or nil.
func (g *Group) running() *Record {
	if last := len(g.Moves) - 1; last >= 0 && g.Moves[last].Status == api.MoveRunning {
		return &g.Moves[last]
	}
	return nil
}

// isReplacement reports whether a copy is about to take the place of another.
func (g *Group) isReplacement(o *Copy) bool { return !o.Leaving && g.on(o.Replaces) != nil }

// isArriving reports whether a copy is new, so that its group can do without it. A silent standby never shows as joining.
func (g *Group) isArriving(o *Copy) bool {
	isNew := o.Joining || g.isReplacement(o)
	return isNew && !o.Votes && !o.Leaving
}
