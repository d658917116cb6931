package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// violationsKept is the number of rows that violate a schema change and are recorded
	// with their keys: enough to see what is wrong.
	violationsKept = 20
	// endsKept is the number of schema changes whose results are retained, for clients
	// that wait for one at a replica that is behind.
	endsKept = 4
	// maxKeyText is the maximum length of a row's key in a violation, in bytes.
	maxKeyText = 256
)

// Phase is the state of a schema change in progress.
type Phase byte

// The phases of a schema change.
const (
	PhaseBuilding Phase = 1 // existing rows are still being checked
	PhaseBuilt    Phase = 2 // all rows were checked, and none violates the change
	PhaseFailed   Phase = 3 // a row violates the change, which will be abandoned
)

// String returns the phase as status shows it.
func (p Phase) String() string {
	switch p {
	case PhaseBuilding:
		return "building"
	case PhaseBuilt:
		return "built"
	}
	return "failed"
}

// change is a schema change in progress. From its begin entry on, each write also updates
// the new indexes and is checked against the new checks. Backfill entries do the same for
// existing rows. The finish entry activates the new schema or discards everything that
// was built for it.
type change struct {
	progress
	next    *program.Compiled // the new schema; the defaults of its new columns may still change
	what    schema.Change
	watches map[uint32]*watch // by table number
	dirty   bool              // progress must be written

	present   *schema.Schema
	referrers map[uint32][]*schema.ForeignKey // the new references, by the number of their target
}

// progress is the replicated state of a change, apart from its document and layout.
type progress struct {
	id     uint64 // counts the group's changes that needed several steps, from 1
	base   uint64 // version of the schema that it replaces
	phase  Phase
	step   uint64 // backfills applied
	look   int    // index in what.Look of the table being read
	cursor []byte // key of the last row read from that table, without its prefix; empty: none yet
	rows   uint64 // rows checked
	began  int64  // tx.now of the begin entry
	broken uint64 // rows known to violate the change
	first  []Violation
	draws  *changeDraws // nil unless existing rows get a random default
}

// changeDraws is the part of tx in those defaults that progress lacks.
type changeDraws struct {
	seed     [16]byte
	revision uint64
}

// Violation says how a row violates a schema change.
type Violation struct {
	Place  string // the violated part: tables.accounts.checks[0], tables.accounts.indexes.by_owner
	Key    string // the row's key as JSON, clipped; empty if the violation concerns no single row
	Detail string // for people
}

// String returns the violation in one line.
func (v Violation) String() string {
	if v.Place == "" {
		return v.Detail
	}
	return v.Place + ": " + v.Detail
}

// ChangeEnd is the result of a schema change that took several steps.
type ChangeEnd struct {
	ID      uint64
	Base    uint64 // version of the schema that it was to replace
	Version uint64 // version of the new schema; 0: the change was abandoned
	Rows    uint64 // rows checked
	Broken  uint64 // rows known to violate the change
	First   []Violation
	Hash    [32]byte // of its document, with the rules of its zones
}

// ChangeStatus describes a schema change in progress to other packages.
type ChangeStatus struct {
	ID          uint64
	Base        uint64 // version of the schema that it replaces
	Phase       Phase
	BeganMillis int64 // tx.now of the begin entry
	Step        uint64
	Rows        uint64 // rows checked so far
	Broken      uint64
	Tables      []uint32 // numbers of the tables whose rows are checked
	Language    uint32   // that the group will have; only Machine.Change sets it
}

// Change returns the schema change in progress, nil if there is none.
func (m *Machine) Change() *ChangeStatus {
	if m.change == nil {
		return nil
	}
	s := m.change.status()
	s.Language = m.change.next.Language
	for i := range m.change.what.Look {
		s.Tables = append(s.Tables, m.change.what.Look[i].Table.ID)
	}
	return &s
}

// ChangeEnds returns how many changes of several steps were begun, and the results of the
// last ones, oldest first. The list is immutable.
func (m *Machine) ChangeEnds() (begun uint64, ends []ChangeEnd) { return m.begun, m.ends }

func (p *progress) status() ChangeStatus {
	return ChangeStatus{ID: p.id, Base: p.base, Phase: p.phase, BeganMillis: p.began, Step: p.step, Rows: p.rows, Broken: p.broken}
}

func newChange(p progress, present, next *program.Compiled) *change {
	c := &change{progress: p, next: next, what: schema.Difference(present.Schema, next.Schema), watches: map[uint32]*watch{}}
	c.present, c.referrers = present.Schema, map[uint32][]*schema.ForeignKey{}
	for i := range c.what.Look {
		w := newWatch(&c.what.Look[i], present.TableByID(c.what.Look[i].Table.ID))
		if p.draws != nil {
			w.frame.Tx = &lang.Tx{Revision: int64(p.draws.revision), Now: instant(p.began), Seed: p.draws.seed}
		}
		c.watches[w.look.Table.ID] = w
		for _, f := range w.look.References {
			c.referrers[f.Target.ID] = append(c.referrers[f.Target.ID], f)
		}
	}
	return c
}

