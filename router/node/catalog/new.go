package catalog

import (
	"sync"
	"sync/atomic"

	"lockstep/router/api"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// Store keeps the newest catalog that this node has read, and runs transactions on it.
type Store struct {
	Deps

	source    atomic.Pointer[Source] // nil until the replica of the system group is open
	catalog   atomic.Pointer[Catalog]
	reading   sync.Mutex                      // held while the catalog is read, so that it never goes back
	confirmed *Source                         // the last one that was read after a majority confirmed it; guarded by reading
	renewing  atomic.Pointer[datadir.Renewal] // set while the catalog is rebuilt from this node
}

// NewStore returns a store with an empty catalog. Attach gives it a replica to read.
func NewStore(d Deps) *Store {
	cs := &Store{Deps: d}
	cs.catalog.Store(&Catalog{})
	return cs
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self  *process.Process
	Hooks Hooks
}

// Hooks are the calls into parts above this one. The node connects them.
type Hooks interface {
	CatalogChanged(c *Catalog)
	CatalogConfirmed()
	CatalogHealth(cat *Catalog) api.CatalogStatus
	NodeMoved(id txlog.NodeID, addr string)
}
