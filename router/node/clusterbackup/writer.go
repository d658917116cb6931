package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/txlog/sleep"
)

const (
	// maxLogs limits the logs that a round saves at once, and maxStates the states, which use a core each.
	maxLogs   = 16
	maxStates = 2
	// defaultWhole is the time between two states of a group that changes.
	defaultWhole = 24 * time.Hour
	// roundPause lies between the rounds of Save, and savePatience is how long they may fail. That outlasts an election.
	roundPause   = 200 * time.Millisecond
	savePatience = 15 * time.Second
	// saveTries limits how often Save begins again because files were lost meanwhile.
	saveTries = 3
	// noteAge is how long Health says why the backup has begun anew.
	noteAge = 24 * time.Hour
)

// ErrCompacted is the error of a Source that no longer has the entries.
var ErrCompacted = errors.New("the log was compacted")

// ErrRecovered ends a Writer, because the cluster's backup now belongs into another folder.
var ErrRecovered = errors.New("the cluster's catalog was recovered meanwhile")

// ErrReopen ends a Writer, because the folder is no longer as it has left it. Call Reopen.
var ErrReopen = errors.New("the backup's folder has another history or a newer point by now: try again")

// Source is a cluster. Several goroutines may use it.
type Source interface {
	Ends(ctx context.Context) (api.LogEnds, error)
	// Open returns a recording. The caller closes it.
	Open(ctx context.Context, group string, r api.LogRange) (io.ReadCloser, error)
}

// Config configures a Writer.
type Config struct {
	Source Source
	Place  *backups.Store
	// Node and Program name the writer in its files.
	Node, Program string
	// Whole is the time between two states of a group; 0: a day.
	Whole time.Duration
	// Keep limits the number of a group's states, and MaxAge their age. Zero means no limit.
	Keep   int
	MaxAge time.Duration
	// DeletedAt returns when a log's group was deleted. If it is nil or returns zero, the log's last backup stays for ever.
	DeletedAt func(group string, shard uint64) time.Time
	// Interval is the time between two calls of Round; 0: a second.
	Interval time.Duration
	// Check is the time between two readings of the backup; 0: never.
	Check time.Duration
	// Packs puts the logs of a round into one file. Programs before format 9 can't read that.
	Packs bool
}

// ticks returns a number of seconds, or of intervals if those are shorter.
func (c *Config) ticks(n time.Duration) time.Duration { return n * min(c.Interval, time.Second) }

// lifetime returns how long the states of a busy group stay, or 0 if they do for ever.
func (c *Config) lifetime() time.Duration {
	byNumber := min(time.Duration(c.Keep), math.MaxInt64/c.Whole) * c.Whole
	if byNumber == 0 || c.MaxAge == 0 {
		return max(byNumber, c.MaxAge)
	}
	return min(byNumber, c.MaxAge)
}

// Writer extends a cluster's backup. One goroutine takes its rounds.
type Writer struct {
	cfg         Config
	folder      string
	firstFolder string // as the cluster names it
	cluster     string // the digits of its id
	store       *backups.Store
	// Written counts the bytes of the files that it has written or is writing.
	Written atomic.Int64
	removed atomic.Int64 // counts files

	ctx    context.Context // of the work in the background
	cancel context.CancelFunc
	work   sync.WaitGroup
	states chan struct{} // one element for each state that is being saved

	repacking chan struct{} // has an element while old packs are rewritten
	urged     chan struct{} // gets an element when a point is wanted

	patience time.Duration // savePatience, except in tests
	// Only looks use these.
	folderFiles, skippedLooks int

	mu      sync.Mutex // also for the chains' fields
	chains  map[string]*chain
	mergers map[string]*merger

	round      uint64
	now        time.Time // when the last round began, by the cluster's clock
	roundBegan time.Time // the same by this machine's clock
	listed     time.Time // when the groups were last listed before that, or zero
	saveBegan  time.Time // zero unless Save runs
	continuous bool      // Round was called
	renewal    time.Time // older states are replaced
	// pointRound is the last round that has stored or confirmed a point. Somebody waits for that of wantedRound.
	pointRound, wantedRound uint64

	last       *Point    // in the store, or nil
	lastFiles  inventory // that it names, if this writer has stored it
	inPlace    inventory // those, with the point and its list
	list       list
	worked     time.Time       // when it last stored or confirmed a point, by this machine's clock
	number     uint64          // the highest of a point
	judged     uint64          // up to this number, other writers' points were looked at
	ownPoints  map[uint64]bool // after that
	overtaken  bool            // another writer's point is the newest
	unanswered bool            // some group of the adopted point was never asked for its proof
	leaves     string          // why it must leave its folder, if so
	recent     []pointFile     // own points that are soon removed
	replaced   []string        // files that go once no point needs them

	reached, full, checked time.Time
	note                   Note
	losses                 int            // counts the times that files were found to be lost
	lossesAtPurge          map[string]int // by group, when a purge last found its files

	looking, proving, checking, tidying, removing, advising, expiring chore

	checkPause time.Duration // after a check that failed
	untidy     bool          // a state was added
	repacked   time.Time
}

