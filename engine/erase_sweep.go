package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"lockstep/engine/internal/erase"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// A sweep removes the traces of deleted data that time doesn't end. Its stages and their limits are part of the
// meaning of the log. A step reads only what the overlay or the machine's memory decides, never whether something
// is committed yet. Not all of its writes can be undone, so it never aborts.

// erasedText replaces a message that may quote data.
const erasedText = "the details were erased"

// sweeper takes one step of a sweep.
type sweeper struct {
	*erase.Sweep
	m       *Machine
	records overlayRecords
	left    budget
}

// replacement is the new value of a key. nil deletes it.
type replacement struct{ key, value []byte }

// now returns the present moment.
func (m *Machine) now() erase.Point {
	return erase.Point{Revision: m.revision, Changes: m.begun, NowMillis: m.nowMillis, ClockMillis: m.retention.Clock()}
}

// newSweep begins a sweep. It passes over the tables whose dead columns are all in stripped, and returns those of all tables.
func (m *Machine) newSweep(through erase.Point, stripped []erase.DeadColumns) (*erase.Sweep, []erase.DeadColumns, error) {
	s := &erase.Sweep{Through: through, Began: m.revision}
	dead, err := m.deadColumns()
	for _, d := range dead {
		if !slices.Contains(stripped, d) {
			s.Tables = append(s.Tables, d.Table)
		}
	}
	return s, dead, err
}

// sweepStep continues a sweep within the limits of a backfill. The present item must not have written rows.
// The stages are those of a format.
func (m *Machine) sweepStep(progress *erase.Sweep, format uint32) (done bool, cost uint64, err error) {
	s := &sweeper{progress, m, overlayRecords{&m.executor}, budget{rows: backfillRows, bytes: backfillBytes, cost: backfillCost}}
	stages := []func() (done bool, err error){s.stripRows, s.clearRuns, s.clearStatements, s.clearRunMarks, s.clearConsumers, s.clearRest}
	if format >= FormatSafety {
		stages = append(stages, s.clearCalls)
	}
	for s.Stage < len(stages) && s.left.some() {
		ended, err := stages[s.Stage]()
		if err != nil {
			return false, 0, err
		}
		if !ended {
			break
		}
		s.Stage, s.Cursor = s.Stage+1, nil
	}
	return s.Stage >= len(stages), uint64(backfillCost - s.left.cost), nil
}

// sweepAll sweeps the whole state outside of the log, and commits after each step. It spares what kept drops, earlier
// revisions, a running change and unfinished runs need. There must be no prepared parts. It needs no format.
func (m *Machine) sweepAll() error {
	if m.compiled == nil {
		return nil
	}
	progress, _, err := m.newSweep(m.now(), nil)
	if err != nil {
		return err
	}
	err = m.inPieces(func() (bool, error) {
		done, _, err := m.sweepStep(progress, NewestFormat)
		return done, err
	})
	if err != nil {
		return err
	}
	earliest := m.revision
	if m.history.on {
		earliest = m.history.earliest
	}
	return m.inPieces(func() (bool, error) { return m.forgetSomeSpared(earliest) })
}

// inPieces repeats a step until it is done, and commits each.
func (m *Machine) inPieces(step func() (done bool, err error)) error {
	for {
		m.rows.Begin()
		done, err := step()
		if err != nil {
			return err
		}
		m.dirty = true
		if _, err := m.Commit(); err != nil {
			return err
		}
		m.dirty = true // the caller's further changes need a commit too
		if done {
			return nil
		}
	}
}

// from returns the key at which the stage continues.
func (s *sweeper) from(prefix []byte) []byte {
	if len(s.Cursor) == 0 {
		return prefix
	}
	return append(slices.Clone(s.Cursor), 0)
}

// pass pays for a key and moves the cursor past it, unless the budget is spent.
func (s *sweeper) pass(key, stored []byte) bool {
	if !s.left.some() {
		return false
	}
	s.Cursor = append(s.Cursor[:0], key...)
	s.left.rows--
	s.left.bytes -= len(key) + len(stored)
	s.left.cost -= rowLookCost
	return true
}

