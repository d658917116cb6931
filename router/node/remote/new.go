package remote

import (
	"context"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/txlog/peer"
)

// Caller sends requests and questions to other nodes.
type Caller struct {
	Deps
}

// New returns the node's Caller.
func New(d Deps) *Caller { return &Caller{Deps: d} }

// Deps has the other parts that this package uses.
type Deps struct {
	Self    *process.Process
	Peers   Peers
	Catalog Catalog
	Monitor Monitor
	Hooks   Hooks
}

// Peers reaches the other nodes.
type Peers interface {
	Dial(ctx context.Context, node uint64, service byte) (*peer.Conn, error)
	Call(ctx context.Context, node uint64, service byte, request []byte) ([]byte, error)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	Current() *catalog.Catalog
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
}

// Hooks are the calls into parts above this one. The node connects them.
type Hooks interface {
	Answer(ctx context.Context, q Question) (any, error)
}
