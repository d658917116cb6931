package shipping

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/value"
	"lockstep/policy"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
)

const (
	opAwaitSaved = "await_saved"
	// savedWait is how long a deletion waits for the backup. It outlasts a change of the writer.
	savedWait = 10 * time.Second
	// A barrier holds the group's writes for deletionHold, even if this node stops. The deletion must end within
	// deletionWait, so that no write comes between the two.
	deletionHold = 2 * time.Minute
	deletionWait = time.Minute
	writerPoll   = 250 * time.Millisecond
)

// Across is implemented by across.Service.
type Across interface {
	Run(ctx context.Context, t *driver.Transaction) (*coordinator.Record, error)
	Decide(ctx context.Context, group string, id entry.ID, d driver.Decision) (*coordinator.Record, error)
}

// DeleteAfterBackup calls remove once the backup has all writes of a group, and holds further ones meanwhile.
// If that fails, it goes on only with consent, and its answer says what is lost.
func (s *Service) DeleteAfterBackup(ctx context.Context, group string, drops api.Consent,
	remove func(context.Context) (api.Removal, error),
) (api.Removal, error) {
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return api.Removal{}, err
	}
	cat := s.Catalog.Current()
	g, exists := cat.Group(group)
	var lost string
	var barrier entry.ID
	switch {
	case !exists || cat.Restore.Status == api.Restoring: // the backup of a restore is another cluster's
	case s.anyNodeShips(cat):
		var err error
		if barrier, err = s.saveLastWrites(ctx, cat, g); err != nil {
			lost = fmt.Sprintf("%s can't reach the backup, because %v", s.unsavedWrites(cat, g), err)
		}
	case !s.lacksSchedule(g):
		lost = s.lostSinceLastRun(ctx, cat, g)
	}
	if lost != "" && drops != api.ConsentAllow {
		s.release(group, barrier)
		return api.Removal{}, &api.Problem{Code: "drops_data", Group: group, Detail: "nothing was deleted: " + lost +
			"; to delete the group without them, give drops=allow. A command line or client before version 0.2.0 can't send that: upgrade it"}
	}
	if barrier.Key != "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, deletionWait)
		defer cancel()
	}
	r, err := remove(ctx)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Code != "outcome_unknown" { // otherwise the deletion may still happen
		s.release(group, barrier)
	}
	r.Lost = lost
	if lost != "" && err == nil {
		s.Self.Log.Warn("a group was deleted without its last backup", "group", group, "lost", lost)
	}
	return r, err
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

// saveLastWrites returns the id of a barrier that may stand, also after an error.
func (s *Service) saveLastWrites(ctx context.Context, cat *catalog.Catalog, g catalog.Group) (barrier entry.ID, err error) {
	if cat.Restore.Pauses() {
		return barrier, errors.New("a restored cluster writes no backup until lockstep cluster resume")
	}
	// This comes first, so that a backup that fails or lags holds up no write.
	if err := s.awaitSaved(ctx, cat, g); err != nil {
		return barrier, err
	}
	barrier = entry.ID{Key: "delete-group-" + rand.Text()}
	if err := s.holdWrites(ctx, cat, g, barrier); err != nil {
		return barrier, err
	}
	return barrier, s.awaitSaved(ctx, cat, g)
}

func (s *Service) holdWrites(ctx context.Context, cat *catalog.Catalog, g catalog.Group, id entry.ID) error {
	ctx, cancel := context.WithTimeout(ctx, savedWait)
	defer cancel()
	fingerprint, err := value.Fingerprint([]byte(`{"barrier": true}`))
	if err != nil {
		return err
	}
	r, err := s.Across.Run(ctx, &driver.Transaction{
		Coordinator: g.Name, ID: id, Fingerprint: fingerprint, Hold: deletionHold, Parts: []driver.Part{{Group: g.Name, Barrier: true}},
	})
	status := s.Monitor.GroupStatus(cat, g)
	lacksSchema := status.Primary != "" && status.SchemaVersion == 0
	switch {
	case err != nil && lacksSchema: // it takes no writes
		return nil
	case err != nil:
		return fmt.Errorf("its writes can't be held: %w", err)
	case r.Failure != nil:
		return fmt.Errorf("its writes can't be held: %s", r.Failure.Message)
	case r.Status != coordinator.Prepared:
		return errors.New("its writes can't be held")
	}
	return nil
}