// Close ends the work in the background.
func (w *Writer) Close() {
	w.cancel()
	w.work.Wait()
}

// Place returns the backup's folder.
func (w *Writer) Place() string { return w.store.Place() }

// Reached returns the time up to which all groups can be restored, or zero.
func (w *Writer) Reached() time.Time { return w.Health().Reached }

// Health is what a Writer knows of its backup.
type Health struct {
	// Reached is the time up to which all groups can be restored, and Full that of the oldest state that this
	// needs. Checked is when the last good check began. Each may be zero.
	Reached, Full, Checked time.Time
	// Wanted means that a backup is needed now, whatever the schedule says.
	Wanted bool
	// Saving means that a state is under way, and hasn't failed before.
	Saving bool
	// Note says why something has begun anew, if that was lately.
	Note string
	// Trouble doesn't stop the backup, but needs an operator.
	Trouble error
	// Point is the newest, or nil. Don't change it.
	Point *Point
	// Witness is FOLDER/NAME of a file that stays for long, or empty. Whoever shares the place sees it.
	Witness string
	// Steps grows with each round and each removed file, and so shows that the writer doesn't hang.
	Steps int64
}

// Health can be called by any goroutine.
func (w *Writer) Health() Health {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := Health{
		Reached: w.reached, Checked: w.checked, Point: w.last, Steps: int64(w.round) + w.removed.Load(),
		Wanted:  w.reached.IsZero() || w.full.Before(w.renewal) || w.pointRound < w.wantedRound,
		Saving:  w.anyChain(func(c *chain) bool { return c.saving && c.failure == nil }),
		Trouble: cmp.Or(w.checking.err, w.tidying.err, w.removing.err, w.expiring.err, w.advising.err),
	}
	if !w.reached.IsZero() {
		h.Full = w.full
	}
	if state := w.catalogBase(); state != "" {
		h.Witness = w.folder + "/" + state
	}
	if w.clock().Sub(w.note.Time) < noteAge || w.reached.IsZero() {
		h.Note = cmp.Or(w.leaves, w.note.Text)
	}
	return h
}

// Renew gives a new state to every group whose last one is from before a time of the cluster's clock.
func (w *Writer) Renew(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if since.After(w.renewal) {
		w.renewal = since
	}
}

// These need w.mu.

func (w *Writer) setTime(now time.Time) { w.now, w.roundBegan = now, time.Now() }
func (w *Writer) clock() time.Time      { return w.now.Add(time.Since(w.roundBegan)) }
func (w *Writer) noteAnew(why string) {
	w.note = Note{Time: w.clock().Truncate(time.Second), Text: why}
}

func (w *Writer) anyChain(is func(*chain) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.chains)), is)
}

// Save takes rounds until a point has everything that was acknowledged before the call. Then it
// removes what has expired.
func (w *Writer) Save(ctx context.Context) (*Point, error) {
	w.mu.Lock()
	w.saveBegan = w.clock().Truncate(time.Second)
	for _, c := range w.chains {
		c.failure = nil // each call tries again
	}
	w.round++ // nobody has watched the chains since the last call
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.saveBegan = time.Time{}
	}()
	for range saveTries { // a node that writes beside the command merges the files that both use
		if err := w.saveAll(ctx); err != nil {
			return nil, err
		}
		set, err := w.lookAtAll(ctx)
		if err != nil {
			return w.last, err
		}
		if !w.Reached().IsZero() {
			err = w.tidy(ctx, set)
			w.mu.Lock()
			w.tidying.err = err
			w.mu.Unlock()
			return w.last, err
		}
	}
	return nil, errors.New("the backup is not complete, because " + w.Health().Note + ": find out what removes files from its place")
}

func (w *Writer) saveAll(ctx context.Context) error {
	var wanted []api.LogEnd
	unfinished := func(c *chain) bool {
		return c.saving || c.broken || c.failure != nil || c.inPoint == nil || c.stateIndex > c.cut || c.stateTime.Before(w.renewal)
	}
	for worked := time.Now(); ; {
		done, err := w.take(ctx, func(x *cut, ends []api.LogEnd) bool {
			if wanted == nil {
				wanted = ends
			}
			return wanted != nil && x.covers(wanted) && !w.anyChain(unfinished)
		})
		switch {
		case done:
			return nil
		case err == nil:
			worked = time.Now()
		case errors.Is(err, ErrRecovered), errors.Is(err, ErrReopen):
			return err
		case time.Since(worked) > w.patience && !w.Health().Saving:
			_, _ = w.take(ctx, func(*cut, []api.LogEnd) bool { return true }) // the other groups get their point
			return err
		}
		if !sleep.For(ctx, min(roundPause, w.cfg.Interval)) {
			return context.Cause(ctx)
		}
	}
}

// Round saves what is new, and stores a point if that changes anything or the last one is old. After an
// error in one group, the others have still advanced. It also does the work of Watch.
func (w *Writer) Round(ctx context.Context) error {
	_, err := w.take(ctx, nil)
	w.mu.Lock()
	w.continuous = true
	if w.leaves == "" {
		w.beginMerges()
	}
	w.mu.Unlock()
	return cmp.Or(err, w.Watch())
}