// clearRecords replaces the next records with a prefix by what clean returns. nil deletes a record.
func (s *sweeper) clearRecords(prefix []byte, clean func(key, raw []byte) ([]byte, error)) (done bool, err error) {
	var changed []replacement
	done = true
	err = s.m.rows.ScanEntries(s.from(prefix), keyspace.PrefixEnd(prefix), false, func(key, raw []byte) (bool, error) {
		if !s.pass(key, raw) {
			done = false
			return false, nil
		}
		cleaned, err := clean(key[len(prefix):], raw)
		if !bytes.Equal(cleaned, raw) {
			changed = append(changed, replacement{slices.Clone(key), cleaned})
		}
		return true, err
	})
	if err != nil {
		return false, err
	}
	for _, r := range changed {
		s.records.Set(r.key, r.value)
		s.left.cost -= entryPutCost
	}
	return done, nil
}

// tableMayReturn reports whether a table exists or can be restored.
func (m *Machine) tableMayReturn(id uint32) bool {
	return m.compiled.TableByID(id) != nil || m.drops.keeps(id, 0)
}

// clearRuns removes the cursors and params of finished runs. The records stay, so that no run happens twice.
func (s *sweeper) clearRuns() (bool, error) {
	return s.clearRecords(keyspace.RunsPrefix(), func(key, raw []byte) ([]byte, error) {
		if !s.m.tableMayReturn(binary.BigEndian.Uint32(key)) {
			return nil, nil
		}
		p, err := decodeRun(raw)
		if err != nil || !p.done || !p.hasValues() {
			return raw, err
		}
		p.forgetValues()
		return p.appendBinary(nil), nil
	})
}

// clearStatements is clearRuns for statements in batches. Their records have only a digest of the params.
func (s *sweeper) clearStatements() (bool, error) {
	return s.clearRecords(keyspace.SQLRunsPrefix(), func(key, raw []byte) ([]byte, error) {
		if !s.m.tableMayReturn(binary.BigEndian.Uint32(key)) {
			return nil, nil
		}
		r, err := decodeSQLRun(raw)
		if err != nil || r.unfinished() || !r.hasCursor() {
			return raw, err
		}
		r.Next, r.End = "", ""
		c := record.Codec{Form: record.Signed}
		r.fields(&c)
		return c.Buf, nil
	})
}

// clearRunMarks deletes the marks of inserted rows that no unfinished run needs.
func (s *sweeper) clearRunMarks() (bool, error) {
	runs, err := scanRuns(s.records, keyspace.RunsPrefix())
	if err != nil {
		return false, err
	}
	needed := map[string]bool{} // by the number in the key, followed by the value
	need := func(p runProgress) {
		number := p.markKey("")[len(keyspace.RunMarksPrefix()):]
		needed[string(number)+string(p.mark())] = true
	}
	for _, r := range runs {
		if !r.done {
			need(r.runProgress)
		}
	}
	timers := timer.Reader{Source: s.records, Schema: s.m.compiled}
	for _, schedule := range timers.Schedules() {
		if r := schedule.Unfinished(); r != nil {
			need(progressOf(schedule.Schedule, &r.Rows))
		}
	}
	if err := timers.Err(); err != nil {
		return false, err
	}
	return s.clearRecords(keyspace.RunMarksPrefix(), func(key, raw []byte) ([]byte, error) {
		if needed[string(key[:8])+string(raw)] {
			return raw, nil
		}
		return nil, nil
	})
}

// clearConsumers takes the topics in the order of their numbers, because those survive a rename.
func (s *sweeper) clearConsumers() (bool, error) {
	byNumber := func(a, b *schema.Topic) int { return cmp.Compare(a.ID, b.ID) }
	for _, t := range slices.SortedFunc(slices.Values(s.m.compiled.Topics), byNumber) {
		key := keyspace.Prefix(keyspace.Topics, t.ID)
		if bytes.Compare(key, s.Cursor) <= 0 {
			continue
		}
		if !s.pass(key, nil) {
			return false, nil
		}
		cost, err := topic.ForgetErrors(s.records, s.m.topicEnv(), t.Name, erasedText)
		if err != nil {
			return false, err
		}
		s.left.cost -= int(cost)
	}
	return true, nil
}

