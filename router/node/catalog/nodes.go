package catalog

import (
	"maps"
	"slices"

	"lockstep/txlog"
)

// Node is a member of the cluster.
type Node struct {
	ID                txlog.NodeID
	Name, HTTP, Raft  string
	Version, OS, Arch string
	Labels            map[string]string // Configured with Overrides applied
	Configured        map[string]string // the labels from its configuration
	Overrides         map[string]string
	Replica           uint64
	State             string // "", StateDraining or "drained"
	Evacuate, Leaving bool
	Successor         txlog.NodeID // takes over its replicas; 0 means any suitable node
	Dedicated         string       // a group's name, or empty
}

// StateDraining is the state of a node whose drain is not finished.
const StateDraining = "draining"

// Overridden returns the operator's labels after a change. A nil value removes a label.
func (row *Node) Overridden(change map[string]*string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, row.Overrides)
	for name, value := range change {
		if delete(out, name); value != nil {
			out[name] = *value
		}
	}
	return out
}

// Node finds a node by id.
func (c *Catalog) Node(id txlog.NodeID) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 {
		return Node{}, false
	}
	return c.Nodes[i], true
}

// NodeNamed finds a node by name.
func (c *Catalog) NodeNamed(name string) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return Node{}, false
	}
	return c.Nodes[i], true
}

// NodeName returns a node's name for display, even if the node was removed.
func (c *Catalog) NodeName(id txlog.NodeID) string {
	if n, ok := c.Node(id); ok {
		return n.Name
	}
	name := c.Removed[id]
	if name == "" {
		return id.String()
	}
	if _, again := c.NodeNamed(name); again {
		return name + " (removed)" // a different node has the name now
	}
	return name
}

// HolderName is like NodeName, but returns "" for id 0.
func (c *Catalog) HolderName(id txlog.NodeID) string {
	if id == 0 {
		return ""
	}
	return c.NodeName(id)
}
