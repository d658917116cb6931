package backup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
)

// Generation is a full backup of a group with the logs that follow it, in one place.
type Generation struct {
	Place string
	backups.Owner
	// Files has the full backup first, unless only logs are left.
	Files []backups.Backup
	// Foreign means that another cluster wrote it. Deleted means that this cluster no longer has its group.
	Foreign, Deleted bool
	// InFormerPlace means that the node's backup.dir no longer leads to it.
	InFormerPlace bool
	// Ends is the time by which the nodes have removed it, if they keep running. Zero means never, and Stays then says why.
	Ends  time.Time
	Stays string
}

// generationsIn selects the files with a group's name, and says when they end. Those of one place come oldest first.
func (bk *Manager) generationsIn(byPlace map[string][]backups.Backup, group string) (all []Generation) {
	isOfOther := func(b backups.Backup) bool { return b.Group != group }
	living, exists := bk.Catalog.Current().Group(group)
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		found := generationsOf(place, slices.DeleteFunc(slices.Clone(byPlace[place]), isOfOther))
		for i := range found {
			g := &found[i]
			g.Foreign = g.Cluster != bk.clusterDigits()
			g.Deleted = !g.Foreign && !(exists && slices.Contains(living.Logs(), g.Shard))
		}
		for i := range found {
			found[i].Ends, found[i].Stays = bk.endOf(group, found[i:])
		}
		all = append(all, found...)
	}
	return all
}

// generationsOf gives a log to the last full backup before its time, which is that of its end.
func generationsOf(place string, files []backups.Backup) (all []Generation) {
	logsFirst := func(b backups.Backup) int {
		if b.Log {
			return 0
		}
		return 1
	}
	slices.SortFunc(files, func(a, b backups.Backup) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Shard, b.Shard), a.Time.Compare(b.Time), logsFirst(a)-logsFirst(b))
	})
	for _, f := range files {
		if len(all) == 0 || !f.Log || all[len(all)-1].Owner != f.Owner {
			all = append(all, Generation{Place: place, Owner: f.Owner})
		}
		last := &all[len(all)-1]
		last.Files = append(last.Files, f)
	}
	return all
}

// retention has this node's settings for the expiry of backups.
func (bk *Manager) retention() clusterbackup.Config {
	cfg := &bk.Self.Config
	return clusterbackup.Config{Whole: cfg.BackupWhole, Keep: cfg.BackupKeep, MaxAge: cfg.BackupMaxAge, DeletedAt: bk.Catalog.Current().DeletedAt}
}

// endOf judges the first of a place's generations. The others are the later ones.
func (bk *Manager) endOf(group string, from []Generation) (ends time.Time, stays string) {
	g, rules := from[0], bk.retention()
	var folder, schedule string
	if bk.Cluster != nil {
		if writing := bk.Cluster.Status().Backup; writing != nil {
			folder, schedule = writing.Folder, writing.When
		}
	}
	ofSingleGroups := bk.backups != nil && g.Place == bk.backups.Place()
	switch {
	case g.Cluster == "":
		return ends, "its name has no cluster id"
	case g.Foreign:
		return ends, "another cluster wrote it"
	case !ofSingleGroups && g.Place != folder:
		return ends, "no node writes to that folder"
	case g.Deleted && rules.DeletedAt(group, g.Shard).IsZero():
		return ends, "its group was deleted before the upgrade to format 10"
	case g.Deleted && rules.MaxAge == 0:
		return ends, "its group was deleted, and backup.max_age is not set"
	case g.Deleted:
		return rules.DeletedEnd(group, g.Shard), ""
	case ofSingleGroups:
		return ends, "only further runs of the group's task backup remove it"
	}
	states := []time.Time{g.Files[0].Time}
	for _, next := range from[1:] {
		if !next.Foreign && !next.Deleted && !next.Files[0].Log {
			states = append(states, next.Files[0].Time)
		}
	}
	runAfter := func(t time.Time) time.Time {
		if run, scheduled := policy.NextRun(schedule, t); scheduled {
			return run
		}
		return t
	}
	if ends = rules.LivingEnd(states, runAfter); ends.IsZero() {
		stays = "backup.keep and backup.max_age set no limit"
	}
	return ends, stays
}