// release ends a barrier, if there is one. Otherwise its deadline does.
func (s *Service) release(group string, barrier entry.ID) {
	if barrier.Key == "" {
		return
	}
	ctx, cancel := context.WithTimeout(s.Self.Ctx, timing.AskWait)
	defer cancel()
	_, _ = s.Across.Decide(ctx, group, barrier, driver.ByCaller(false))
}

// awaitSaved waits until the backup has all that a group has acknowledged so far.
func (s *Service) awaitSaved(ctx context.Context, cat *catalog.Catalog, g catalog.Group) error {
	ctx, cancel := context.WithTimeout(ctx, savedWait)
	defer cancel()
	end := s.end(ctx, cat, g)
	for end.Error != "" { // it may be electing a primary
		process.Sleep(ctx, writerPoll)
		if ctx.Err() != nil || s.Monitor.GroupStatus(cat, g).Status == api.HealthNoQuorum {
			return errors.New(end.Error)
		}
		end = s.end(ctx, cat, g)
	}
	asked := s.Self.Clock.Now()
	doc, _ := json.Marshal(end) // it has only strings and numbers
	var first error
	for {
		err := s.askWriter(ctx, remote.Question{Op: opAwaitSaved, Document: string(doc)}, new(struct{}))
		_, r, _ := s.currentWriter()
		if err == nil || cat.Format < engine.FormatSafety && r.Point.After(asked) { // an earlier version doesn't know the question
			return nil
		}
		if first == nil || ctx.Err() == nil {
			first = err
		}
		process.Sleep(ctx, writerPoll)
		if ctx.Err() != nil {
			// The reason may name the place and other groups, which an admin of this group must not see.
			s.Self.Log.Warn("a group's last writes don't reach the backup", "group", g.Name, "error", cmp.Or(r.Error, first.Error()))
			return fmt.Errorf("that fails or lags (the log of %s says why)", s.Self.Config.Name)
		}
	}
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

// unsavedWrites says which writes of a group the backup may lack.
func (s *Service) unsavedWrites(cat *catalog.Catalog, g catalog.Group) string {
	_, r, _ := s.currentWriter()
	text := "the writes of " + g.Name
	if !r.Point.IsZero() {
		text += " since " + r.Point.UTC().Format(time.RFC3339)
	}
	if revision := s.Monitor.GroupStatus(cat, g).Revision; revision > 0 {
		text += fmt.Sprintf(", up to revision %d,", revision)
	}
	return text
}

// lostSinceLastRun says what the runs of a group's own task backup lack, if anything.
func (s *Service) lostSinceLastRun(ctx context.Context, cat *catalog.Catalog, g catalog.Group) string {
	runs, err := s.Catalog.Runs(g.Name, policy.TaskBackup)
	if err != nil {
		return "the last writes of " + g.Name + " may be in no backup, because " + err.Error()
	}
	var saved uint64
	for _, run := range runs {
		var result struct{ Revision, Shard uint64 }
		if run.Status == "done" && json.Unmarshal(run.Result, &result) == nil && result.Shard == g.Shard {
			saved = max(saved, result.Revision)
		}
	}
	if end := s.end(ctx, cat, g); end.Error == "" && end.Revision <= saved {
		return ""
	}
	return fmt.Sprintf("the writes of %s after revision %d are in no backup until you run lockstep task run %[1]s backup", g.Name, saved)
}
