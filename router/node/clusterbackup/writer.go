package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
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
	// awayAfter is the gap between two rounds from which another node may have taken over meanwhile.
	awayAfter = 2 * time.Second
	// recentPoints is how many of the newest points stay, so that a reader finds the one that it has listed.
	recentPoints = 5
)

// ErrCompacted is the error of a Source that no longer has the entries.
var ErrCompacted = errors.New("the log was compacted")

// ErrRecovered ends a Writer, because the cluster's backup now belongs into another folder.
var ErrRecovered = errors.New("the cluster's catalog was recovered meanwhile")

// Source is a cluster.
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
}

// Writer extends a cluster's backup. One goroutine takes its rounds.
type Writer struct {
	cfg     Config
	folder  string
	cluster string // the digits of its id
	store   *backups.Store
	// Written counts the bytes of the files that it has written or is writing.
	Written atomic.Int64

	ctx    context.Context // of the work in the background
	cancel context.CancelFunc
	work   sync.WaitGroup
	states chan struct{} // one element for each state that is being saved

	patience time.Duration // savePatience, except in tests
	round    uint64
	last     *Point      // in the store, or nil
	number   uint64      // of that
	recent   []pointFile // that this writer has stored
	minute   time.Time   // of the last of them that stays
	tidied   time.Time
	worked   time.Time // when it last stored or confirmed a point, by this machine's clock

	mu      sync.Mutex // also for the chains' fields
	chains  map[string]*chain
	now     time.Time // when the last round began, by the cluster's clock
	reached time.Time
	untidy  bool  // a state was added
	tidying bool  // tidy runs
	trouble error // of tidy or of a merge, until the next tidy succeeds
}

// Open continues the cluster's backup in a place, or begins it. Close the Writer.
func Open(ctx context.Context, cfg Config) (*Writer, error) {
	ends, err := cfg.Source.Ends(ctx)
	if err != nil {
		return nil, err
	}
	m := folderForm.FindStringSubmatch(ends.Backup)
	if m == nil {
		return nil, fmt.Errorf("the cluster names its backup %q, which this program doesn't know: use the nodes' version", ends.Backup)
	}
	cfg.Whole = cmp.Or(cfg.Whole, defaultWhole)
	w := &Writer{cfg: cfg, patience: savePatience, folder: ends.Backup, cluster: m[1], store: cfg.Place.Within(ends.Backup), chains: map[string]*chain{}, states: make(chan struct{}, maxStates)}
	set := &Set{store: w.store}
	if err := set.listPoints(ctx); err != nil {
		return nil, err
	}
	if err := errors.Join(set.listFiles(ctx), w.store.Sweep(ctx, ends.Time)); err != nil {
		return nil, err
	}
	w.ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	if w.tidied = ends.Time; len(set.points) > 0 {
		if w.last, err = set.Point(ctx, time.Time{}); err == nil {
			w.adopt(ctx, set)
		} else if !errors.Is(err, errDamagedPoint) { // after that, all groups get new states
			w.cancel()
			return nil, err
		}
		w.number = set.points[len(set.points)-1].number
	}
	return w, nil
}

// adopt continues those chains of the last point whose files are all there.
func (w *Writer) adopt(ctx context.Context, set *Set) {
	whole := len(w.last.Missing) == 0
	for _, g := range w.last.Groups {
		files, err := set.find(ctx, log{g.Name, g.Shard}, g.Index)
		if err == nil {
			_, err = set.logsAfter(log{g.Name, g.Shard}, files[len(files)-1], g.Saved.Index)
		}
		if whole = whole && err == nil; err != nil {
			continue
		}
		c := w.newChain(g.Name, g.Shard, g.FirstShard)
		c.based, c.cut, c.scanned, c.saved, c.inPoint = true, g.Index, g.Index, g.Saved, &g
		for _, f := range set.files[log{g.Name, g.Shard}] {
			if !f.Log {
				c.stateIndex, c.stateTime = f.to, f.Time
			}
		}
	}
	if whole {
		w.reached = w.last.Reached()
	}
}

// Close ends the work in the background.
func (w *Writer) Close() {
	w.cancel()
	w.work.Wait()
}

// Place returns the backup's folder.
func (w *Writer) Place() string { return w.store.Place() }

