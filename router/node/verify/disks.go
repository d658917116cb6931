package verify

import (
	"slices"
	"strings"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/measure"
	"lockstep/router/node/replica"
)

// WatchReplicas watches for the two conditions that block writes: nearly full disks and stalled
// replicas. It runs until the node stops.
func (ver *Verifier) WatchReplicas() {
	tick := time.NewTicker(measure.Every)
	defer tick.Stop()
	for {
		cat := ver.Catalog.Current()
		for _, c := range ver.Replicas.All() {
			ver.handleFault(cat, c)
			ver.noteDisks(cat, c)
		}
		select {
		case <-tick.C:
		case <-ver.Self.Ctx.Done():
			return
		}
	}
}

// noteDisks blocks a group's writes while no majority of its replicas has disk space. Until then
// writes continue, and a replica on a full disk falls behind. The catalog is never
// blocked, because moving a replica may be the way to free space.
func (ver *Verifier) noteDisks(cat *catalog.Catalog, c *replica.Replica) {
	voters := slices.DeleteFunc(slices.Clone(cat.VotingReplicas(c.Group)), func(p catalog.Replica) bool { return p.Leaving })
	votes := slices.ContainsFunc(voters, func(p catalog.Replica) bool { return p.Node == ver.Self.ID })
	c.SetNeedsDisk(c.Group != catalog.SystemGroup && votes && len(voters) <= 2)
	low, few := ver.Monitor.LowDisks(cat, c.Group)
	switch {
	case c.SetDisksFull(few) == few:
	case few:
		ver.Self.Log.Warn("a group takes no writes: the disks of too many copies are nearly full", "group", c.Group, "nodes", strings.Join(low, ", "))
	default:
		ver.Self.Log.Info("a group takes writes again: there is room on its disks", "group", c.Group)
	}
}
