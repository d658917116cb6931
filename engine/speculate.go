package engine

import (
	"sync"
	"sync/atomic"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
)

// speculationItems is the number of items from which on it pays to wake other cores,
// about 40 µs of work. speculationPause limits how many entries are executed without
// speculation after it was mostly useless.
const (
	speculationItems = 16
	speculationPause = 63
)

// Cores configures the execution of one entry on several cores.
type Cores struct {
	Many int // cores for one entry; 0 means 1
	// For tests. From is the number of items from which on an entry is executed
	// speculatively; 0 means speculationItems. Always disables the pause after entries
	// whose guesses were mostly useless.
	From   int
	Always bool
}

// speculation executes the items of an entry on several cores before their turn, each by
// itself against the state before the entry, which does not change meanwhile. In its
// turn, an item's guess is adopted if no earlier item has written anything that it read.
// Execution is a function of the item's reads, its revision and the entry, so the guess
// is then exactly the result of executing the item now. Otherwise the item is executed
// again. So neither the number of cores nor their timing affects any result.
type speculation struct {
	Cores
	base    *overlay.Overlay
	workers []*executor // one for each core; the first runs on the goroutine that calls Apply
	guesses []guess     // parallel to the items of the entry; empty if nothing was speculated

	next  atomic.Int64 // the next item to take
	cost  atomic.Uint64
	bytes atomic.Int64

	// If most guesses turn out to be useless, because items write what others read, some
	// of the following entries are executed without speculation. The pause grows as long
	// as that stays so.
	tried, taken uint64    // items, in total
	last         [2]uint64 // both, before the present entry
	pause, left  int       // entries: length of the present pause, and how many of it are left
}

// guess is the result of an item that was executed speculatively.
type guess struct {
	revision  uint64 // the revision that the item is expected to get; 0: it is not expected to be executed
	done      bool   // the fields below are complete; rows are in the footprint
	outcome   outcome.Outcome
	cost      uint64
	written   int
	messages  int
	emitted   []byte
	footprint overlay.Footprint
	execution Execution // if the entry is observed
}

// init creates an executor for each core.
func (a *speculation) init(c Cores, m *Machine) {
	a.Cores, a.base = c, &m.rows
	if a.From == 0 {
		a.From = speculationItems
	}
	if c.Many < 2 {
		return
	}
	for range c.Many {
		e := &executor{}
		e.rows.InitFork(&m.rows, m.store, m.store.Store)
		e.init(&m.tasks, &m.access, &m.drops, nil)
		a.workers = append(a.workers, e)
	}
}

// speculate reads the entry's rows and executes its items before their turn, as far as
// that is worthwhile.
func (m *Machine) speculate(b *entry.Batch, wanted bool) error {
	m.rows.Release()
	m.prefetch(b)
	a := &m.speculation
	if len(a.workers) == 0 || len(m.items) < a.From || b.SchemaVersion != m.schema || m.compiled == nil || m.trace != nil || m.fault != nil {
		return nil
	}
	if !m.parts.Idle() {
		return nil // guesses are not checked against marks
	}
	if a.left > 0 && !a.Always {
		a.left--
		return nil
	}
	if err := m.assignRevisions(); err != nil {
		return err
	}
	m.rows.Hold()
	a.next.Store(0)
	a.cost.Store(0)
	a.bytes.Store(0)
	var others sync.WaitGroup
	for _, e := range a.workers[1:] {
		others.Go(func() { m.speculateItems(e, b, wanted) })
	}
	m.speculateItems(a.workers[0], b, wanted)
	others.Wait()
	return nil
}

// assignRevisions predicts which items will be executed, and their revisions.
func (m *Machine) assignRevisions() error {
	revision := m.revision
	for i := range m.items {
		known, _, err := m.known(&m.items[i])
		if err != nil {
			return err
		}
		var g guess
		if !known {
			revision++
			g.revision = revision
		}
		m.speculation.guesses = append(m.speculation.guesses, g)
	}
	return nil
}

