package catalog

import (
	"strings"

	"lockstep/engine/value"
	"lockstep/txlog"
)

// PinCounter and a group's name make the name of a counter. It has the id of the node that an operator has
// chosen as the group's primary. Only format 10 writes it.
const PinCounter = "pinned/"

func (c *Catalog) addPin(row value.Value) {
	if group, ok := strings.CutPrefix(Text(row, "name"), PinCounter); ok {
		if c.pins == nil {
			c.pins = map[string]txlog.NodeID{}
		}
		c.pins[group] = txlog.NodeID(Number(row, "next"))
	}
}

// Pinned returns the name of the node that a group's primary is pinned to, or "". A pin ends with its node.
func (c *Catalog) Pinned(group string) string {
	id, isPinned := c.pins[group]
	if !isPinned {
		return ""
	}
	row, _ := c.Node(id)
	return row.Name
}

// HasPins reports whether any primary may be pinned.
func (c *Catalog) HasPins() bool { return len(c.pins) > 0 }
