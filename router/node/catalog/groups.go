package catalog

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine"
	"lockstep/router/node/lastcopy"
	"lockstep/router/settings"
	"lockstep/txlog"
)

// Group is a replicated set of tables with its own log.
type Group struct {
	Name   string
	Shard  uint64
	Labels map[string]string
	Copies int // the number of replicas that it was created with
	// Votes is how many replicas voted before the group moved to a site with fewer nodes, or 0.
	Votes int
	// Incarnation counts the group's recoveries. Origin describes the last one, or is nil.
	Incarnation uint64
	Origin      *Origin
	// LastCopy says what happens to replicas whose nodes are away.
	LastCopy lastcopy.Settings
	// FirstMembers are its initial members, by replica id.
	FirstMembers map[uint64]txlog.NodeID
	// RawSettings is the JSON that the user gave. See Settings.
	RawSettings []byte
	Revision    uint64 // the revision that wrote the row

	parsed *parsedSettings // nil in a group that Read has not made
}

// parsedSettings is shared by the groups of a catalog that have the same settings.
type parsedSettings struct {
	raw string
	settings.Settings
}

// Settings returns the group's settings, with defaults. They were validated when they were written.
// Their folders and windows are shared, so callers must not change those.
func (g *Group) Settings() settings.Settings {
	if g.parsed != nil && g.parsed.raw == string(g.RawSettings) {
		return g.parsed.Settings
	}
	s, _ := settings.Parse(g.RawSettings)
	return s
}

// parseSettings spares that work to the loops that look at each group, several times a second.
func (c *Catalog) parseSettings() {
	known := map[string]*parsedSettings{}
	for i := range c.Groups {
		g := &c.Groups[i]
		raw := string(g.RawSettings)
		if known[raw] == nil {
			known[raw] = &parsedSettings{raw, g.Settings()}
		}
		g.parsed = known[raw]
	}
}

// Recorded is what a recording stores of a group besides its state.
type Recorded struct {
	Labels   map[string]string `json:"labels,omitempty"`
	Settings json.RawMessage   `json:"settings,omitempty"`

	// A salvage sets the following, because it has only a state and what its node remembers.
	SettingsUnknown bool `json:"settings_unknown,omitempty"`
	LabelsUnknown   bool `json:"labels_unknown,omitempty"`
	// Gone means that the catalog no longer has the group. One with its name is another.
	Gone bool `json:"gone,omitempty"`
}

// Text returns the form for recording.Begin.Settings.
func (r Recorded) Text() string {
	text, _ := json.Marshal(r) // the settings were JSON when they were read
	return string(text)
}

// Recorded returns the text for recording.Begin.Settings.
func (g *Group) Recorded() string { return Recorded{Labels: g.Labels, Settings: g.RawSettings}.Text() }

// Recorded returns Group.Recorded, or "" while older versions must be able to read recordings.
func (c *Catalog) Recorded(group string) string {
	if g, ok := c.Group(group); ok && c.Format >= engine.FormatUpkeep {
		return g.Recorded()
	}
	return ""
}

// Origin is the replica that a group was rebuilt from.
type Origin struct {
	Shard   uint64   `json:"shard"` // the group's previous shard
	Replica uint64   `json:"replica"`
	Node    string   `json:"node"`
	Token   string   `json:"token"`
	Formers []uint64 `json:"formers"` // all its former shards
	// Pause means that timers and push consumers start paused.
	Pause bool `json:"pause,omitempty"`
	// SkipNumbers is how far the sequences jump.
	SkipNumbers int64 `json:"skip_numbers,omitempty"`

	NodeID txlog.NodeID `json:"-"`
}

// Follows reports whether the group was rebuilt from a shard, and not again since.
func (g Group) Follows(shard uint64) bool {
	return g.Origin != nil && slices.Index(g.Origin.Formers, shard) == len(g.Origin.Formers)-1
}

// Replica places a group on a node. It is a row of the table partitions.
type Replica struct {
	Group   string
	Node    txlog.NodeID
	ID      uint64
	FirstID uint64 // the replica id on this node when the group was created, or 0
	Kind    string // KindData, KindStandby or KindWitness
	// Leaving means that it will be removed from the group and wiped. Away means that a witness
	// replaces it until its node is back.
	Leaving, Away bool
	Replaces      txlog.NodeID // the node whose replica leaves once this one votes, or 0
}

// Kinds of replicas.
const (
	KindData    = "data"    // has data, and votes once it has caught up
	KindStandby = "standby" // has data and no vote
	KindWitness = "witness" // has a vote and no data
)

// Group finds a group by name.
func (c *Catalog) Group(name string) (Group, bool) {
	i, ok := c.findGroup(name)
	if !ok {
		return Group{}, false
	}
	return c.Groups[i], true
}

// GroupOf returns the name of the group that has a shard, or "".
func (c *Catalog) GroupOf(shard uint64) string {
	for _, g := range c.Groups {
		if g.Shard == shard {
			return g.Name
		}
	}
	return ""
}

// Continuing returns the group that has a shard, or had it before it was rebuilt.
func (c *Catalog) Continuing(shard uint64) (Group, bool) {
	for _, g := range c.Groups {
		if g.Shard == shard || g.Origin != nil && slices.Contains(g.Origin.Formers, shard) {
			return g, true
		}
	}
	return Group{}, false
}

// KnowsShardOf reports whether the named replica folder belongs to a current or former shard of a
// group. It is also true for other names, so that foreign files are left alone.
func (c *Catalog) KnowsShardOf(name string) bool {
	of, _, _ := strings.Cut(name, "-")
	shard, err := strconv.ParseUint(of, 10, 64)
	return err != nil || slices.ContainsFunc(c.Groups, func(g Group) bool {
		return g.Shard == shard || g.Origin != nil && (g.Origin.Shard == shard || slices.Contains(g.Origin.Formers, shard))
	})
}

// Lacks reports whether a shard belongs to no group and to no catalog, as after a deletion.
func (c *Catalog) Lacks(shard uint64) bool {
	return !IsSystem(shard) && !c.KnowsShardOf(strconv.FormatUint(shard, 10))
}

// Replica returns a group's replica on a node.
func (c *Catalog) Replica(group string, node txlog.NodeID) (Replica, bool) {
	for _, p := range c.findReplicas(group) {
		if p.Node == node {
			return p, true
		}
	}
	return Replica{}, false
}

// Replicas returns a group's replicas, sorted by node name.
func (c *Catalog) Replicas(group string) []Replica { return slices.Clone(c.findReplicas(group)) }

// Members returns the replicas that should be members of a group.
func (c *Catalog) Members(group string) []Replica {
	return slices.DeleteFunc(c.Replicas(group), func(p Replica) bool { return p.Leaving || p.Away })
}

// DataReplicas returns the replicas of a group that have data or will get it.
func (c *Catalog) DataReplicas(group string) []Replica {
	return slices.DeleteFunc(c.Replicas(group), func(p Replica) bool { return p.Kind == KindWitness || p.Away })
}

// VotingReplicas returns the DataReplicas that vote or will do so.
func (c *Catalog) VotingReplicas(group string) []Replica {
	return slices.DeleteFunc(c.DataReplicas(group), func(p Replica) bool { return p.Kind == KindStandby })
}
