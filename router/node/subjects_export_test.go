package node

import (
	"context"

	"lockstep/router/node/internal/subject"
)

// StartWithSubjects starts a node with a changed list.
func StartWithSubjects(ctx context.Context, cfg Config, change func(subject.List) subject.List) (*Node, error) {
	return startWith(ctx, cfg, func(n *Node) subject.List { return change(n.listSubjects()) })
}

// Subjects returns the node's list.
func (n *Node) Subjects() subject.List { return *n.subjects }
