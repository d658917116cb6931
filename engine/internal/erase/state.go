package erase

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/record"
)

// Space is the first byte of this package's only key. It is part of the format on disk.
const Space = 0x11

// MaxListed limits the erasures that wait, and those that are ready but not done. It is part of the meaning of
// the log. With an erasure every hour and ids that stay a day, about 28 wait.
const MaxListed = 64

// Erasure describes one erasure. Times are by tx.now.
type Erasure struct {
	Mark uint64 // it erases what was deleted up to this revision; 0: none
	// Index and Incarnation name the log entry with the mark. If work was under way then, they move on to
	// the entry that finds it ended, because the log has that work's data up to there.
	Index, Incarnation uint64
	// DueMillis is when the state will be ready at the latest, in a healthy group.
	BeganMillis, DueMillis int64
	ReadyRevision          uint64
	ReadyMillis            int64
	DoneRevision           uint64 // all nodes have confirmed
	DoneMillis             int64
	// Places is the node's note of where else deleted data may have been just before the mark.
	// The state may forget those places meanwhile. The engine doesn't read it.
	Places string
}

func (e *Erasure) fields(c *record.Codec) {
	record.Numbers(c, &e.Mark, &e.Index, &e.Incarnation, &e.ReadyRevision, &e.DoneRevision)
	record.Numbers(c, &e.BeganMillis, &e.DueMillis, &e.ReadyMillis, &e.DoneMillis)
	record.Texts(c, &e.Places)
}

// Point is a moment by each of a group's counters and clocks.
type Point struct {
	Revision    uint64
	Changes     uint64 // the number of schema changes that had begun
	NowMillis   int64
	ClockMillis int64 // the retention clock
}

func (p *Point) fields(c *record.Codec) {
	record.Numbers(c, &p.Revision, &p.Changes)
	record.Numbers(c, &p.NowMillis, &p.ClockMillis)
}

// Waiting is an erasure that is not ready yet.
type Waiting struct {
	Erasure
	Settled Point  // zero until the work that was under way at the mark has ended
	Swept   uint64 // the revision that ended its sweep, or 0
}

// IsSettled reports whether Settled is known.
func (w *Waiting) IsSettled() bool { return w.Settled.Revision != 0 }

func (w *Waiting) fields(c *record.Codec) {
	w.Erasure.fields(c)
	w.Settled.fields(c)
	record.Numbers(c, &w.Swept)
}

// Sweep is the progress of a sweep.
type Sweep struct {
	Through Point    // it serves the erasures that had settled by then
	Began   uint64   // revision
	Tables  []uint32 // whose rows are still to be stripped
	Stage   int      // the engine numbers the kinds of state
	Cursor  []byte   // where the stage continues; empty: at its start
}

func (s *Sweep) fields(c *record.Codec) {
	s.Through.fields(c)
	record.Numbers(c, &s.Began)
	record.List(c, &s.Tables, func(id *uint32, c *record.Codec) { record.Numbers(c, id) })
	record.Numbers(c, &s.Stage)
	record.Texts(c, &s.Cursor)
}

// DeadColumns counts the columns of a table that nothing can read any more. A dead column never
// comes back, so an equal count means the same columns.
type DeadColumns struct{ Table, Count uint32 }

func (d *DeadColumns) fields(c *record.Codec) { record.Numbers(c, &d.Table, &d.Count) }

// State has all erasures of a group.
type State struct {
	Waiting     []Waiting // oldest first
	Unconfirmed []Erasure // ready but not done, oldest first
	Done        Erasure   // the latest
	Sweep       *Sweep    // nil: none is running
	// Stripped has the columns that were dead when the last sweep began. The next one need not look for them.
	Stripped []DeadColumns
}

func (s *State) fields(c *record.Codec) {
	record.List(c, &s.Waiting, (*Waiting).fields)
	record.List(c, &s.Unconfirmed, (*Erasure).fields)
	s.Done.fields(c)
	record.Optional(c, &s.Sweep, (*Sweep).fields)
	record.List(c, &s.Stripped, (*DeadColumns).fields)
}

func key() []byte { return []byte{Space} }

// Load reads the erasures of a group.
func Load(from record.Source) (*State, error) {
	s := &State{}
	raw, err := from.Get(key())
	if raw != nil && !record.Decode(bytes.Clone(raw), record.Unsigned, s.fields) {
		err = fmt.Errorf("%w: the record of erasures", keyspace.ErrCorrupt)
	}
	return s, err
}

// Save stores the erasures.
func (s *State) Save(to record.Store) {
	c := record.Codec{}
	s.fields(&c)
	to.Set(key(), c.Buf)
}

// Forget deletes all erasures.
func Forget(in record.Store) error {
	raw, err := in.Get(key())
	if raw != nil {
		in.Set(key(), nil)
	}
	return err
}

// Add adds an erasure. If too many wait, it takes the place of the last one, whose data it erases too.
func (s *State) Add(e Erasure) {
	kept := min(len(s.Waiting), MaxListed-1)
	s.Waiting = append(s.Waiting[:kept], Waiting{Erasure: e})
}

// EndSweep notes that the running sweep has ended at a revision.
func (s *State) EndSweep(revision uint64) {
	for i := range s.Waiting {
		w := &s.Waiting[i]
		isServed := w.IsSettled() && w.Settled.Revision <= s.Sweep.Through.Revision
		if isServed && w.Swept == 0 {
			w.Swept = revision
		}
	}
	s.Sweep = nil
}

// MakeReady makes the oldest waiting erasure ready. If too many are unconfirmed, it takes the place of the last one.
func (s *State) MakeReady(now Point) {
	e := s.Waiting[0].Erasure
	e.ReadyRevision, e.ReadyMillis = now.Revision, now.NowMillis
	s.Waiting = s.Waiting[1:]
	kept := min(len(s.Unconfirmed), MaxListed-1)
	s.Unconfirmed = append(s.Unconfirmed[:kept], e)
}

// LatestReady returns the latest erasure that has become ready. It may be done too.
func (s *State) LatestReady() Erasure {
	if len(s.Unconfirmed) == 0 {
		return s.Done
	}
	return s.Unconfirmed[len(s.Unconfirmed)-1]
}

// Confirm makes the erasures up to a mark done. A mark that is not ready changes nothing: after a recovery,
// a confirmation may concern a state that the group has lost.
func (s *State) Confirm(mark uint64, now Point) {
	if mark > s.LatestReady().Mark {
		return
	}
	for len(s.Unconfirmed) > 0 && s.Unconfirmed[0].Mark <= mark {
		s.Done = s.Unconfirmed[0]
		s.Done.DoneRevision, s.Done.DoneMillis = now.Revision, now.NowMillis
		s.Unconfirmed = slices.Delete(s.Unconfirmed, 0, 1)
	}
}
