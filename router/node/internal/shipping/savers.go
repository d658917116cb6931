package shipping

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
)

const (
	opAwaitSaved = "await_saved"
	writerPoll   = 250 * time.Millisecond
	// maxLastRuns allows for a run that was under way already, and for a copy that lags. The catalog keeps only a few runs.
	maxLastRuns = 4
)

// Tasks is implemented by workload.Runner.
type Tasks interface {
	RunTask(ctx context.Context, group, name string, wait bool) (api.TaskRun, error)
}

// saver is a kind of backup that can get a group's last writes.
type saver interface {
	// save waits until the backup has a log up to an end. Its error is fit for the group's admin.
	save(ctx context.Context, end api.LogEnd) error
	// lacksFrom continues "the writes of a group" with the first that the backup may lack.
	lacksFrom(g catalog.Group) string
}

// saverOf returns nil if nothing saves a group by itself.
func (s *Service) saverOf(cat *catalog.Catalog, g catalog.Group) saver {
	switch {
	case cat.Restore.Status == api.Restoring: // the backup of a restore is another cluster's
		return nil
	case s.anyNodeShips(cat):
		return clusterSaver{s}
	case s.lacksSchedule(g):
		return nil
	}
	return taskSaver{s}
}

// anyNodeShips also goes by the last reports of nodes that are away.
func (s *Service) anyNodeShips(cat *catalog.Catalog) bool {
	if cat.Format < engine.FormatUpkeep {
		return false
	}
	last := s.Monitor.LastReports()
	for _, row := range cat.Nodes {
		heard := last[row.ID]
		if _, ships := reportOf(&heard.Report); ships {
			return true
		}
	}
	return s.when() != ""
}

// hideReason logs why a backup fails. That may name the place and other groups, which an admin of this group must not see.
func (s *Service) hideReason(group, reason string) error {
	s.Self.Log.Warn("a group's last writes don't reach the backup", "group", group, "error", reason)
	return fmt.Errorf("that fails or lags (the log of %s says why)", s.Self.Config.Name)
}

// clusterSaver is the backup of the whole cluster.
type clusterSaver struct{ *Service }

func (s clusterSaver) save(ctx context.Context, end api.LogEnd) error {
	if s.Catalog.Current().Restore.Pauses() {
		return errors.New("a restored cluster writes no backup until lockstep cluster resume")
	}
	doc, _ := json.Marshal(end) // it has only strings and numbers
	var last error
	for {
		err := s.askWriter(ctx, remote.Question{Op: opAwaitSaved, Document: string(doc)}, new(struct{}))
		if err == nil || s.mayBeOfOlderWriter(err) && s.writerLists(ctx, end) {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		process.Sleep(ctx, writerPoll)
		if ctx.Err() != nil {
			_, r, _ := s.currentWriter()
			return s.hideReason(end.Group, cmp.Or(r.Error, last.Error()))
		}
	}
}

// mayBeOfOlderWriter reports whether an error can mean that the writer doesn't know opAwaitSaved.
func (s clusterSaver) mayBeOfOlderWriter(err error) bool {
	p, isProblem := errors.AsType[*api.Problem](err)
	isVerdict := isProblem && p.Code == "unavailable" // see asProblem
	return !isVerdict && s.Catalog.Current().Format < engine.FormatSafety
}

// writerLists reports whether the newest point in the writer's folder has a log up to an end. Every version can tell that.
func (s clusterSaver) writerLists(ctx context.Context, end api.LogEnd) bool {
	at, r, ok := s.currentWriter()
	var list api.BackupList
	if !ok || s.Remote.AskNode(ctx, at.ID, remote.Question{Op: "backups", Group: end.Group}, &list) != nil {
		return false
	}
	return slices.ContainsFunc(list.Clusters, func(f api.ClusterFolder) bool {
		return f.Folder == r.Folder && f.Group != nil && f.Group.Shard == end.Shard && f.Group.Revision >= end.Revision
	})
}

func (s clusterSaver) lacksFrom(catalog.Group) string {
	_, r, _ := s.currentWriter()
	if r.Point.IsZero() {
		return ""
	}
	return " since " + r.Point.UTC().Format(time.RFC3339)
}

func (s *Service) answerAwaitSaved(ctx context.Context, q remote.Question) (any, error) {
	var end api.LogEnd
	if err := json.Unmarshal([]byte(q.Document), &end); err != nil {
		return nil, err
	}
	w := s.writer.Load()
	if w == nil {
		return nil, errNoWriter
	}
	ctx, cancel := context.WithTimeout(ctx, savedWait/2) // the asker must get the reason in time
	defer cancel()
	return struct{}{}, asProblem(w.AwaitSaved(ctx, end.Group, end.Shard, end.Revision))
}

// asProblem keeps the words of a writer's error on their way to another node.
func asProblem(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, clusterbackup.ErrClosed):
		return errNoWriter
	}
	return &api.Problem{Code: "unavailable", Detail: err.Error()}
}

// taskSaver is a group's own task backup.
type taskSaver struct{ *Service }

func (s taskSaver) save(ctx context.Context, end api.LogEnd) error {
	if s.savedRevision(end.Group, end.Shard) >= end.Revision {
		return nil
	}
	for range maxLastRuns {
		run, err := s.Tasks.RunTask(ctx, end.Group, policy.TaskBackup, true)
		switch {
		case err != nil:
			return s.hideReason(end.Group, err.Error())
		case run.Status == jobs.Running:
			return errors.New("its task backup is still running (repeat the deletion when that has ended)")
		case run.Status != jobs.Done:
			return s.hideReason(end.Group, run.Detail)
		case revisionOf(run, end.Shard) >= end.Revision:
			return nil
		}
		process.Sleep(ctx, writerPoll)
	}
	return errors.New("the copy on which its task backup runs is behind")
}

func (s taskSaver) lacksFrom(g catalog.Group) string {
	return fmt.Sprintf(" after revision %d", s.savedRevision(g.Name, g.Shard))
}

// savedRevision returns how far the recorded runs have saved a log.
func (s taskSaver) savedRevision(group string, shard uint64) (saved uint64) {
	runs, _ := s.Catalog.Runs(group, policy.TaskBackup) // without them, nothing counts as saved
	for _, run := range runs {
		saved = max(saved, revisionOf(run, shard))
	}
	return saved
}

// revisionOf returns how far a run has saved a log, or 0.
func revisionOf(run jobs.Run, shard uint64) uint64 {
	var result struct{ Revision, Shard uint64 }
	if run.Status != jobs.Done || json.Unmarshal(run.Result, &result) != nil || result.Shard != shard {
		return 0
	}
	return result.Revision
}
