package engine

import (
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// backfillRows, backfillBytes and backfillCost limit one backfill of a schema change:
	// rows, bytes of rows read and index entries written, and cost units of the language.
	// Each limit stands for about 4 ms, because other transactions wait and failovers
	// take longer meanwhile.
	backfillRows  = 2000
	backfillBytes = 1 << 20
	backfillCost  = 400_000
	// rowLookCost, entryPutCost and entryGetCost are the cost of a row, of an index entry
	// and of a look-up in a unique index during a backfill; a unit is about 10 ns.
	// entryReadCost replaces entryGetCost once the table has more than filteredRows rows:
	// the filter that avoids most look-ups, some 30 MiB, is then no longer used.
	rowLookCost   = 100
	entryPutCost  = 150
	entryGetCost  = 100
	entryReadCost = 3000
	filteredRows  = 20_000_000
)

// applyBackfill converts, checks and indexes more rows that are older than the change. It is
// applied on its own, after all earlier entries have been committed, or if ReadyToBackfill.
func (m *Machine) applyBackfill() error {
	m.lastBackfill = m.index
	e, err := m.reader.Backfill()
	if err != nil {
		return err
	}
	c := m.change
	if c == nil || c.id != e.Change || c.step != e.Step || c.phase != PhaseBuilding {
		m.answerStep(e.Origin, false)
		return nil
	}
	left := budget{rows: backfillRows, bytes: backfillBytes, cost: backfillCost}
	if e.Rows > 0 && e.Rows < backfillRows {
		left.rows = int(e.Rows)
	}
	before := m.rows.Mark()
	stored := m.store.Store // it needn't wait for the previous backfill, which has only rows before the cursor
	for c.look < len(c.what.Look) && left.some() {
		if err := (builder{c, &m.executor}).backfillTable(stored, &left); err != nil {
			return err
		}
	}
	if m.quota.limit > 0 {
		if err := m.countBackfill(before, left.converted); err != nil {
			return err
		}
	}
	switch {
	case c.broken > 0:
		c.phase = PhaseFailed
	case c.look == len(c.what.Look):
		c.phase = PhaseBuilt
	}
	if left.waits { // the next step reads a row again that this one may have converted
		m.lastBackfill = noOverlap
	}
	c.step++
	c.dirty = true
	m.answerStep(e.Origin, !left.waits)
	return nil
}

// noOverlap as lastBackfill lets no entry overlap the present commit.
const noOverlap = 0

// awaitBackfill ends the overlap, and waits for the commit of a backfill.
// That may have converted rows, which the feed reads without waiting.
func (m *Machine) awaitBackfill() {
	if m.index == m.lastBackfill {
		m.store.wait()
	}
	m.lastBackfill = noOverlap // a rehearsal executes transactions without a new index
}

// budget is the rest of a backfill's limits.
type budget struct {
	rows, bytes, cost int
	waits             bool  // for the removal of an expired row
	converted         int64 // bytes by which rows have grown
}

func (b *budget) some() bool { return !b.waits && b.rows > 0 && b.bytes > 0 && b.cost > 0 }

// backfillTable continues in the present table and moves to the next one at its end.
func (b builder) backfillTable(stored keyspace.Reader, left *budget) error {
	w := b.watches[b.what.Look[b.look].Table.ID]
	start := keyspace.Prefix(keyspace.Rows, w.look.Table.ID)
	from := start
	if len(b.cursor) > 0 {
		from = append(slices.Concat(start, b.cursor), 0)
	}
	it := stored.NewIter(from, keyspace.PrefixEnd(start))
	ok := it.First()
	for ; ok && left.some(); ok = it.Next() {
		before := b.exec.written
		w.meter, w.entries, w.cost = lang.Meter{Limit: program.CostLimit}, 0, 0
		w.memory.Reset()
		next, err := w.carriedIn(&w.memory, it.Value())
		if err != nil {
			return keyspace.Close(it, err)
		}
		if next.stored != nil {
			b.exec.rows.Rewrite(it.Key(), next.stored)
			b.exec.written += len(it.Key()) + len(next.stored)
			left.cost -= rowPutCost
			left.converted += int64(len(next.stored) - len(it.Value()))
		}
		v, err := b.checkAndIndex(w, next)
		if err != nil {
			return keyspace.Close(it, err)
		}
		if v != nil {
			if left.waits, err = w.awaitsSweep(it.Value(), instant(b.exec.machine.nowMillis)); left.waits || err != nil {
				return keyspace.Close(it, err)
			}
			b.addViolation(*v)
		}
		b.rows++
		b.cursor = append(b.cursor[:0], it.Key()[keyspace.PrefixBytes:]...)
		left.rows--
		left.bytes -= len(it.Value()) + b.exec.written - before
		left.cost -= rowLookCost + int(w.meter.Used+w.entries+w.cost)
	}
	if !ok && it.Err() == nil {
		b.look++
		b.cursor = b.cursor[:0]
	}
	return keyspace.Close(it, it.Err())
}
