package salvage

import (
	"context"

	"lockstep/engine/partition"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

// Labels say where a group's data may go. One of them reserves a group that has a catalog's secrets for the cluster's admins.
// A state doesn't have its group's labels. So its recording must name them, or the fork could go anywhere and be open to others.

// catalogTables tell a catalog's state from an application's.
var catalogTables = []string{"nodes", "groups", "partitions", "tasks", "counters"}

// originOf describes a copy's own group, whatever group has its name now.
func (s *Salvager) originOf(cat *catalog.Catalog, h *heldCopy) (origin, error) {
	from := origin{group: h.Group, node: s.Self.Config.Name, taken: s.Self.Clock.Now(), labels: h.Labels}
	from.reserved = h.Reserved || cat.Directory().Reserves(h.Group)
	// The ledger follows the catalog after the copy is held, so h may be out of date.
	listed, _, err := s.Reconciler.LostCopies(cat.Sites.Era)
	for _, l := range listed {
		if l.Shard == h.Shard {
			from.labels = l.Labels
			from.reserved = from.reserved || l.Reserved
		}
	}
	g, continues := cat.Continuing(h.Shard)
	from.gone = !continues || g.Name != h.Group
	if !from.gone {
		from.labels = g.Labels
	}
	return from, err
}

// recordedSettings returns the settings for a state's recording. They have only labels.
func recordedSettings(part *partition.Partition, from origin) (string, error) {
	if from.group == catalog.SystemGroup {
		return "", nil // a restore reserves it by its name
	}
	// The tables tell it even if the group was deleted, or if its catalog is lost.
	isFromCatalog, err := hasCatalogTables(part)
	if err != nil {
		return "", err
	}
	was := catalog.Recorded{Labels: from.labels, SettingsUnknown: true, LabelsUnknown: from.labels == nil, Gone: from.gone}
	if from.reserved || isFromCatalog {
		was.Labels = callers.ReservedLabels(was.Labels)
	}
	if len(was.Labels) == 0 && !was.Gone {
		return "", nil
	}
	return was.Text(), nil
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
