package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// checkLead refuses backups that may lead to data that the group didn't have at the requested point.
// It adds the later files with which a restore can tell.
func (bk *Manager) checkLead(ctx context.Context, spec *api.RestoreSpec, group string, names []string, all []recording.Source, lead []int) ([]int, error) {
	cat := bk.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return nil, api.UnknownGroup(group)
	}
	refuse := func(why, advice string) error {
		return mismatch{&api.Problem{Code: "invalid", Group: group, Detail: fmt.Sprintf(
			"the backup %s %s. Nothing was made. %s To get the backup's data anyway, use lockstep restore.", names[lead[0]], why, advice)}}
	}
	if at, left := leftBefore(cat.RecoveriesOf(g), &all[lead[0]], spec.AtMillis); left {
		return nil, refuse("is from the site that the cluster left at "+at.Format(time.RFC3339), "Fork an earlier time, or one after the new site's first backup.")
	}
	losers := slices.DeleteFunc(slices.Clone(bk.Monitor.GroupStatus(cat, g).Partitions), func(p api.PartitionStatus) bool {
		return p.Divergence == nil || p.Divergence.Kind == partition.ByFault
	})
	if len(losers) == 0 {
		return lead, nil
	}
	most := all[lead[0]].From.Revision // that the fork can have
	if last := lead[len(lead)-1]; all[last].GoesOn {
		f := bk.backups.File(ctx, names[last])
		defer f.Close()
		sum, err := recording.Summarize(f)
		if err != nil {
			return nil, &api.Problem{Code: "invalid", Group: group, Detail: fmt.Sprintf("the backup %s: %v", names[last], err)}
		}
		most = max(most, sum.To.Revision)
	}
	for _, loser := range losers {
		if min(most, cmp.Or(spec.AtRevision, most)) < loser.Divergence.Revision {
			continue
		}
		var advice string
		if lead, advice = throughVerdict(all, lead, &loser); advice != "" {
			return nil, refuse(fmt.Sprint("may have data that was rejected at revision ", loser.Divergence.Revision), advice)
		}
	}
	return lead, nil
}

// leftBefore finds a failover that ended a backup's era before a time. A site that was cut off may have gone on.
func leftBefore(recoveries []api.Recovered, base *recording.Source, millis int64) (at time.Time, found bool) {
	for _, r := range recoveries {
		if r.Failover != "" && millis > r.Time.UnixMilli() && base.From.Revision/catalog.EraGap <= r.Revision/catalog.EraGap {
			at, found = r.Time, true // the list ends with the earliest
		}
	}
	return at, found
}

// throughVerdict extends the backups that lead to a point, so that a restore meets the verdict against
// a loser. It returns advice if no backups can show whether that rejects their data.
func throughVerdict(all []recording.Source, lead []int, loser *api.PartitionStatus) (_ []int, advice string) {
	base, found := &all[lead[0]], loser.Divergence.Found.UnixMilli()
	if base.TakenMillis > found {
		return lead, ""
	}
	if base.Node == loser.Node && base.From.Revision >= loser.Divergence.Revision { // the verdict's checkpoint is before the backup
		return lead, forkAdvice
	}
	var later []int
	for i := range all {
		if s := &all[i]; s.GoesOn && s.Cluster == base.Cluster && s.Shard == base.Shard && s.From.Index >= base.From.Index && !slices.Contains(lead, i) {
			later = append(later, i)
		}
	}
	slices.SortFunc(later, func(a, b int) int {
		return cmp.Or(cmp.Compare(all[a].From.Index, all[b].From.Index), cmp.Compare(all[a].TakenMillis, all[b].TakenMillis))
	})
	for ; all[lead[len(lead)-1]].TakenMillis <= found; later = later[1:] {
		if len(later) == 0 {
			return lead, "Try again after the next backup, which usually shows whether it has."
		}
		lead = append(lead, later[0])
	}
	return lead, ""
}
