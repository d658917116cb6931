package shipping

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/config"
	"lockstep/router/node/process"
	"lockstep/router/version"
)

var errStalled = errors.New("the backup makes no progress: check the place for backups, and this node's way there")

// turn is the time in which this node writes the backup. One goroutine writes. Another reports, and ends
// the turn, because a share that hangs may block the first for ever.
type turn struct {
	*Service
	ctx   context.Context
	packs bool
	beats atomic.Int64 // counts the steps of the writing goroutine
}

// step takes a whole turn if it is this node's, and then waits a moment.
func (s *Service) step(ctx context.Context, cat *catalog.Catalog) {
	if s.started.IsZero() {
		s.started = time.Now()
	}
	// New nodes that await a restore have the old settings. Their backup would stand beside the wanted one.
	hasGroups := len(cat.Groups) > 0
	if s.myTurn() && hasGroups {
		s.takeTurn(ctx)
	}
	process.Sleep(ctx, s.turnPoll())
}

// turnPoll is how often a node asks whose turn it is.
func (s *Service) turnPoll() time.Duration { return s.ticks(1) / 4 }

// takeTurn writes the backup until the context ends, another node should write, or the format allows packs.
func (s *Service) takeTurn(ctx context.Context) {
	packs := func() bool { return s.Catalog.Current().Format >= engine.FormatTenants }
	ctx, cancel := context.WithCancel(ctx)
	t := &turn{Service: s, ctx: ctx, packs: packs()}
	s.note(func(r *report) { *r = s.former.handOver(s.Self.Clock.Now().UTC()) })
	var writing sync.WaitGroup
	writing.Go(t.write)
	last := progress{at: time.Now()}
	for ctx.Err() == nil && s.myTurn() && packs() == t.packs {
		t.noteHealth()
		t.noteStall(&last)
		process.Sleep(ctx, s.turnPoll())
	}
	cancel()
	s.former = s.report()
	s.note(func(r *report) { *r = report{failing: r.failing} })
	writing.Wait()
	s.note(func(r *report) { r.ended = time.Now() })
}

// write opens one writer after the other, until the turn ends.
func (t *turn) write() {
	cfg := &t.Self.Config
	open := func(ctx context.Context) (*clusterbackup.Writer, error) {
		return clusterbackup.Open(ctx, clusterbackup.Config{
			Source: t.Service, Place: t.place, Node: cfg.Name, Program: version.String(), Packs: t.packs,
			Whole: cfg.BackupWhole, Keep: cfg.BackupKeep, MaxAge: cfg.BackupMaxAge, Interval: t.interval(), Check: t.checkEvery(),
			DeletedAt: func(group string, shard uint64) time.Time { return t.Catalog.Current().DeletedAt(group, shard) },
		})
	}
	for t.ctx.Err() == nil {
		began := time.Now()
		w, err := open(t.ctx)
		if err != nil {
			t.beats.Add(1)
			t.noteFailure(err, began)
			process.Sleep(t.ctx, t.ticks(2))
			continue
		}
		t.writer.Store(w)
		if t.when() == config.Continuous {
			t.ship(w)
		} else {
			t.followSchedule(w)
		}
		t.noteHealth()
		t.writer.Store(nil)
		w.Close()
		t.noteDuring(func(r *report) { r.saving = false })
		open = w.Reopen
	}
}

func endsWriter(err error) bool {
	return errors.Is(err, clusterbackup.ErrRecovered) || errors.Is(err, clusterbackup.ErrReopen)
}

// ship takes a round at each interval. It doesn't wait for a long one while something is wrong or wanted.
func (t *turn) ship(w *clusterbackup.Writer) {
	var round time.Time
	var err error
	for t.ctx.Err() == nil {
		began := time.Now()
		if err != nil || began.Sub(round) >= t.interval() || w.Health().Wanted {
			round, err = began, w.Round(t.ctx)
		} else {
			err = w.Watch()
		}
		if endsWriter(err) {
			return
		}
		t.noteError(err)
		t.noteHealth()
		t.rest(w, min(t.ticks(1)-time.Since(began), t.interval()-time.Since(round)))
	}
}

// rest ends early if somebody waits for a point.
func (t *turn) rest(w *clusterbackup.Writer, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-w.Urged():
	case <-t.ctx.Done():
	}
}

