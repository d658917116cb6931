package placer

import (
	"maps"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/placement"
	"lockstep/router/node/replica"
)

// pushesMaxAge keeps the primary of a busy group from reading its consumers in every round.
const pushesMaxAge = 500 * time.Millisecond

// PushesToPlace returns the tasks of a group's push consumers.
func (pl *Placer) PushesToPlace(cat *catalog.Catalog, c *replica.Replica) (out []placement.Task) {
	for _, name := range slices.Sorted(maps.Keys(c.PushConsumers(pushesMaxAge))) {
		out = append(out, pl.pushToPlace(cat, c.Group, name))
	}
	return out
}

func (pl *Placer) pushToPlace(cat *catalog.Catalog, group, name string) placement.Task {
	return placement.Task{Name: name, Failures: pl.failuresOf(cat, group, name, 0)}
}
