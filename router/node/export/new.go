package export

import (
	"context"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

const (
	// maxExports limits a node's concurrent recordings. Each reads the disk and uses a core to hash
	// or compress.
	maxExports = 4
	// maxFeeds limits a node's concurrent readers of change feeds.
	maxFeeds = 256
)

// Exporter serves recordings and change feeds.
type Exporter struct {
	Deps

	feeds   chan struct{} // one element for each reader of a change feed
	exports chan struct{} // one element for each recording in progress
}

// New returns the node's Exporter.
func New(d Deps) *Exporter {
	return &Exporter{Deps: d, feeds: make(chan struct{}, maxFeeds), exports: make(chan struct{}, maxExports)}
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Peers    Peers
	Catalog  Catalog
	Replicas Replicas
	Remote   Remote
}

// Peers reaches the other nodes.
type Peers interface {
	Dial(ctx context.Context, exporter uint64, service byte) (*peer.Conn, error)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Current() *catalog.Catalog
	WaitRevision(ctx context.Context, revision uint64)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	Serving(name string) *replica.Replica
}

// Remote is implemented by remote.Caller.
type Remote interface {
	Servers(cat *catalog.Catalog, group string) []txlog.NodeID
}
