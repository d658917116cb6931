package catalog

import (
	"strings"

	"lockstep/engine/value"
	"lockstep/txlog"
)

// overruledPrefix begins the names of counters for copies that an operator has placed against their policy. Only format 10 writes them.
const overruledPrefix = "overruled/"

// Place is a group and a node.
type Place struct {
	Group string
	Node  txlog.NodeID
}

// OverruledCounter names the counter that has the verdict which an operator has overruled for a copy.
func OverruledCounter(at Place) string { return overruledPrefix + at.Group + "/" + at.Node.String() }

func (c *Catalog) addOverruled(row value.Value) {
	rest, isOverruled := strings.CutPrefix(Text(row, "name"), overruledPrefix)
	if !isOverruled {
		return
	}
	group, node, _ := strings.Cut(rest, "/")
	id, err := txlog.ParseNodeID(node)
	if err != nil {
		return
	}
	if c.Overruled == nil {
		c.Overruled = map[Place]int64{}
	}
	c.Overruled[Place{group, id}] = Number(row, "next")
}

// IsOverruled reports whether an operator wants a replica where it is, although its policy doesn't.
func (c *Catalog) IsOverruled(p Replica) bool {
	_, is := c.Overruled[Place{p.Group, p.Node}]
	return is
}

// DropCounters returns the transaction that deletes counters, except those that were written after this catalog was read.
func (c *Catalog) DropCounters(names []string) map[string]any {
	type step = map[string]any
	key := []string{"ended"}
	return step{
		"params": step{"names": names, "seen": c.Revision},
		"steps": []step{{"each": step{"in": "params.names", "as": "ended", "do": []step{
			{"get": step{"table": "counters", "key": key, "as": "known", "optional": true}},
			{"if": step{"expr": "known != null && known._revision <= params.seen", "then": []step{{"delete": step{"table": "counters", "key": key}}}}},
		}}}},
	}
}
