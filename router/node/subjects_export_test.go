package node

import (
	"context"

	"lockstep/router/node/internal/subject"
)

// StartWithSubject starts a node whose list has one more row.
func StartWithSubject(ctx context.Context, cfg Config, row subject.Subject) (*Node, error) {
	return startWith(ctx, cfg, func(n *Node) subject.List { return append(n.listSubjects(), row) })
}

// Subjects returns the node's list.
func (n *Node) Subjects() subject.List { return *n.subjects }
