package site

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
)

// A failover skips catalog.EraGap revisions, and a site that is cut off must never reach the ones after
// them. So the catalog has a mark for each group, and a failover skips from there at least. The mark
// moves only while most nodes of the standby have the previous one. Without them, a group stops when it
// has used the headroom beyond its mark.

const (
	// defaultHeadroom must fit into the gap twice, because the standby may lack the last mark.
	defaultHeadroom = catalog.EraGap * 2 / 5
	// marksPerHeadroom leaves almost all of the headroom for the time without the standby.
	marksPerHeadroom = 20
	// headroomEvery is how often a node compares its groups with their marks.
	headroomEvery = time.Second
)

// watchHeadroom moves the marks of the groups that this node leads, and returns the groups that must stop.
func (k *Keeper) watchHeadroom() (exhausted map[uint64]string, err error) {
	cat := k.Catalog.Current()
	if self, _ := cat.Node(k.Self.ID); !cat.Sites.On() || cat.Passive(self) {
		return nil, nil
	}
	standby := cat.NodesIn(cat.Sites.Standby)
	denying, current := 0, 0
	for _, row := range standby {
		if r, ok := k.Monitor.PeerReport(row.ID); ok && r.Promised == 0 {
			if denying++; r.Groups[catalog.SystemGroup].Revision >= cat.Revision {
				current++
			}
		}
	}
	headroom := cmp.Or(k.Self.Config.Overrides.Headroom, defaultHeadroom)
	exhausted = map[uint64]string{}
	for _, c := range k.Replicas.All() {
		if !c.IsIn(cat) {
			continue
		}
		switch revision, mark := c.State.Position().Revision, cat.StandbyMark(c.Group); {
		case revision > mark+headroom && len(standby) > 0 && 2*denying <= len(standby):
			exhausted[c.Shard] = c.Group
		case revision > mark+headroom/marksPerHeadroom && 2*current > len(standby) && c.Log.IsLeader() && err == nil:
			err = k.moveMark(c.Group, revision)
		}
	}
	return exhausted, err
}

func (k *Keeper) moveMark(group string, revision uint64) error {
	ctx, cancel := context.WithTimeout(k.Self.Ctx, timing.MajorityWait)
	defer cancel()
	if err := k.Catalog.Apply(ctx, k.Replicas.System(), raise(catalog.MarkCounter+group, revision)); err != nil {
		return fmt.Errorf("tell the standby how far group %s is: %w", group, err)
	}
	return nil
}

func (k *Keeper) exhaustedGroups() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Values(k.fence.exhausted))
}

func (k *Keeper) explainExhausted(groups []string) string {
	return fmt.Sprintf("site %s doesn't answer, and a failover there could use the next revisions of %s again: connect the sites; if that site is gone and did not take over: lockstep site standby %[1]s --off",
		k.Catalog.Current().Sites.Standby, some(groups))
}
