package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// askWithBackups asks all nodes what they have of a group, and what their backups have. It does both at
// once, so that a place that doesn't answer delays a recovery no more than a lost node does.
func (rp *Planner) askWithBackups(ctx context.Context, cat *catalog.Catalog, group string) (answers map[txlog.NodeID]recoverAnswer, list api.BackupList) {
	var asking sync.WaitGroup
	asking.Go(func() { answers = rp.askRecoverable(ctx, cat, group) })
	if rp.Backups != nil {
		wait := timing.AskWait
		if deadline, ok := ctx.Deadline(); ok { // the recovery itself needs the rest
			wait = min(wait, time.Until(deadline)/2)
		}
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		var err error
		if list, err = rp.Backups.Backups(ctx, group); err != nil {
			list.Places = []api.BackupPlace{{Error: err.Error()}}
		}
	}
	asking.Wait()
	return answers, list
}

// recoveryWithBackups is recoveryOf, and adds to the plan or the refusal what the backups have. They don't
// change the plan's token.
func recoveryWithBackups(cat *catalog.Catalog, g catalog.Group, answers map[txlog.NodeID]recoverAnswer, list api.BackupList) (*planned, error) {
	p, err := recoveryOf(cat, g, answers)
	saved := savedLog(list, g.Shard)
	if refusal, ok := errors.AsType[*api.Problem](err); ok && refusal.Code == "no_copy" {
		refusal.Detail += "; " + formerCopies(g) + "; " + withoutCopy(g, list, saved)
	}
	if err != nil {
		return nil, err
	}
	p.Saved = saved
	if saved != nil {
		p.Warnings = append(p.Warnings, compareWithBackup(&p.RecoveryPlan))
	} else if hint := otherBackups(g, list); hint != "" {
		p.Warnings = append(p.Warnings, hint)
	}
	if cat.Format < engine.FormatTenants { // the catalog stores the plan
		p.Saved = nil
	}
	return p, nil
}

// savedLog finds a log in the current folder, or else in the newest that has it. The folder that follows a
// recovery of the catalog lacks the groups without a majority.
func savedLog(list api.BackupList, shard uint64) (saved *api.SavedLog) {
	unread := false
	for _, f := range list.Clusters {
		preferred := f.Cluster == list.Cluster && (f.Current || saved == nil && !unread)
		switch {
		case !preferred:
		case f.Error != "": // an older folder would understate the backup
			saved, unread = nil, true
		case f.Group != nil && f.Group.Shard == shard:
			saved = new(*f.Group)
			saved.Overlaps = !f.Current && overlaps(f, list.Clusters)
		}
	}
	return saved
}

// overlaps reports whether another folder got a folder's log at the same time.
func overlaps(f api.ClusterFolder, all []api.ClusterFolder) bool {
	return slices.ContainsFunc(all, func(other api.ClusterFolder) bool {
		sameLog := other.Cluster == f.Cluster && other.Group != nil && other.Group.Shard == f.Group.Shard
		return sameLog && other.Folder != f.Folder && !other.Newest.Before(f.Oldest)
	})
}

func compareWithBackup(p *api.RecoveryPlan) string {
	if p.Saved.Revision <= p.Revision {
		return fmt.Sprintf("the cluster's backup has no more than the copy on %s: it reaches revision %d%s", p.Node, p.Saved.Revision, p.Saved.Doubt())
	}
	has := "has"
	if p.Unapplied > 0 { // the rest of its log may reach as far
		has = "may have"
	}
	return fmt.Sprintf("the cluster's backup %s more than the copy on %s: revisions %d to %d%s; "+
		"after the recovery, restore it beside the group to get them back: %s",
		has, p.Node, p.Revision+1, p.Saved.Revision, p.Saved.Doubt(), advice.RestoreBeside(p.Group, p.Saved.Arguments()))
}

// formerCopies names the places that may have more than a backup.
func formerCopies(g catalog.Group) string {
	if g.Name == catalog.SystemGroup { // the list of set-aside data needs the catalog
		return "before you turn to a backup, look for copies in the nodes' folders with " + advice.ReadFolder
	}
	return fmt.Sprintf("before you turn to a backup, look for set-aside data with lockstep group salvage %s, "+
		"and for copies in a folder that you have kept with %s", g.Name, advice.ReadFolder)
}

func withoutCopy(g catalog.Group, list api.BackupList, saved *api.SavedLog) string {
	const lost = "if all copies are lost for good"
	if g.Name == catalog.SystemGroup {
		return lost + ", start new nodes and run lockstep cluster restore"
	}
	if saved != nil {
		return fmt.Sprintf("the cluster's backup has it up to revision %d%s; %s, run this, and then add copies: %s",
			saved.Revision, saved.Doubt(), lost, advice.RestoreInstead(g.Name, saved.Arguments()))
	}
	hint := otherBackups(g, list)
	if hint == "" {
		hint = "no node that answers has a backup of it"
	}
	return fmt.Sprintf("%s; %s, delete the group, and run lockstep restore with any backup that you have", hint, lost)
}

// otherBackups names the backups whose revisions are unknown. It returns "" if there are none.
func otherBackups(g catalog.Group, list api.BackupList) string {
	unread := slices.ContainsFunc(list.Places, func(p api.BackupPlace) bool { return p.Error != "" }) ||
		slices.ContainsFunc(list.Clusters, func(f api.ClusterFolder) bool { return f.Error != "" })
	switch {
	case unread:
		return "some backups can't be read now, and may have more: see lockstep backup list " + g.Name
	case len(list.Backups)+len(list.Clusters) > 0:
		return "there are backups with the group's name, which may have more: see lockstep backup list " + g.Name
	}
	return ""
}
