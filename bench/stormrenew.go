package bench

import (
	"context"
	"errors"
	"fmt"
)

// renewOne removes a node from the cluster, after its copies have been moved, and adds a new node
// with an empty folder in its place. Whatever other faults there are, both operations must end or
// fail.
func renewOne(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	n := s.nodes(k)[0]
	err := s.remove(ctx, n)
	var refused *refusedError
	if errors.As(err, &refused) {
		_, undone := s.cluster.request(ctx, "POST", nodePath(n.Name, "undrain"), map[string]any{})
		return nil, s.refused(err), undone
	}
	if err != nil {
		return nil, "", err
	}
	n.stop()
	if err := s.cluster.rejoin(n); err != nil {
		return nil, "", err
	}
	one, err := s.cluster.clientOf(n.HTTP)
	if err != nil {
		return nil, "", err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	err = poll(ctx, n.Name+", new, is ready", func(ctx context.Context) error { return one.Ready(ctx, n.HTTP) })
	return nil, fmt.Sprintf("%s removed, and a new %s joined", n.Name, n.Name), err
}

// remove moves a node's copies to other nodes, and removes the node.
func (s *storm) remove(ctx context.Context, n *Node) error {
	if _, err := s.cluster.request(ctx, "POST", nodePath(n.Name, "drain"), map[string]bool{"partitions": true}); err != nil {
		return err
	}
	n.mayEnd(true)
	_, err := s.cluster.request(ctx, "DELETE", nodePath(n.Name), nil)
	if err != nil {
		n.mayEnd(false)
	}
	return err
}
