package monitor

import (
	"errors"
	"fmt"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/txlog"
)

// ErrRemoved says that the node was permanently removed from its cluster.
var ErrRemoved = errors.New("this node was removed from its cluster")

// Entitlement is what a peer's catalog says about the asking node: that it was removed, or which
// replica of the system group it must run. A node that is no longer a member has no other way to
// learn this.
type Entitlement struct {
	Removed bool   `json:"removed,omitempty"`
	Replica uint64 `json:"replica,omitempty"`
	// Catalog is the catalog's incarnation, and Shard is the system group's shard.
	Catalog uint64 `json:"catalog,omitempty"`
	Shard   uint64 `json:"catalog_shard,omitempty"`
}

// After reports whether t has a newer catalog than o, or a newer replica of the same catalog. Two
// catalogs that were recovered separately have no order.
func (t *Entitlement) After(o *Entitlement) bool {
	return t.Catalog > o.Catalog || t.Catalog == o.Catalog && max(t.Shard, catalog.SystemShard) == max(o.Shard, catalog.SystemShard) && t.Replica > o.Replica
}

// EntitlementIn returns the entitlement that a node's identity records.
func EntitlementIn(id *datadir.Identity) *Entitlement {
	return &Entitlement{Replica: id.System, Catalog: id.Catalog, Shard: id.Shard}
}

// EntitlementOf returns what this node's catalog says about a peer.
func (mon *Monitor) EntitlementOf(peer txlog.NodeID) Entitlement {
	cat := mon.Catalog.Current()
	if _, removed := cat.Removed[peer]; removed {
		return Entitlement{Removed: true}
	}
	row, _ := cat.Node(peer)
	return Entitlement{Replica: row.Replica, Catalog: cat.Incarnation, Shard: cat.Shard}
}

// NoteEntitlement records an entitlement for this node, unless a newer one is known.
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

// noteIfForgotten tells ForgottenBy of a peer whose catalog is a later one than this node's, and doesn't know this node.
func (mon *Monitor) noteIfForgotten(peer txlog.NodeID, t Entitlement) {
	isKnown := t.Removed || t.Replica != 0
	if isKnown || t.Catalog <= mon.Entitlement().Catalog {
		return
	}
	select {
	case mon.forgotten <- peer:
	default: // the next poll tells it again
	}
}

// ForgottenBy yields the peers that have a recovered catalog which lacks this node, as often as they say so.
func (mon *Monitor) ForgottenBy() <-chan txlog.NodeID { return mon.forgotten }

// ResetEntitlement forgets all entitlements but the one in the node's identity.
func (mon *Monitor) ResetEntitlement() { mon.entitled.Store(EntitlementIn(&mon.Dir.Identity)) }

// RemovedError returns ErrRemoved with advice for the operator.
func (mon *Monitor) RemovedError() error {
	return fmt.Errorf("%w: its data folder %s can't be used again; to bring it back, give it an empty folder and join it again; "+
		"if the folder may have transactions that the cluster lost, keep it: lockstep group salvage --data %[2]s reads it",
		ErrRemoved, mon.Dir.Path)
}

// Entitlement returns the replica of the system group that this node must run.
func (mon *Monitor) Entitlement() *Entitlement { return mon.entitled.Load() }

// RemovedSince returns when this node learned of its removal, in Unix nanoseconds, or 0.
func (mon *Monitor) RemovedSince() int64 { return mon.removedAt.Load() }