// followSchedule saves the cluster whenever that is due, and watches the place in between.
func (t *turn) followSchedule(w *clusterbackup.Writer) {
	var failure error
	var retry time.Time
	for ; t.ctx.Err() == nil; t.rest(w, t.ticks(1)) {
		h := w.Health()
		next, again := policy.NextRun(t.when(), h.Reached)
		due := h.Wanted || failure != nil || again && !next.After(t.Self.Clock.Now())
		if due && time.Now().After(retry) {
			if failure = t.save(w); failure != nil {
				retry = time.Now().Add(t.ticks(retryAfter))
			}
		}
		err := w.Watch()
		if endsWriter(err) || endsWriter(failure) {
			return
		}
		t.noteError(cmp.Or(failure, err))
	}
}

func (t *turn) save(w *clusterbackup.Writer) error {
	if err := clusterbackup.CheckEncryption(t.ctx, t.place); err != nil {
		return err
	}
	before := w.Written.Load()
	p, err := w.Save(t.ctx)
	if p == nil { // otherwise only the pruning has failed, and the writer's health says so
		return err
	}
	t.Self.Log.Info("backed up the cluster", "place", w.Place(), "point", p.Time, "bytes", w.Written.Load()-before)
	return nil
}

// noteDuring changes the report, unless the turn has ended.
func (t *turn) noteDuring(change func(*report)) {
	t.note(func(r *report) {
		if t.ctx.Err() == nil {
			change(r)
		}
	})
}

// noteError notes the result of a step.
func (t *turn) noteError(err error) {
	t.beats.Add(1)
	if err != nil {
		t.noteFailure(err, time.Now())
		return
	}
	t.noteDuring(func(r *report) { r.Error, r.failing, r.inherited = "", time.Time{}, false })
}

// noteFailure logs the first error of a series.
func (t *turn) noteFailure(err error, since time.Time) {
	if errors.Is(err, clusterbackup.ErrEncrypted) { // waiting won't help, so it gives way at once
		since = since.Add(-t.ticks(turnPatience))
	}
	t.noteDuring(func(r *report) {
		r.Error = catalog.Truncate(err.Error(), maxErrorText)
		if r.failing.IsZero() {
			r.failing = since
			t.Self.Log.Warn("the cluster's backup has failed; retrying", "place", t.place.Place(), "error", err)
		}
	})
}

// progress is a sum of counters that grow while the backup moves, and when that last changed.
type progress struct {
	sum int64
	at  time.Time
}

// noteStall counts a step that doesn't end as a failure.
func (t *turn) noteStall(last *progress) {
	sum := t.beats.Load()
	if w := t.writer.Load(); w != nil {
		sum += w.Written.Load() + w.Health().Steps
	}
	if sum != last.sum || t.place.IsListing() { // a listing may be silent for longer, and has its own limit
		*last = progress{sum, time.Now()}
	} else if time.Since(last.at) > t.ticks(turnPatience) {
		t.noteFailure(errStalled, last.at)
	}
}

func (t *turn) noteHealth() {
	w := t.writer.Load()
	if w == nil {
		return
	}
	stuck := t.stuckGroups(w.Health())
	t.noteDuring(func(r *report) {
		h := w.Health()
		trouble := ""
		if h.Trouble != nil {
			trouble = catalog.Truncate(h.Trouble.Error(), maxErrorText)
		}
		if trouble != "" && r.Trouble == "" {
			t.Self.Log.Warn("the place for backups needs attention", "place", w.Place(), "error", h.Trouble)
		}
		if h.Note != "" && h.Note != r.Note && h.Reached.IsZero() {
			t.Self.Log.Warn("the cluster's backup begins anew", "place", t.place.Place(), "reason", h.Note)
		}
		r.Folder, r.Point, r.Checked, r.Full = w.Place(), h.Reached, h.Checked, h.Full
		r.Note, r.Trouble, r.Stuck, r.saving, r.Witness = h.Note, trouble, stuck, h.Saving, h.Witness
	})
}

func (t *turn) stuckGroups(h clusterbackup.Health) (stuck []stuckGroup) {
	if h.Point == nil || t.Self.Clock.Now().Sub(h.Reached) <= currentAge {
		return nil
	}
	cat := t.Catalog.Current()
	for _, g := range h.Point.Groups {
		row, exists := cat.Group(g.Name)
		if exists && len(stuck) < maxStuck && t.Monitor.GroupStatus(cat, row).Primary == "" {
			stuck = append(stuck, stuckGroup{Group: g.Name, Shard: g.Shard, Revision: g.Saved.Revision, Time: g.Time})
		}
	}
	return stuck
}
