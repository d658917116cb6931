package catalog

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/node/lastcopy"
	"lockstep/router/settings"
	"lockstep/txlog"
)

//go:embed catalog.yaml
var Schema []byte

// SchemaVersion counts the changes of Schema. The leader of the system group
// gives the catalog the schema of its own program where that is a later one; which it
// has stands in a counter, VersionCounter.
const (
	SchemaVersion    = 12
	LifecycleVersion = 8  // from here on it knows of draining, leaving and tokens
	callerVersion    = 9  // and of callers and their roles
	RateVersion      = 11 // and of how much callers may ask for
	LimitsVersion    = 12 // and of the other limits that callers are held to
	AuditVersion     = 10 // and of what they did
	VersionCounter   = "catalog_schema"
)

// SystemGroup is the name of the group that holds the catalog; shard 1.
const (
	SystemGroup = "system"
	SystemShard = 1
)

// Catalog is what there should be, as one revision of the system group has it.
type Catalog struct {
	Revision uint64
	// Incarnation counts how often it was begun anew, shard is that of the system group
	// whose copy it was read from; 0 where that does not matter.
	Incarnation, Shard uint64
	Version            int64  // of its schema, as SchemaVersion counts
	Format             uint32 // that the cluster writes
	Nodes              []Node // by name
	Groups             []Group
	AllReplicas        []Replica
	Tasks              []Task                  // of applications, by name
	Policies           []Policy                // of users, by name
	Removed            map[txlog.NodeID]string // nodes that are gone for good, with their names
	Recoveries         []Recovery

	// Of joining: the tokens, whether one is needed, and whether that was decided.
	Tokens                      []JoinToken
	TokenRequired, TokenDecided bool

	callers callersRead
	reached map[string]Progress // by names that were given up (reached.go)
}

type Node struct {
	ID                txlog.NodeID
	Name, HTTP, Raft  string
	Version, OS, Arch string
	Labels            map[string]string // with those that an operator set
	Configured        map[string]string // of its configuration
	Overrides         map[string]string
	Replica           uint64
	State             string // "", StateDraining or stateDrained
	Evacuate, Leaving bool
	Successor         txlog.NodeID // 0: whichever suits
	Dedicated         string       // a group's name, or empty
}

// What is wished of a node, and how far it is.
const (
	StateDraining = "draining"
	stateDrained  = "drained"
)

type Group struct {
	Name   string
	Shard  uint64
	Labels map[string]string
	Copies int // how many it was made with
	// Incarnation counts how often it was rebuilt from a copy, origin is the last of
	// them; nil: it never was.
	Incarnation uint64
	Origin      *Origin
	// LastCopy is what becomes of copies that are away.
	LastCopy lastcopy.Settings
	// FirstMembers are the members that it began with, by replica.
	FirstMembers map[uint64]txlog.NodeID
	// RawSettings are those that were given, as JSON; package settings reads them.
	RawSettings []byte
	Revision    uint64 // that wrote the row
}

type Replica struct {
	Group   string
	Node    txlog.NodeID
	ID      uint64
	FirstID uint64 // the replica there when the group was made; 0: there was none
	Kind    string // KindData or KindWitness
	// Leaving: it is to be taken out of the group, and wiped. away: a witness has its
	// place, until its node is back.
	Leaving, Away bool
	Replaces      txlog.NodeID // the node whose copy leaves when this one votes; 0: none
}

// Kinds of copies.
const (
	KindData    = "data"
	KindWitness = "witness"
)

func (c *Catalog) Node(id txlog.NodeID) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 {
		return Node{}, false
	}
	return c.Nodes[i], true
}

func (c *Catalog) NodeNamed(name string) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return Node{}, false
	}
	return c.Nodes[i], true
}

func (c *Catalog) Group(name string) (Group, bool) {
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 {
		return Group{}, false
	}
	return c.Groups[i], true
}

// Replicas are the copies of a group, by the names of their nodes.
func (c *Catalog) Replicas(group string) []Replica {
	var out []Replica
	for _, p := range c.AllReplicas {
		if p.Group == group {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b Replica) int { return strings.Compare(c.NodeName(a.Node), c.NodeName(b.Node)) })
	return out
}

// NodeName is a node as users know it, also one that is gone for good.
func (c *Catalog) NodeName(id txlog.NodeID) string {
	if n, ok := c.Node(id); ok {
		return n.Name
	}
	name := c.Removed[id]
	if name == "" {
		return id.String()
	}
	if _, again := c.NodeNamed(name); again {
		return name + " (removed)" // another has its name, and nothing of what it held
	}
	return name
}

// Replica is a group's copy on a node.
func (c *Catalog) Replica(group string, node txlog.NodeID) (Replica, bool) {
	i := slices.IndexFunc(c.AllReplicas, func(p Replica) bool { return p.Group == group && p.Node == node })
	if i < 0 {
		return Replica{}, false
	}
	return c.AllReplicas[i], true
}

// Members are the copies of a group that shall be its members.
func (c *Catalog) Members(group string) []Replica {
	return slices.DeleteFunc(c.Replicas(group), func(p Replica) bool { return p.Leaving || p.Away })
}

// DataReplicas are the copies of a group that have data, or are to get it.
func (c *Catalog) DataReplicas(group string) []Replica {
	return slices.DeleteFunc(c.Replicas(group), func(p Replica) bool { return p.Kind == KindWitness || p.Away })
}

// KnowsShardOf tells whether a group has the shard of a replica of this name, or had it before
// it was rebuilt; a name that is of no replica is none of ours.
func (c *Catalog) KnowsShardOf(name string) bool {
	of, _, _ := strings.Cut(name, "-")
	shard, err := strconv.ParseUint(of, 10, 64)
	return err != nil || slices.ContainsFunc(c.Groups, func(g Group) bool {
		return g.Shard == shard || g.Origin != nil && (g.Origin.Shard == shard || slices.Contains(g.Origin.Formers, shard))
	})
}

// Overridden are the labels that an operator has set, with a change of them.
func (row *Node) Overridden(change map[string]*string) map[string]string {
	out := map[string]string{}
	for name, value := range row.Overrides {
		out[name] = value
	}
	for name, value := range change {
		if delete(out, name); value != nil {
			out[name] = *value
		}
	}
	return out
}

// Origin is where a group that was rebuilt comes from.
type Origin struct {
	Shard   uint64   `json:"shard"` // the group's before
	Replica uint64   `json:"replica"`
	Node    string   `json:"node"`
	Token   string   `json:"token"`
	Formers []uint64 `json:"formers"` // all shards that it ever had before

	NodeID txlog.NodeID `json:"-"`
}

// Settings are a group's settings, the defaults where none were given. They were
// checked when they were written.
func (g *Group) Settings() settings.Settings {
	s, _ := settings.Parse(g.RawSettings)
	return s
}

// GroupOf is the name of the group of a shard; empty: there is none.
func (c *Catalog) GroupOf(shard uint64) string {
	for _, g := range c.Groups {
		if g.Shard == shard {
			return g.Name
		}
	}
	return ""
}

// HolderName is a holder as users know it; empty: nobody.
func (c *Catalog) HolderName(id txlog.NodeID) string {
	if id == 0 {
		return ""
	}
	return c.NodeName(id)
}
