package monitor

import (
	"errors"
	"fmt"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/txlog"
)

// ErrRemoved says that the node was taken out of its cluster for good.
var ErrRemoved = errors.New("this node was removed from its cluster")

// Entitlement is what the catalog of a peer has on the node that asks it: that it was removed,
// or is to follow the system group as another replica. A node that is no member any
// more hears it no other way.
type Entitlement struct {
	Removed bool   `json:"removed,omitempty"`
	Replica uint64 `json:"replica,omitempty"`
	// Catalog counts how often the catalog was begun anew, Shard is the system group's.
	Catalog uint64 `json:"catalog,omitempty"`
	Shard   uint64 `json:"catalog_shard,omitempty"`
}

// After tells whether this is of later than another: of a catalog that was begun anew
// since, or a later replica of the same. Of two that were begun anew apart from each other
// none is.
func (t *Entitlement) After(o *Entitlement) bool {
	return t.Catalog > o.Catalog || t.Catalog == o.Catalog && max(t.Shard, catalog.SystemShard) == max(o.Shard, catalog.SystemShard) && t.Replica > o.Replica
}

// EntitlementIn is as which replica this node follows the catalog.
func EntitlementIn(id *datadir.Identity) *Entitlement {
	return &Entitlement{Replica: id.System, Catalog: id.Catalog, Shard: id.Shard}
}

// EntitlementOf is what this node's catalog has on a peer.
func (mon *Monitor) EntitlementOf(peer txlog.NodeID) Entitlement {
	cat := mon.Catalog.Current()
	if _, removed := cat.Removed[peer]; removed {
		return Entitlement{Removed: true}
	}
	row, _ := cat.Node(peer)
	return Entitlement{Replica: row.Replica, Catalog: cat.Incarnation, Shard: cat.Shard}
}

// NoteEntitlement takes what the catalog has on this node.
func (mon *Monitor) NoteEntitlement(t Entitlement) {
	if t.Removed {
		mon.removedAt.CompareAndSwap(0, time.Now().UnixNano())
	}
	for {
		has := mon.entitled.Load()
		if t.Replica == 0 || !t.After(has) || mon.entitled.CompareAndSwap(has, &t) {
			return
		}
	}
}

func (mon *Monitor) RemovedError() error {
	return fmt.Errorf("%w: its data folder %s can't be used again; to have it back, give it an empty folder and join it anew", ErrRemoved, mon.Dir.Path)
}

// Entitlement returns the replica of the system group that this node must run.
func (mon *Monitor) Entitlement() *Entitlement { return mon.entitled.Load() }

// RemovedSince returns when this node learned of its removal, in Unix nanoseconds, or 0.
func (mon *Monitor) RemovedSince() int64 { return mon.removedAt.Load() }
