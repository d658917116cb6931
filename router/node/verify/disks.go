package verify

import (
	"strings"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/measure"
	"lockstep/router/node/replica"
)

// WatchReplicas looks after what may have groups take no changes: disks that are nearly
// full, and copies that stand still.
func (ver *Verifier) WatchReplicas() {
	tick := time.NewTicker(measure.Every)
	defer tick.Stop()
	for {
		cat := ver.Catalog.Current()
		for _, c := range ver.Replicas.All() {
			ver.judgeFault(cat, c)
			ver.noteDisks(cat, c)
		}
		select {
		case <-tick.C:
		case <-ver.Self.Ctx.Done():
			return
		}
	}
}

// noteDisks notes whether a group has room. While a majority of its copies has some,
// writes go on: a node whose disk is full stops, as one that fails. Where none would be
// left nobody's writes are ordered any more, until there is room again. The catalog goes
// on in any case, for to move a copy elsewhere may be what makes room.
func (ver *Verifier) noteDisks(cat *catalog.Catalog, c *replica.Replica) {
	low, few := ver.Monitor.LowDisks(cat, c.Group)
	switch {
	case c.SetDisksFull(few) == few:
	case few:
		ver.Self.Log.Warn("a group takes no writes: the disks of too many copies are nearly full", "group", c.Group, "nodes", strings.Join(low, ", "))
	default:
		ver.Self.Log.Info("a group takes writes again: there is room on its disks", "group", c.Group)
	}
}