// Reached returns the time up to which all groups can be restored, or zero.
func (w *Writer) Reached() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reached
}

// Reached returns the time up to which all its groups have everything.
func (p *Point) Reached() time.Time {
	reached := p.Time
	for _, g := range p.Groups {
		if g.Time.Before(reached) {
			reached = g.Time
		}
	}
	return reached
}

// Save takes rounds until a point has everything that was acknowledged before the call. Then it
// removes what has expired.
func (w *Writer) Save(ctx context.Context) (*Point, error) {
	var wanted []api.LogEnd
	for worked := time.Now(); ; {
		done, err := w.take(ctx, func(x *cut, ends []api.LogEnd) bool {
			if wanted == nil {
				wanted = ends
			}
			return wanted != nil && x.covers(wanted) && !w.anyChain(func(c *chain) bool { return c.saving })
		})
		switch {
		case done:
			return w.last, w.tidy(ctx)
		case err == nil:
			worked = time.Now()
		case errors.As(err, new(*stateError)), errors.Is(err, ErrRecovered):
			return nil, err
		case time.Since(worked) > w.patience:
			_, _ = w.take(ctx, func(*cut, []api.LogEnd) bool { return true }) // the other groups get their point
			return nil, err
		}
		if !sleep.For(ctx, roundPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// Round saves what is new, and stores a point if that changes anything. After an error in one
// group, the others have still advanced.
func (w *Writer) Round(ctx context.Context) error {
	_, err := w.take(ctx, nil)
	w.mu.Lock()
	defer w.mu.Unlock()
	if (w.untidy || w.now.Sub(w.tidied) > tidyEvery) && !w.tidying {
		w.untidy, w.tidying, w.tidied = false, true, w.now
		w.work.Go(func() {
			ctx, cancel := context.WithTimeout(w.ctx, tidyEvery)
			defer cancel()
			err := w.tidy(ctx)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.tidying, w.trouble = false, err
		})
	}
	return cmp.Or(err, w.trouble)
}

func (w *Writer) anyChain(is func(*chain) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.chains)), is)
}

