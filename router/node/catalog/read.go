package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/value"
	"lockstep/router/node/lastcopy"
	"lockstep/txlog"
)

// Read reads the catalog from a replica of the system group. With an error, it may also return the
// part that it has read.
func Read(p *partition.Partition) (*Catalog, error) {
	v, err := p.View()
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	defer v.Close()
	c := &Catalog{Revision: v.Position().Revision, Incarnation: v.Position().Incarnation, Format: v.Position().Format, Removed: map[txlog.NodeID]string{}}
	if v.Compiled() == nil {
		return c, nil
	}
	for _, t := range []struct {
		table string
		add   func(value.Value) error
	}{
		{"counters", c.addCounter}, {"nodes", c.addNode}, {"groups", c.addGroup}, {"partitions", c.addReplica},
		{"removed_nodes", c.addRemoved}, {"tasks", c.addTask}, {"policies", c.addPolicy}, {"tokens", c.addToken},
		{"recoveries", c.addRecovery}, {"callers", c.addCaller}, {"roles", c.addRole}, {"session_keys", c.addSessionKey},
		{"sites", c.addSite}, {"restore", c.addRestore}, {"moves", c.addMove},
	} {
		if err := EachRow(v, t.table, t.add); err != nil {
			return c, fmt.Errorf("read the catalog: %w", err)
		}
	}
	slices.SortFunc(c.Nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	for i := range c.Groups {
		c.deriveFirstMembers(&c.Groups[i])
	}
	c.parseSettings()
	c.buildDirectory()
	c.addTaskCallers()
	c.buildIndex()
	return c, nil
}

func (c *Catalog) addCounter(row value.Value) error {
	switch Text(row, "name") {
	case VersionCounter:
		c.Version = Number(row, "next")
	case tokenCounter:
		c.TokenDecided, c.TokenRequired = true, Number(row, "next") != 0
	case EraCounter:
		c.Sites.Era = uint64(Number(row, "next"))
	case MovesPausedCounter:
		c.Moves.Paused = Number(row, "next") != 0
	case CallersCounter:
		c.callers.chosen, c.callers.on = true, Number(row, "next") != 0
	case BeganOpenCounter:
		c.callers.beganOpen = true
	default:
		c.addReached(row)
		c.addCreated(row)
		c.addMark(row)
		c.addPin(row)
		c.addOverruled(row)
		c.addReservation(row)
		c.addParted(row)
		c.addDeletedAt(row)
		c.addTrace(Text(row, "name"))
		c.addErasure(Text(row, "name"), Number(row, "next"))
		return c.addRemovedData(row)
	}
	return nil
}

func (c *Catalog) addNode(row value.Value) error {
	id, err := txlog.ParseNodeID(Text(row, "id"))
	if err != nil {
		return err
	}
	successor, err := optionalNode(row, "successor")
	configured, overrides := labels(row, "labels"), labels(row, "overrides")
	c.Nodes = append(c.Nodes, Node{
		ID: id, Name: Text(row, "name"), HTTP: Text(row, "http"), Raft: Text(row, "raft"),
		Version: Text(row, "version"), OS: Text(row, "os"), Arch: Text(row, "arch"),
		Labels: mergeLabels(configured, overrides), Configured: configured, Overrides: overrides, Replica: uint64(Number(row, "replica")),
		State: Text(row, "state"), Evacuate: flag(row, "evacuate"), Leaving: flag(row, "leaving"), Successor: successor,
		Dedicated: Text(row, "dedicated"),
	})
	return err
}

func (c *Catalog) addGroup(row value.Value) error {
	g := Group{
		Name: Text(row, "name"), Shard: uint64(Number(row, "shard")), Labels: labels(row, "labels"), Copies: int(Number(row, "copies")),
		FirstMembers: map[uint64]txlog.NodeID{}, RawSettings: object(row, "settings"), Revision: uint64(Number(row, "_revision")),
	}
	g.Incarnation, g.Votes = uint64(Number(row, "incarnation")), int(Number(row, "votes"))
	if v := Field(row, "origin"); v.Kind() == value.Map {
		o, err := readOrigin(v)
		if err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
		g.Origin = o
	}
	settings := Field(row, "settings")
	g.LastCopy, _ = lastcopy.ParseSettings(memberText(settings, "last_copy"), memberText(settings, "replace_after")) // unreadable settings mean the default
	for replica, node := range labels(row, "first") {
		r, err := strconv.ParseUint(replica, 10, 64)
		if err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
		if g.FirstMembers[r], err = txlog.ParseNodeID(node); err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
	}
	c.Groups = append(c.Groups, g)
	return nil
}

func (c *Catalog) addReplica(row value.Value) error {
	id, err := txlog.ParseNodeID(Text(row, "node"))
	if err != nil {
		return err
	}
	replaces, err := optionalNode(row, "replaces")
	p := Replica{
		Group: Text(row, "group"), Node: id, ID: uint64(Number(row, "replica")), FirstID: uint64(Number(row, "first")),
		Kind: Text(row, "kind"), Leaving: Text(row, "state") == "leaving", Away: Text(row, "state") == "away", Replaces: replaces,
	}
	p.Kind = cmp.Or(p.Kind, KindData) // the catalog has no such column yet
	c.AllReplicas = append(c.AllReplicas, p)
	return err
}

// mergeLabels merges two sets of labels. The second wins.
func mergeLabels(under, over map[string]string) map[string]string {
	if len(over) == 0 {
		return under
	}
	out := maps.Clone(under)
	if out == nil {
		out = map[string]string{}
	}
	maps.Copy(out, over)
	return out
}

func (c *Catalog) addToken(row value.Value) error {
	made := Field(row, "made")
	c.Tokens = append(c.Tokens, JoinToken{
		ID: Text(row, "id"), hash: Text(row, "hash"), Created: time.Unix(made.Seconds(), 0).UTC(), Expires: Number(row, "expires"),
	})
	return nil
}

func (c *Catalog) addRemoved(row value.Value) error {
	id, err := txlog.ParseNodeID(Text(row, "id"))
	c.Removed[id] = Text(row, "name")
	return err
}

// optionalNode reads a column with a node id. It returns 0 if the column is empty.
func optionalNode(row value.Value, column string) (txlog.NodeID, error) {
	if Text(row, column) == "" {
		return 0, nil
	}
	return txlog.ParseNodeID(Text(row, column))
}

// deriveFirstMembers derives the initial members of a group that was created before they were recorded.
func (c *Catalog) deriveFirstMembers(g *Group) {
	if len(g.FirstMembers) > 0 {
		return
	}
	for _, p := range c.AllReplicas {
		if p.Group == g.Name && p.FirstID != 0 {
			g.FirstMembers[p.FirstID] = p.Node
		}
	}
	g.Copies = max(g.Copies, len(g.FirstMembers))
}

func readOrigin(v value.Value) (*Origin, error) {
	o := &Origin{Token: memberText(v, "token"), Node: memberText(v, "node")}
	for i, key := range v.Keys() {
		switch at := v.At(i); key.Str() {
		case "shard":
			o.Shard = toUint(at)
		case "replica":
			o.Replica = toUint(at)
		case "pause":
			o.Pause = at.Kind() == value.Bool && at.Bool()
		case "skip_numbers":
			o.SkipNumbers = int64(toUint(at))
		case "formers":
			for j := range at.Len() {
				o.Formers = append(o.Formers, toUint(at.At(j)))
			}
		}
	}
	var err error
	o.NodeID, err = txlog.ParseNodeID(o.Node)
	return o, err
}
