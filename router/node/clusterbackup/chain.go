package clusterbackup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
)

const (
	// logWait limits the time for saving a log, which may have 256 MiB after an outage. stateWait is
	// enough for a terabyte.
	logWait   = 10 * time.Minute
	stateWait = 24 * time.Hour
	// statePause follows a state that failed. It doubles up to maxStatePause.
	statePause    = 2 * time.Second
	maxStatePause = 5 * time.Minute
	// A chain merges its logs when it has mergeFiles small ones, or its share of mergeBytes, which stay in
	// memory. Each share is between minMergeBytes and maxMergeBytes. A larger log goes through the disk.
	mergeFiles    = 60
	mergeBytes    = 32 << 20
	minMergeBytes = 256 << 10
	maxMergeBytes = 8 << 20
)

// chain is a state of a group and its log from there, without a gap. Writer.mu guards it.
type chain struct {
	group             string
	shard, firstShard uint64
	created           time.Time
	round             uint64 // the last one that listed its group
	ctx               context.Context
	cancel            context.CancelFunc

	saved   Position  // how far the files reach; zero until the first state has begun
	current time.Time // the beginning of the last round in which that was the end of the log
	based   bool      // the first state is stored
	broken  bool      // the files have a gap or can't be executed, so another chain must take over
	small   []smallLog

	// The next point may reach cut, and the last stored one reaches stored. tail has the entries from
	// cut to scanned, which is less than saved only while an adopted chain reads them again.
	cut, stored, scanned uint64
	tail                 []step
	runs                 map[string]uint64
	// inPoint is its share of the last point. At first it is that of the group's former chain, or nil.
	inPoint *Group

	stateIndex uint64 // of the last state
	stateTime  time.Time
	saving     bool // a state is under way
	failure    *stateError
}

// smallLog is a stored log that may still be merged.
type smallLog struct {
	name     string
	from, to uint64
	content  []byte
}

// stateError says why the last state wasn't saved.
type stateError struct {
	error
	pause time.Duration
	retry time.Time
}

func (e *stateError) Unwrap() error { return e.error }

// newChain replaces a group's chain. w.mu is held.
func (w *Writer) newChain(group string, shard, firstShard uint64) *chain {
	c := &chain{group: group, shard: shard, firstShard: firstShard, created: w.now, runs: map[string]uint64{}}
	c.ctx, c.cancel = context.WithCancel(w.ctx)
	if old := w.chains[group]; old != nil {
		if old.cancel(); old.firstShard == firstShard {
			c.created, c.inPoint, c.failure = old.created, old.inPoint, old.failure
		}
	}
	w.chains[group] = c
	return c
}

func (c *chain) describe() string { return Describe(c.group) }

// Describe returns the words for a group of a point.
func Describe(group string) string {
	if group == catalog.SystemGroup {
		return "the catalog"
	}
	return "group " + group
}

// share returns the chain's share of a point that takes some steps of its tail.
func (c *chain) share(index uint64, takes int, waitsFor string, began time.Time) *Group {
	g := &Group{Name: c.group, Shard: c.shard, FirstShard: c.firstShard, Index: index, Time: c.current, Saved: c.saved, WaitsFor: waitsFor}
	for i, s := range c.tail[takes:] {
		if g.LeftOut += s.items; i == 0 && (s.blind || s.millis == 0) {
			g.Time = time.Time{}
		} else if at := time.UnixMilli(s.millis).UTC(); i == 0 && at.Before(g.Time) {
			g.Time = at
		}
	}
	if c.inPoint != nil && c.inPoint.Time.After(g.Time) {
		g.Time = c.inPoint.Time
	} else if g.Time.IsZero() {
		g.Time = c.created
	}
	if g.Time.After(began) { // a clock was ahead, and that time must not count as saved from now on
		c.current, g.Time = began, began
	}
	return g
}

