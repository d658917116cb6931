package node

import (
	"context"

	"lockstep/router/api"
)

// Tests of whole nodes call the parts through these methods.

func (n *Node) Changes(ctx context.Context, group string, o api.ChangesOptions) (api.Recording, error) {
	return n.exporter.Changes(ctx, group, o)
}

func (n *Node) CreateGroup(ctx context.Context, spec api.GroupSpec) (api.GroupStatus, bool, error) {
	return n.admin.CreateGroup(ctx, spec)
}

func (n *Node) Format() api.FormatStatus { return n.monitor.Format() }

func (n *Node) PutPolicy(ctx context.Context, put api.PolicyPut) (api.PolicyResult, error) {
	return n.placer.PutPolicy(ctx, put)
}

func (n *Node) PutTask(ctx context.Context, put api.TaskPut) (api.TaskStatus, bool, error) {
	return n.workload.PutTask(ctx, put)
}

func (n *Node) Read(ctx context.Context, node uint64, request []byte) ([]byte, error) {
	return n.remote.Read(ctx, node, request)
}

func (n *Node) Unready() []api.Unready { return n.reconciler.Unready() }