// beginChange begins a change of several steps.
func (m *Machine) beginChange(next *program.Compiled, seed [16]byte) {
	m.begun++
	p := progress{id: m.begun, base: m.schema, phase: PhaseBuilding, began: m.nowMillis}
	if what := schema.Difference(m.compiled.Schema, next.Schema); what.Draws() {
		p.draws = &changeDraws{seed: seed, revision: m.revision + 1}
	}
	m.change = newChange(p, m.compiled, next)
	m.change.dirty = true
	for _, w := range m.change.watches {
		for i := range w.filters {
			w.filters[i].StartEmpty() // the new indexes are empty
		}
	}
	m.batch.Set(changeDocKey(), next.Doc.Stored())
	m.batch.Set(changeLayoutKey(), next.Layout.AppendBinary(nil))
	m.batch.Set(changeEndsKey(), appendEnds(nil, m.begun, m.ends))
}

// noRows reports whether all tables that must be checked are empty.
func noRows(r keyspace.Reader, what *schema.Change) (bool, error) {
	for i := range what.Look {
		if some, err := hasRows(r, what.Look[i].Table.ID); err != nil || some {
			return false, err
		}
	}
	return true, nil
}

// addViolation records that a row violates the change.
func (c *change) addViolation(v Violation) {
	c.broken++
	c.dirty = true
	if len(c.first) < violationsKept {
		c.first = append(c.first, v)
	}
}

// CodeStaleStep is the reply to a backfill or finish that names another change or step
// than the present one, or that must wait for prepared parts. It had no effect.
const CodeStaleStep = "stale_step"

// answerStep gives the proposer of a step its reply.
func (m *Machine) answerStep(o entry.Origin, done bool) {
	v := outcome.Outcome{Committed: done, Revision: m.revision, TimeMillis: m.nowMillis}
	if !done {
		v.Code = CodeStaleStep
	}
	m.answer(o, v)
}

// applyFinish ends the change in progress: it activates the new schema, or discards it if
// a row violates it. All earlier entries are committed before it is applied.
func (m *Machine) applyFinish() error {
	e, err := m.reader.Finish()
	if err != nil {
		return err
	}
	c := m.change
	if c == nil || c.id != e.Change || c.phase == PhaseBuilding && !e.Abandon {
		m.answerStep(e.Origin, false)
		return nil
	}
	m.advance(e.TimeMillis)
	if e.Abandon && c.phase != PhaseFailed {
		c.phase = PhaseFailed
		c.addViolation(Violation{Detail: "the change was given up before it was complete"})
	}
	if c.phase == PhaseBuilt && m.parts.holds(participant.OnSchema, "", m.nowMillis) {
		m.answerStep(e.Origin, false) // the primary proposes it again
		return nil
	}
	if c.phase == PhaseBuilt {
		if place, why := c.next.Refill(m.compiled.Schema, &c.what, m.changeTx(m.revision+1)); why != nil {
			c.phase = PhaseFailed
			c.addViolation(Violation{Place: place, Detail: "the default, which existing rows would show, can't be evaluated: " + why.Error()})
		}
	}
	if c.phase == PhaseBuilt {
		old := m.compiled
		m.activate(c.next, c.what)
		m.useLanguage(c.next.Env().Plain())
		if err := m.skipOwedNumbers(old); err != nil {
			return err
		}
	} else {
		c.discard(m.batch)
		m.reserveColumns(c)
	}
	m.endBuilding(c.phase != PhaseBuilt)
	m.endChange(c)
	m.answerStep(e.Origin, true)
	return nil
}

// discard deletes the indexes and counters that were being built.
func (c *change) discard(b keyspace.Batch) {
	for i := range c.what.Look {
		t := c.what.Look[i].Table
		for _, column := range c.what.Look[i].Sequences {
			b.Delete(counterOf(t.ID, t.Columns[column].ID))
		}
		for _, x := range c.what.Look[i].Indexes {
			keyspace.DeletePrefix(b, keyspace.Prefix(keyspace.Indexes, x.ID))
		}
	}
}

// endChange removes the change and records its result.
func (m *Machine) endChange(c *change) {
	end := ChangeEnd{ID: c.id, Base: c.base, Rows: c.rows, Broken: c.broken, First: c.first, Hash: c.next.Doc.Hash()}
	if c.phase == PhaseBuilt {
		end.Version = m.schema
	}
	// Readers may still use the previous list, so it is not changed.
	m.ends = append(slices.Clone(m.ends[max(0, len(m.ends)-endsKept+1):]), end)
	m.change = nil
	m.batch.Delete(changeKey())
	m.batch.Delete(changeDocKey())
	m.batch.Delete(changeLayoutKey())
	m.batch.Delete(changeOwedKey())
	m.batch.Set(changeEndsKey(), appendEnds(nil, m.begun, m.ends))
}

// changeTx returns the tx in which defaults of new columns are evaluated.
func (m *Machine) changeTx(revision uint64) *lang.Tx {
	return &lang.Tx{Revision: int64(revision), Now: instant(m.nowMillis)}
}

// Sentence describes the state of a change, for people.
func (s *ChangeStatus) Sentence() string {
	state := fmt.Sprintf("%d rows have been looked at so far", s.Rows)
	switch s.Phase {
	case PhaseBuilt:
		state = fmt.Sprintf("all %d rows have been looked at, and it is about to hold", s.Rows)
	case PhaseFailed:
		state = "a row breaks it, and it is about to be given up"
	}
	return fmt.Sprintf("another change of schema version %d is under way: %s; wait for its end, or ask for the same document to wait with it", s.Base, state)
}