// moveTo forgets the steps that a point has taken.
func (c *chain) moveTo(index uint64, takes int) {
	if takes > 0 {
		c.tail = slices.Delete(c.tail, 0, takes)
		maps.DeleteFunc(c.runs, func(_ string, at uint64) bool { return at <= index })
	}
	if c.cut = index; len(c.tail) > maxTail {
		c.tail, c.runs = []step{{index: c.scanned, blind: true}}, map[string]uint64{}
	}
}

// extend saves a group's log up to its end, and begins a state if one is due.
func (w *Writer) extend(ctx context.Context, c *chain, end *api.LogEnd) error {
	if end.Error != "" {
		return errors.New(end.Error)
	}
	w.mu.Lock()
	stale := c.saved.Index > c.stateIndex && w.now.Sub(c.stateTime) >= w.cfg.Whole || end.Diverged.After(c.stateTime)
	if (!c.based || stale) && !c.saving && (c.failure == nil || time.Now().After(c.failure.retry)) {
		c.saving = true
		w.work.Go(func() { w.saveState(c) })
	}
	saved, scanned, failure, budget := c.saved, c.scanned, c.failure, min(max(mergeBytes/len(w.chains), minMergeBytes), maxMergeBytes)
	w.mu.Unlock()

	to := saved
	if end.Revision > saved.Revision && saved.Index > 0 {
		to = Position{end.Index, end.Revision, end.TimeMillis}
	}
	var err error
	seen := &scan{runs: map[string]uint64{}}
	if scanned < to.Index {
		err = w.saveLog(ctx, c, end, scanned, saved, to, seen, budget)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case errors.Is(err, ErrCompacted), seen.skips:
		c.broken = true
	case err != nil:
		return err
	case saved.Index > 0:
		c.saved, c.scanned, c.current, c.tail = to, to.Index, w.now, append(c.tail, seen.steps...)
		maps.Copy(c.runs, seen.runs)
	}
	if failure != nil {
		return failure
	}
	return nil
}

// saveLog looks at the entries after an index, and stores those from one position to another, if any.
func (w *Writer) saveLog(ctx context.Context, c *chain, end *api.LogEnd, after uint64, from, to Position, seen *scan, budget int) error {
	ctx, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()
	in, err := w.cfg.Source.Open(ctx, c.group, api.LogRange{Shard: c.shard, After: after, To: to.Index})
	if err != nil {
		return err
	}
	defer in.Close()
	write := func(out io.Writer) error { return w.copyLog(out, in, end, from, to, seen) }
	if from == to {
		return write(io.Discard)
	}
	content, done := Produce(write)
	defer done()
	name := backups.LogName(w.owner(c), c.group, w.now, from.Index, to.Index)
	head, err := io.ReadAll(io.LimitReader(content, maxMergeBytes))
	switch {
	case err != nil:
	case len(head) == maxMergeBytes:
		c.small, err = nil, w.stream(ctx, name, io.MultiReader(bytes.NewReader(head), content))
	default:
		if err = w.store.Put(ctx, name, head, true); err == nil {
			w.Written.Add(int64(len(head)))
			c.small = append(c.small, smallLog{name, from.Index, to.Index, head})
			return w.merge(c, budget)
		}
	}
	return err
}