// speculateItems takes and executes items until none is left or the entry's budget is
// spent: later items are deferred or executed in their turn. If an item panics, the guess
// does not count, and the item panics again in its turn, where Apply reports it.
func (m *Machine) speculateItems(e *executor, b *entry.Batch, wanted bool) {
	defer func() { _ = recover() }()
	a := &m.speculation
	for a.cost.Load() <= entryCost && a.bytes.Load() <= entryBytes {
		i := int(a.next.Add(1)) - 1
		if i >= len(a.guesses) {
			return
		}
		if g := &a.guesses[i]; g.revision > 0 {
			e.guess(g, m.compiled, b, &m.items[i], m.nowMillis, wanted)
			a.cost.Add(g.cost + costOfSource(m.items[i].Source))
			a.bytes.Add(int64(g.written + len(g.outcome.Result) + g.footprint.Bytes()))
		}
	}
}

// guess executes an item, keeps the result in g, and undoes the item's changes.
func (e *executor) guess(g *guess, c *program.Compiled, b *entry.Batch, it *entry.Item, nowMillis int64, wanted bool) {
	prog, params, ok := e.bind(c, it)
	if !ok || prog.IsDirect() && e.callers.format < FormatTenants {
		return
	}
	if prog.Scans || prog.ImportsInto() != nil || prog.Operation != nil || prog.UsesTopics() || prog.UsesTimers {
		return
	}
	e.rows.BeginForked()
	e.revision, e.written = g.revision, 0
	o, err := e.attempt(b, it, prog, params, nowMillis, wanted)
	g.footprint = e.rows.TakeFootprint()
	g.cost, g.written = e.meter.Used, e.written
	if err != nil || e.stale {
		return // that recurs in the item's turn, and is reported there
	}
	if !wanted {
		o.Result = e.arena.Keep(o.Result)
	}
	g.outcome, g.messages, g.emitted = o, e.emitted.Len(), e.arena.Keep(e.emitted.Encoded())
	if len(e.executions) > 0 {
		g.execution = e.executions[0]
	}
	g.done = true
}

// adopt applies a guess to the machine's executor if executing the item now would give the same result.
func (a *speculation) adopt(e *executor, g *guess) (o outcome.Outcome, done bool) {
	if g == nil || g.revision == 0 || e.parts.tracked {
		return o, false
	}
	a.tried++
	if same := e.rows.ReadsAreCurrent(&g.footprint); !same || !g.done || g.revision != e.revision+1 {
		return o, false
	}
	a.taken++
	e.revision++
	e.rows.Begin()
	e.rows.Reapply(&g.footprint)
	e.emitted.Reset()
	e.emitted.AddEncoded(g.messages, g.emitted)
	e.meter.Used = g.cost
	e.written += g.written
	if e.executions = e.executions[:0]; g.execution.Program != nil {
		e.executions = append(e.executions, g.execution)
	}
	return g.outcome, true
}

// of returns the guess for an item, nil if there is none.
func (a *speculation) of(item int) *guess {
	if item >= len(a.guesses) {
		return nil
	}
	return &a.guesses[item]
}

// end discards the guesses and decides whether the next entries are worth speculating on.
func (a *speculation) end() {
	a.base.EndHold()
	if len(a.guesses) == 0 {
		return
	}
	clear(a.guesses)
	a.guesses = a.guesses[:0]
	for _, e := range a.workers {
		e.rows.ReleaseFork()
	}
	if tried, taken := a.tried-a.last[0], a.taken-a.last[1]; 2*taken < tried {
		a.pause = min(2*a.pause+1, speculationPause)
	} else {
		a.pause = 0
	}
	a.left, a.last = a.pause, [2]uint64{a.tried, a.taken}
}

// Speculated returns how many items were executed speculatively, and how many of these
// guesses were adopted.
func (m *Machine) Speculated() (tried, taken uint64) { return m.speculation.tried, m.speculation.taken }

// reset is called at a commit, when nothing refers to the guesses' memory any more.
func (a *speculation) reset() {
	for _, e := range a.workers {
		e.arena.Reset()
	}
}