// clearRest clears the kinds of state whose size the schema limits.
func (s *sweeper) clearRest() (bool, error) {
	s.clearViolations()
	if err := s.clearExpiryFloors(); err != nil {
		return false, err
	}
	return true, s.m.updateTimers(func(w *timer.Writer) error {
		w.ForgetDetails(s.Through.NowMillis, erasedText)
		return nil
	})
}

// clearCalls clears the last errors of delayed calls, because those may quote rows. The cursor is an id.
func (s *sweeper) clearCalls() (done bool, err error) {
	mayPass := func(id string, stored []byte) bool { return s.pass([]byte(id), stored) }
	err = s.m.updateTimers(func(w *timer.Writer) error {
		var changed int
		changed, done = w.ForgetErrors(string(s.Cursor), s.Through.Revision, erasedText, mayPass)
		s.left.cost -= changed * entryPutCost
		return nil
	})
	return done, err
}

// clearViolations removes the rows from the results of schema changes. Their places and counts stay.
func (s *sweeper) clearViolations() {
	m, changed := s.m, false
	ends := slices.Clone(m.ends) // readers may still use the previous lists
	for i := range ends {
		e := &ends[i]
		if e.ID > s.Through.Changes {
			continue
		}
		e.First = slices.Clone(e.First)
		for j, v := range e.First {
			if v.Key != "" {
				e.First[j], changed = Violation{Place: v.Place, Detail: erasedText}, true
			}
		}
	}
	if changed {
		m.ends = ends
		m.batch.Set(changeEndsKey(), appendEnds(nil, m.begun, m.ends))
	}
}

// clearExpiryFloors replaces the floors, which are entries of removed rows.
func (s *sweeper) clearExpiryFloors() error {
	m := s.m
	for _, t := range m.compiled.Tables {
		if t.Expiry == nil {
			continue
		}
		if err := s.raiseExpiryFloor(t); err != nil {
			return err
		}
	}
	var unused []uint32
	for _, d := range m.drops.list {
		unused = append(unused, d.indexes()...)
	}
	for _, past := range m.history.schemas {
		unused = append(unused, past.indexes...)
	}
	for _, id := range unused {
		// A restored index is among these too. Without a floor, it is only read from its start once more.
		s.records.Set(floorKey(id), nil)
	}
	return nil
}

// raiseExpiryFloor makes a table's floor a mere time: that of its first entry, or the present if that is earlier.
func (s *sweeper) raiseExpiryFloor(t *schema.Table) error {
	key := floorKey(t.Expiry.ID)
	if floor, err := s.records.Get(key); floor == nil {
		return err
	}
	now := instant(s.m.nowMillis)
	lowest := now
	err := expiries(s.records, t, func(at value.Value, _, _ []byte) bool {
		if schema.Reached(at, now) {
			lowest = at
		}
		return false
	})
	if err != nil {
		return fmt.Errorf("find the first expiry: %w", err)
	}
	s.records.Set(key, keys.Append(keyspace.Prefix(keyspace.Indexes, t.Expiry.ID), lowest))
	return nil
}

// forgetSomeSpared deletes records of spared rows that only revisions before earliest need, and reports whether all are gone.
func (m *Machine) forgetSomeSpared(earliest uint64) (done bool, err error) {
	records := overlayRecords{&m.executor}
	if err := forgetSparedUntil(records, earliest, backfillRows); err != nil {
		return false, err
	}
	done = true
	err = records.Scan(sparedPrefix(), sparedPrefix(), func(key, _ []byte) bool {
		done = bytes.Compare(key, sparedKey(earliest+1, nil)) >= 0
		return false
	})
	return done, err
}