// copyLog turns entries into a recording that ends with the log's digest.
func (w *Writer) copyLog(to io.Writer, in io.Reader, end *api.LogEnd, from, until Position, seen *scan) error {
	rd, err := recording.NewReader(in)
	if err != nil {
		return err
	}
	out, err := recording.NewWriter(to, recording.Begin{
		Group: end.Group, Node: w.cfg.Node, Program: w.cfg.Program, TakenMillis: w.now.UnixMilli(), GoesOn: true,
		From: recording.Position{Index: from.Index, Revision: from.Revision, TimeMillis: from.TimeMillis},
	})
	for err == nil {
		var rec recording.Record
		if rec, err = rd.Next(); err == nil && rec.Kind == recording.KindEntry {
			if seen.add(end.Group, rec.Index, w.round, rec.Cmd); rec.Index > from.Index {
				err = out.Entry(rec.Index, rec.Cmd)
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	d := recording.Digest{Index: until.Index, Revision: until.Revision, TimeMillis: until.TimeMillis}
	copy(d.Running[:], end.Digest)
	return errors.Join(out.Digest(d), out.Close(w.now.UnixMilli()))
}

// merge replaces a chain's small logs by one, once there are enough. Only its round uses them.
func (w *Writer) merge(c *chain, budget int) error {
	parts, size := c.small, 0
	var readers []io.Reader
	for _, p := range parts {
		readers, size = append(readers, bytes.NewReader(p.content)), size+len(p.content)
	}
	if len(parts) < mergeFiles && size < budget {
		return nil
	}
	if c.small = nil; len(parts) == 1 {
		return nil
	}
	var joined bytes.Buffer
	if err := recording.Join(&joined, readers...); err != nil {
		return err
	}
	merged := smallLog{from: parts[0].from, to: parts[len(parts)-1].to, content: joined.Bytes()}
	if merged.name = backups.LogName(w.owner(c), c.group, w.now, merged.from, merged.to); len(merged.content) < budget/4 {
		c.small = []smallLog{merged}
	}
	w.background(func(ctx context.Context) error {
		err := w.store.Put(ctx, merged.name, merged.content, true)
		for i := 0; err == nil && i < len(parts); i++ {
			err = w.store.Remove(ctx, parts[i].name)
		}
		return err
	})
	return nil
}

// saveState stores the group's present state. The log is saved from its index on while that takes its time.
func (w *Writer) saveState(c *chain) {
	var b recording.Begin
	err := func() error {
		select {
		case w.states <- struct{}{}:
			defer func() { <-w.states }()
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
		ctx, cancel := context.WithTimeout(c.ctx, stateWait)
		defer cancel()
		in, err := w.cfg.Source.Open(ctx, c.group, api.LogRange{Shard: c.shard})
		if err != nil {
			return err
		}
		defer in.Close()
		var content io.Reader
		if b, content, err = recording.Peek(in); err != nil {
			return err
		}
		w.mu.Lock()
		if !c.based {
			c.saved, c.scanned = Position{b.From.Index, b.From.Revision, b.From.TimeMillis}, b.From.Index
			c.tail = []step{{index: b.From.Index, blind: true}}
		}
		w.mu.Unlock()
		return w.stream(ctx, backups.FileName(w.owner(c), c.group, time.UnixMilli(b.TakenMillis), b.From.Index, b.From.Index), content)
	}()
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.saving = false; err == nil {
		c.based, c.stateIndex, c.stateTime, c.failure, w.untidy = true, b.From.Index, time.UnixMilli(b.TakenMillis), nil, true
		return
	}
	pause := statePause
	if c.failure != nil {
		pause = min(2*c.failure.pause, maxStatePause)
	}
	c.failure = &stateError{fmt.Errorf("save its state: %w", err), pause, time.Now().Add(pause)}
	c.broken = c.broken || !c.based
}

// stream stores a recording of any size, and checks it on the way.
func (w *Writer) stream(ctx context.Context, name string, content io.Reader) error {
	return w.store.Stream(ctx, backups.Writing{
		Name: name,
		Write: func(out io.Writer) error {
			_, err := io.Copy(out, &countingReader{content, &w.Written})
			return err
		},
		Check: func(in io.Reader) error {
			_, err := recording.Summarize(in)
			return err
		},
	})
}

func (w *Writer) owner(c *chain) backups.Owner {
	return backups.Owner{Cluster: w.cluster, Shard: c.shard}
}

// Produce returns what write writes, or its error. Call done when you have read enough: it waits for write,
// and returns an error that write had by itself.
func Produce(write func(io.Writer) error) (content io.Reader, done func() error) {
	out, in := io.Pipe()
	ended := make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		err = write(in)
		in.CloseWithError(err)
	}()
	return out, func() error {
		out.Close()
		if <-ended; errors.Is(err, io.ErrClosedPipe) {
			return nil
		}
		return err
	}
}
