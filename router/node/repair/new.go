package repair

import (
	"context"

	"lockstep/engine/partition"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
)

// Repairer finds and repairs what the node's groups have lost. It wraps the node's driver.
type Repairer struct {
	*driver.Driver
	Groups   driver.Groups
	Self     *process.Process
	Catalog  Catalog
	Replicas Replicas
	Remote   Remote
	Updates  CatalogUpdates
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Current() *catalog.Catalog
}

// CatalogUpdates is implemented by catalog.Store too. Catalog is released, so it can't get this method.
type CatalogUpdates interface {
	CatchUp(ctx context.Context) error
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Serving(name string) *replica.Replica
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskGroup(ctx context.Context, group string, q remote.Question, into any) error
}

func (rp *Repairer) local(group string) (*replica.Replica, error) {
	if c := rp.Replicas.Serving(group); c != nil {
		return c, nil
	}
	return nil, &api.Problem{Code: "starting", Group: group, Detail: "this node's copy of the group is not open"}
}

// localShard is local for a question that names a shard. 0 stands for any.
func (rp *Repairer) localShard(group string, shard uint64) (*replica.Replica, error) {
	c, err := rp.local(group)
	if err == nil && shard != 0 && shard != c.Shard { // after this code, the sender asks another node
		return nil, &api.Problem{Code: "starting", Group: group, Detail: "this node's copy of the group is from another incarnation"}
	}
	return c, err
}

// freshView returns a view with every acknowledged transaction. The caller closes it.
func freshView(ctx context.Context, c *replica.Replica) (*partition.View, error) {
	if err := c.CatchUp(ctx); err != nil {
		return nil, err
	}
	return c.State.View()
}