// take takes a round. If enough is set, it stores a point only when that approves. It gets the
// round's ends, or nil if some are unknown.
func (w *Writer) take(ctx context.Context, enough func(*cut, []api.LogEnd) bool) (stored bool, err error) {
	w.mu.Lock()
	var blind []*chain // their floor must be read after their last unseen entry
	for _, c := range w.chains {
		if len(c.tail) > 0 && c.tail[0].blind && c.tail[0].floor == nil {
			blind = append(blind, c)
		}
	}
	w.mu.Unlock()
	ends, err := w.cfg.Source.Ends(ctx)
	if err != nil {
		return false, err
	}
	if ends.Backup != w.folder {
		return false, ErrRecovered
	}
	w.round++
	complete := ends.Groups
	if slices.ContainsFunc(complete, func(e api.LogEnd) bool { return e.Error != "" }) {
		complete = nil
	}
	chains := w.follow(&ends, blind, complete)
	errs := make([]error, len(chains))
	var saving errgroup.Group
	saving.SetLimit(maxLogs)
	for i, c := range chains {
		saving.Go(func() error {
			if err := w.extend(ctx, c, &ends.Groups[i]); err != nil {
				errs[i] = fmt.Errorf("%s: %w", c.describe(), err)
			}
			return nil
		})
	}
	_ = saving.Wait()

	w.mu.Lock()
	x := newCut(w.chains, w.round, ends.Time)
	p, reached := w.advance(x, ends.Time)
	approved := (enough == nil || enough(x, complete)) && !w.dropsAGroup()
	w.mu.Unlock()
	if _, has := p.Group(catalog.SystemGroup); !has || !approved {
		return false, cmp.Or(errs...)
	}
	overtaken, err := w.overtaken(ctx)
	if err != nil {
		return false, err
	}
	if enough != nil || overtaken || w.last == nil || !p.same(w.last) {
		if err := w.storePoint(ctx, p, enough == nil); err != nil {
			return false, err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reached, w.worked = reached, time.Now()
	for _, c := range w.chains {
		c.stored = c.cut
	}
	return true, cmp.Or(errs...)
}

// overtaken reports whether another writer has stored a later point while this one was away, and then
// continues its numbers. Its clock may have been ahead.
func (w *Writer) overtaken(ctx context.Context) (bool, error) {
	if time.Since(w.worked) < awayAfter {
		return false, nil
	}
	set := &Set{store: w.store}
	if err := set.listPoints(ctx); err != nil || len(set.points) == 0 || set.points[len(set.points)-1].number <= w.number {
		return false, err
	}
	w.number = set.points[len(set.points)-1].number
	return true, nil
}

// dropsAGroup reports whether a group of the last point has lost its files. A point without it would pass for whole.
func (w *Writer) dropsAGroup() bool {
	return w.last != nil && slices.ContainsFunc(w.last.Groups, func(g Group) bool {
		c := w.chains[g.Name]
		return c != nil && c.firstShard == g.FirstShard && c.inPoint == nil
	})
}

// follow makes the chains those of the cluster's present logs, and returns them in the order of the ends.
func (w *Writer) follow(ends *api.LogEnds, blind []*chain, floor []api.LogEnd) (chains []*chain) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = ends.Time
	for _, c := range blind {
		if len(c.tail) > 0 && c.tail[0].blind {
			c.tail[0].floor = floor
		}
	}
	for _, e := range ends.Groups {
		c := w.chains[e.Group]
		if c == nil || c.shard != e.Shard || c.broken {
			c = w.newChain(e.Group, e.Shard, e.FirstShard)
		}
		c.round, chains = w.round, append(chains, c)
	}
	maps.DeleteFunc(w.chains, func(_ string, c *chain) bool {
		if c.round != w.round { // its group was deleted
			c.cancel()
		}
		return c.round != w.round
	})
	return chains
}

// advance moves all chains to a cut. It returns the point, and the time up to which nothing is missing.
func (w *Writer) advance(x *cut, began time.Time) (p *Point, reached time.Time) {
	p, reached = &Point{Version: pointVersion, Backup: w.folder, Time: began}, began
	for _, name := range slices.Sorted(maps.Keys(w.chains)) {
		c := w.chains[name]
		if at := x.reach(c); at > 0 && !c.broken {
			c.inPoint = c.share(at, x.takes[c], x.waitsFor[c], began)
		}
		if c.inPoint == nil {
			if p.Missing = append(p.Missing, name); c.created.Before(reached) {
				reached = c.created
			}
			continue
		}
		if p.Groups = append(p.Groups, *c.inPoint); c.inPoint.Time.Before(reached) {
			reached = c.inPoint.Time
		}
	}
	for _, c := range w.chains {
		c.moveTo(x.reach(c), x.takes[c])
		x.takes[c] = 0
	}
	return p, reached
}

// same reports whether two points restore the same data.
func (p *Point) same(q *Point) bool {
	return slices.Equal(p.Missing, q.Missing) && slices.EqualFunc(p.Groups, q.Groups, func(a, b Group) bool {
		return a.Name == b.Name && a.Shard == b.Shard && a.Index == b.Index
	})
}

// storePoint stores a point. With thin, only the first one of each minute outlasts the next few.
func (w *Writer) storePoint(ctx context.Context, p *Point, thin bool) error {
	f, text := pointFile{max(w.number+1, uint64(p.Time.UnixMilli())), p.Time}, p.Encode()
	if len(text) > maxPointBytes {
		return fmt.Errorf("the cluster has %d groups, and that is too many for one backup", len(p.Groups))
	}
	if err := w.store.Put(ctx, f.name(), text, false); err != nil {
		return err
	}
	w.last, w.number = p, f.number
	if minute := p.Time.Truncate(time.Minute); !thin || !minute.Equal(w.minute) {
		w.minute = minute
		return nil
	}
	if w.recent = append(w.recent, f); len(w.recent) > recentPoints {
		old := w.recent[0]
		w.recent = w.recent[1:]
		w.background(func(ctx context.Context) error { return w.store.Remove(ctx, old.name()) })
	}
	return nil
}

// background does work that no point waits for. tidy makes up for it if it fails.
func (w *Writer) background(work func(context.Context) error) {
	w.work.Go(func() {
		ctx, cancel := context.WithTimeout(w.ctx, logWait)
		defer cancel()
		if err := work(ctx); err != nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.trouble, w.tidied = err, w.now.Add(time.Minute-tidyEvery)
		}
	})
}
