package heal

import (
	"slices"

	"lockstep/policy"
)

// Suppose replaces the nodes' statuses with hypothetical ones, in their order. A node that changes has been so for long.
func (c *Cluster) Suppose(nodes []policy.Candidate) {
	for i := range nodes {
		n, supposed := &c.Nodes[i], nodes[i].Node
		isChanged := supposed.Status != n.Status
		n.Node.Node = supposed
		if !isChanged {
			continue
		}
		n.Answers = n.Status != policy.Unavailable
		n.Drained = n.Status == policy.Draining || n.Status == policy.Drained
		n.Steady = steadyTime
		c.letOthersNotice(n)
	}
}

func (c *Cluster) letOthersNotice(n *Node) {
	for i := range c.Nodes {
		other := &c.Nodes[i]
		other.Misses = slices.DeleteFunc(slices.Clone(other.Misses), func(name string) bool { return name == n.Name })
		if !n.Answers {
			other.Misses = append(other.Misses, n.Name)
		}
	}
	for i := range c.Groups {
		if o := c.Groups[i].on(n.Name); o != nil {
			o.Works = n.Answers
		}
	}
}
