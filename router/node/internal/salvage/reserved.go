package salvage

import (
	"context"
	"slices"

	"lockstep/engine/partition"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/reconcile"
)

// A group that was restored from a catalog has its secrets, so a label reserves it for the cluster's admins.
// A state doesn't have its group's labels. So its recording must name that label, or the fork would be open to others.

// catalogTables tell a catalog's state from an application's.
var catalogTables = []string{"nodes", "groups", "partitions", "tasks", "counters"}

// wasReserved reports whether a copy's group is reserved, or was before its deletion.
func (s *Salvager) wasReserved(cat *catalog.Catalog, h *heldCopy) (bool, error) {
	// An earlier release's ledger learns this only after the copy is held, so h may be out of date.
	listed, _, err := s.Reconciler.LostCopies(cat.Sites.Era)
	byLedger := slices.ContainsFunc(listed, func(l reconcile.LostCopy) bool { return l.Shard == h.Shard && l.Reserved })
	return byLedger || h.Reserved || cat.Directory().Reserves(h.Group), err
}

// recordedSettings returns the settings for a state's recording. They are empty unless its fork must be reserved.
func recordedSettings(part *partition.Partition, from origin) (string, error) {
	if from.group == catalog.SystemGroup {
		return "", nil // a restore reserves it by its name
	}
	// The tables tell it even if the group was deleted, or if its catalog is lost.
	isFromCatalog, err := hasCatalogTables(part)
	if err != nil {
		return "", err
	}
	if !from.reserved && !isFromCatalog {
		return "", nil
	}
	fork := catalog.Group{Labels: callers.ReservedLabels(nil)}
	return fork.Recorded(), nil
}

func hasCatalogTables(part *partition.Partition) (bool, error) {
	v, err := part.View()
	if err != nil {
		return false, err
	}
	defer v.Close()
	schema := v.Compiled()
	if schema == nil {
		return false, nil
	}
	for _, name := range catalogTables {
		if schema.Table(name) == nil {
			return false, nil
		}
	}
	return true, nil
}

// isReserved reports whether any catalog in the folder reserves a group.
func (f *Folder) isReserved(ctx context.Context, group string) (reserved bool) {
	for _, c := range f.copies {
		if c.group != catalog.SystemGroup {
			continue
		}
		// A damaged catalog must not keep the other copies out of reach. List shows its fault.
		_ = f.scratch.read(ctx, c, func(part *partition.Partition, _ condition) error {
			cat, err := catalog.Read(part)
			if err == nil && cat.Directory().Reserves(group) {
				reserved = true
			}
			return err
		})
	}
	return reserved
}
