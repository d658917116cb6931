package reconcile

import (
	"fmt"
	"path/filepath"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

// ledgerFile has the former.Ledger.
const ledgerFile = "shards.json"

func (rc *Reconciler) ledger() former.Ledger { return *rc.stored.Load() }

// ListsLogOf reports whether a replica's log is set-aside data, which only an operator may discard.
func (rc *Reconciler) ListsLogOf(r datadir.ReplicaID) bool { return rc.ledger().ListsLogOf(r) }

// ShardsSetAside returns the shards of the data that is set aside under a group's name. That group may be deleted.
func (rc *Reconciler) ShardsSetAside(group string) (shards []uint64) {
	for _, c := range rc.ledger().Copies {
		if c.Group == group {
			shards = append(shards, c.Of.Shard)
		}
	}
	return shards
}

// follow lets the ledger follow a catalog. That must come before any replica is created or wiped by it (basis).
func (rc *Reconciler) follow(cat *catalog.Catalog) error {
	news := former.News{View: rc.viewOf(cat), TookOver: rc.tookOver(cat), Rebuilt: rc.catalogRebuilt}
	if !news.KnowsNode() {
		return nil
	}
	rc.saving.Lock() // before the disk is listed, so that a copy which has just been discarded isn't listed again
	defer rc.saving.Unlock()
	found, err := rc.Dir.Replicas()
	if err != nil {
		return err
	}
	for _, r := range found {
		if exists(rc.placeDir(r)) {
			news.InPlace = append(news.InPlace, r)
		}
	}
	news.Aside, err = rc.Dir.AllAside()
	if err != nil {
		return err
	}

	next, change := rc.ledger().Follow(news)
	if change == former.WentBack {
		rc.swept.Store(0) // the same revision may come again
	}
	if change != former.Unchanged {
		if err := rc.storeLedger(next); err != nil {
			return err
		}
	}
	rc.listed.Store(cat.Breaks())
	return nil
}

// tookOver reports whether the catalog's failover chose among this node's copies too.
func (rc *Reconciler) tookOver(cat *catalog.Catalog) bool {
	self, _ := cat.Node(rc.Self.ID)
	f := rc.Hooks.LastFailover()
	return f.Era == cat.Sites.Era && f.Site == self.Site() && slices.Contains(f.Nodes, self.ID)
}

func (rc *Reconciler) record(c former.Copy) error {
	return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.With(c) })
}

func (rc *Reconciler) changeLedger(change func(former.Ledger) former.Ledger) error {
	rc.saving.Lock()
	defer rc.saving.Unlock()
	return rc.storeLedger(change(rc.ledger()))
}

// storeLedger replaces the ledger. The caller holds rc.saving.
func (rc *Reconciler) storeLedger(l former.Ledger) error {
	if err := rc.Dir.WriteJSON(filepath.Join(rc.Dir.Path, ledgerFile), l, true); err != nil {
		return fmt.Errorf("record the groups of this node's copies: %w", err)
	}
	rc.stored.Store(&l)
	return nil
}
