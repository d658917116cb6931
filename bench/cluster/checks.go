package cluster

import (
	"context"
	"fmt"

	"lockstep/bench/check"
	"lockstep/router/client"
)

// CheckCopies checks that a group's copies are equal, and that no node ended by itself.
func (c *Cluster) CheckCopies(ctx context.Context, group string) (check.Results, error) {
	v, err := c.Client().Verify(ctx, group, StartTime)
	if err != nil {
		return nil, fmt.Errorf("comparing the copies of %s: %w", group, err)
	}
	return check.Results{CheckDigests(v), c.CheckNodes()}, nil
}

// CheckDigests checks that all copies could be compared and are equal.
func CheckDigests(v *client.Verification) check.Result {
	var f check.Finding
	for _, p := range v.Partitions {
		switch {
		case p.Error != "":
			f.Add("the copy on %s could not be read: %s", p.Node, p.Error)
		case p.Digest != v.Partitions[0].Digest || p.Revision != v.Partitions[0].Revision:
			f.Add("the copy on %s has digest %s at revision %d, the one on %s %s at %d",
				p.Node, p.Digest, p.Revision, v.Partitions[0].Node, v.Partitions[0].Digest, v.Partitions[0].Revision)
		}
	}
	if len(v.Partitions) == 0 {
		f.Add("no copy was compared")
	}
	if !v.Equal && f.Count == 0 {
		f.Add("the cluster reports that its copies differ")
	}
	return f.Result("digests_equal", "%d copies at revision %d", len(v.Partitions), v.Revision)
}

// CheckNodes checks that no node ended by itself.
func (c *Cluster) CheckNodes() check.Result {
	var f check.Finding
	for _, n := range c.Nodes() {
		if err := n.fault(); err != nil {
			f.Add("%v", err)
		}
	}
	return f.Result("nodes_kept_running", "%d processes", len(c.Nodes()))
}
