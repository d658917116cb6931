package shipping

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
)

const (
	// A node looks for groups without a majority every lossPoll. While there are any, it reads the
	// place every lossReread, for at most that long.
	lossPoll   = time.Second
	lossReread = 15 * time.Second
	// lossReminder is how long the status says that a recovery has lost what the backup has.
	lossReminder = 24 * time.Hour
)

// savedLogs has what the place has of each log, by shard.
type savedLogs map[uint64]*api.SavedLog

// watchLosses reads how far the backup reaches while a group has no majority. The status can't wait for
// that, and the node that wrote the backup may be among the lost.
func (s *Service) watchLosses() {
	var read time.Time
	var before []uint64
	for ; s.Self.Ctx.Err() == nil; process.Sleep(s.Self.Ctx, lossPoll) {
		stopped := s.shardsWithoutMajority()
		if !slices.Equal(stopped, before) { // a group that has just stopped went on after the last reading
			s.saved.Store(nil)
			before, read = stopped, time.Time{}
		}
		if len(stopped) == 0 || s.when() == "" || time.Since(read) < lossReread {
			continue
		}
		saved, err := s.readSaved()
		if err != nil && read.IsZero() {
			s.Self.Log.Warn("the cluster's backup can't be compared with the remaining copies; retrying", "place", s.place.Place(), "error", err)
		}
		s.saved.Store(&saved)
		read = time.Now()
	}
}

func (s *Service) shardsWithoutMajority() (shards []uint64) {
	cat := s.Catalog.Current()
	for _, g := range cat.Groups {
		if s.Monitor.GroupStatus(cat, g).Status == api.HealthNoQuorum {
			shards = append(shards, g.Shard)
		}
	}
	return shards
}

// readSaved takes each log from the newest of this cluster's folders that has it. After an error, it
// returns those that it has found.
func (s *Service) readSaved() (savedLogs, error) {
	ctx, cancel := context.WithTimeout(s.Self.Ctx, lossReread)
	defer cancel()
	saved := savedLogs{}
	since := map[uint64]time.Time{} // the first point of each log's folder
	folders, err := clusterbackup.Folders(ctx, s.place)
	for _, f := range folders {
		if f.Points == 0 || f.Cluster != s.clusterDigits() {
			continue
		}
		p, err := f.Newest(ctx)
		if err != nil {
			return saved, err
		}
		for _, g := range p.Groups {
			if saved[g.Shard] == nil {
				saved[g.Shard] = backup.SavedLog(s.place, f, p, g.Name)
				since[g.Shard] = f.First
			} else if !f.Last.Before(since[g.Shard]) {
				saved[g.Shard].Overlaps = true
			}
		}
	}
	return saved, err
}

// savedLog returns what the backup has of a group without a majority, or nil if that is unknown.
func (s *Service) savedLog(c subject.Cluster, shard uint64) *api.SavedLog {
	r, _, _ := writerReport(c)
	for _, g := range r.Stuck {
		if g.Shard == shard && g.Revision > 0 {
			return &api.SavedLog{Folder: r.Folder, Group: g.Group, Shard: shard, Revision: g.Revision, Encrypted: r.encrypts()}
		}
	}
	if saved := s.saved.Load(); saved != nil {
		return (*saved)[shard]
	}
	return nil
}

// lossTroubles says whether the backup has more than the copies. The commands name the folder, so they
// are in Output, which only operators see.
func (s *Service) lossTroubles(c subject.Cluster) (all []api.Trouble) {
	backedUp := c.Status.Backup != nil || s.when() != ""
	for i := range c.Status.Groups {
		if g := &c.Status.Groups[i]; backedUp && g.Status == api.HealthNoQuorum {
			row, _ := c.Catalog.Group(g.Name)
			all = append(all, compareCopies(g, s.savedLog(c, row.Shard)))
		}
	}
	return append(all, lostInRecoveries(c.Catalog, s.Self.Clock.Now())...)
}

func compareCopies(g *api.GroupStatus, saved *api.SavedLog) api.Trouble {
	var best uint64
	for _, p := range g.Partitions {
		away := p.Status == "unavailable" || p.Status == "suspect"
		if !away && p.Kind != api.KindWitness {
			best = max(best, p.Revision)
		}
	}
	t := api.Trouble{Severity: api.Notice, Group: g.Name}
	switch {
	case saved == nil:
		t.What = fmt.Sprintf("the cluster's backup may have more of %s than the copies that answer", g.Name)
		t.Do = fmt.Sprintf("lockstep group recover %s --plan compares them, and says how to restore it", g.Name)
	case saved.Revision <= best:
		t.What = fmt.Sprintf("the cluster's backup has no more of %s than the copies that answer: it reaches revision %d", g.Name, saved.Revision)
	case best == 0:
		t.What = fmt.Sprintf("no copy of %s answers, but the cluster's backup has it up to revision %d", g.Name, saved.Revision)
		t.Do = "only if all its copies are lost for good: delete the group, restore it, and add copies with lockstep partition add"
		t.Output = advice.RestoreInstead(g.Name, saved.Arguments())
	default:
		t.What = fmt.Sprintf("the cluster's backup has more of %s than the copies that answer: revisions %d to %d", g.Name, best+1, saved.Revision)
		t.Do = "if you have to recover the group, restore the backup beside it afterwards, and copy back what is missing"
		t.Output = advice.RestoreBeside(g.Name, saved.Arguments())
	}
	t.What += saved.Doubt()
	return t
}

// lostInRecoveries names what recent recoveries have lost and the backup has, until somebody restores it.
func lostInRecoveries(cat *catalog.Catalog, now time.Time) (all []api.Trouble) {
	for _, r := range cat.Recoveries {
		if r.Saved == nil || now.Sub(r.Time) > lossReminder {
			continue
		}
		restored := slices.ContainsFunc(cat.Recoveries, func(other catalog.Recovery) bool {
			return other.Backup == prose.RecordingOf+r.Group && other.Revision == r.Saved.Revision
		})
		if r.Saved.Revision <= r.Revision || restored {
			continue
		}
		has := "has"
		if r.Unapplied > 0 { // those entries may be the backup's, or others that were never committed
			has = "may have"
		}
		all = append(all, api.Trouble{
			Severity: api.Notice, Group: r.Group,
			What: fmt.Sprintf("the cluster's backup %s more of %s than its recovery kept: revisions %d to %d%s",
				has, r.Group, r.Revision+1, r.Saved.Revision, r.Saved.Doubt()),
			Do:     "restore the backup beside the group before it expires, and copy back what is missing",
			Output: advice.RestoreBeside(r.Group, r.Saved.Arguments()),
		})
	}
	return all
}
