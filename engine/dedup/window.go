package dedup

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/record"
)

// maxSessions is the number of router sessions that are remembered; a window takes 8
// KiB of memory. A session is also dropped if it was idle for the retention period of
// keys, and at least for a day.
// It is part of the meaning of the log.
const maxSessions = 1024

const windowWords = outcome.WindowSize / 64

// window remembers which ids of a router session were executed: the highest counter, and
// a bitmap for the ones just below it. Counters below the bitmap are never executed.
type window struct {
	session  uint64
	high     uint64
	lastSeen int64 // retention clock at its last executed id, milliseconds
	dirty    bool
	bits     [windowWords]uint64 // ring buffer: counter c has bit c mod WindowSize
}

// State says what a session's window knows about an id.
type State int

// The states of an id.
const (
	New    State = iota // not executed yet
	Done                // executed
	TooOld              // below the bitmap: it may never be executed
)

func (w *window) state(counter uint64) State {
	switch {
	case counter > w.high:
		return New
	case counter+outcome.WindowSize <= w.high:
		return TooOld
	case w.bits[counter/64%windowWords]>>(counter%64)&1 == 1:
		return Done
	default:
		return New
	}
}

// mark records that counter was executed. The counter is not below the bitmap.
func (w *window) mark(counter uint64) {
	if counter > w.high {
		w.clearAbove(counter)
		w.high = counter
	}
	w.bits[counter/64%windowWords] |= 1 << (counter % 64)
}

// clearAbove clears the bits of the counters in (high, counter].
func (w *window) clearAbove(counter uint64) {
	if counter-w.high >= outcome.WindowSize {
		w.bits = [windowWords]uint64{}
		return
	}
	for c := w.high + 1; c <= counter; {
		if c%64 == 0 && counter-c >= 63 {
			w.bits[c/64%windowWords] = 0
			c += 64
			continue
		}
		w.bits[c/64%windowWords] &^= 1 << (c % 64)
		c++
	}
}

// floor returns the lowest counter in the bitmap.
func (w *window) floor() uint64 {
	if w.high < outcome.WindowSize {
		return 1
	}
	return w.high - outcome.WindowSize + 1
}

// append encodes the window: high, last seen, and runs of counters that were not
// executed. A run has its distance from the previous one and its length. There are few of
// them, because routers count upwards.
func (w *window) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, w.high)
	dst = binary.AppendUvarint(dst, uint64(w.lastSeen))
	at := w.floor()
	for c := at; c <= w.high; {
		c = w.next(c, false)
		if c > w.high {
			break
		}
		end := min(w.next(c, true), w.high+1)
		dst = binary.AppendUvarint(dst, c-at)
		dst = binary.AppendUvarint(dst, end-c)
		at, c = end, end
	}
	return dst
}

// next returns the first counter from c on whose bit equals set, at most high+1.
func (w *window) next(c uint64, set bool) uint64 {
	for c <= w.high {
		word := w.bits[c/64%windowWords]
		if !set {
			word = ^word
		}
		if rest := word >> (c % 64); rest != 0 {
			return min(c+uint64(bits.TrailingZeros64(rest)), w.high+1)
		}
		c += 64 - c%64
	}
	return w.high + 1
}

var errWindow = errors.New("window of a router session is corrupt")

func decodeWindow(session uint64, src []byte) (*window, error) {
	w := &window{session: session}
	d := record.NewDecoder(src)
	high, lastSeen := d.Number(), d.Number()
	w.high, w.lastSeen = high, int64(lastSeen)
	if high == 0 || w.lastSeen < 0 {
		return nil, errWindow
	}
	for i := range w.bits {
		w.bits[i] = ^uint64(0)
	}
	at := w.floor()
	for len(d.Rest()) > 0 {
		gap, run := d.Number(), d.Number()
		if run == 0 || gap > outcome.WindowSize || run > outcome.WindowSize || at+gap+run > high+1 {
			return nil, errWindow
		}
		for c := at + gap; c < at+gap+run; c++ {
			w.bits[c/64%windowWords] &^= 1 << (c % 64)
		}
		at += gap + run
	}
	return w, nil
}

// Sessions tells from memory whether an id that a router has made is new.
type Sessions struct {
	byID  map[uint64]*window
	dirty []*window // in the order in which they were first changed since the last commit
	buf   []byte
}

// Load reads the windows of a store.
func (s *Sessions) Load(r keyspace.Reader) error {
	s.byID = map[uint64]*window{}
	it := r.NewIter([]byte{keyspace.Sessions}, []byte{keyspace.Sessions + 1})
	for ok := it.First(); ok; ok = it.Next() {
		if len(it.Key()) != 9 {
			return keyspace.Close(it, errWindow)
		}
		session := binary.BigEndian.Uint64(it.Key()[1:])
		w, err := decodeWindow(session, it.Value())
		if err != nil {
			return keyspace.Close(it, err)
		}
		s.byID[session] = w
	}
	return keyspace.Close(it, it.Err())
}

// State returns what is known about a router's id.
func (s *Sessions) State(id entry.ID) State {
	w := s.byID[id.Session]
	if w == nil {
		return New
	}
	return w.state(id.Counter)
}

// Mark records that a router's id was executed, at a time of the retention clock.
func (s *Sessions) Mark(id entry.ID, clock int64) { s.touch(id.Session, clock).mark(id.Counter) }

// Expire forgets the sessions that were idle for too long, or are too many.
func (s *Sessions) Expire(b keyspace.Batch, kept *Retention) {
	for _, session := range s.expired(kept.clock-max(kept.Span(), keyRetentionMillis), maxSessions) {
		s.forget(session)
		b.Delete(keyspace.SessionKey(session))
	}
}

// Fill adds the changed windows to a batch that is about to be committed.
func (s *Sessions) Fill(b keyspace.Batch) {
	for _, w := range s.dirty {
		w.dirty = false
		s.buf = w.append(s.buf[:0])
		b.Set(keyspace.SessionKey(w.session), s.buf)
	}
	s.dirty = s.dirty[:0]
}

// Given reports whether the session of an id has executed its counter or a later one, in a snapshot.
func Given(r keyspace.Reader, id entry.ID) (bool, error) {
	raw, ok, err := r.Get(keyspace.SessionKey(id.Session), nil)
	if err != nil || !ok {
		return false, err
	}
	w, err := decodeWindow(id.Session, raw)
	if err != nil {
		return false, err
	}
	return id.Counter <= w.high, nil
}

// touch returns the window of a session and marks it as changed. It creates the window if
// necessary.
func (s *Sessions) touch(session uint64, clock int64) *window {
	w := s.byID[session]
	if w == nil {
		w = &window{session: session}
		s.byID[session] = w
	}
	w.lastSeen = clock
	if !w.dirty {
		w.dirty = true
		s.dirty = append(s.dirty, w)
	}
	return w
}

// forget drops a window.
func (s *Sessions) forget(session uint64) {
	w := s.byID[session]
	if w.dirty {
		s.dirty = slices.DeleteFunc(s.dirty, func(d *window) bool { return d == w })
	}
	delete(s.byID, session)
}

// expired lists the sessions that were last seen before a time. If more than limit
// sessions remain, it also lists the ones that were idle for longest. They are sorted by
// id.
func (s *Sessions) expired(before int64, limit int) []uint64 {
	all := make([]*window, 0, len(s.byID))
	for _, w := range s.byID {
		all = append(all, w)
	}
	// Sort by age and id, so that the result does not depend on the order of the map.
	slices.SortFunc(all, func(a, b *window) int {
		if a.lastSeen != b.lastSeen {
			return cmp.Compare(a.lastSeen, b.lastSeen)
		}
		return cmp.Compare(a.session, b.session)
	})
	var out []uint64
	for i, w := range all {
		if w.lastSeen < before || len(all)-i > limit {
			out = append(out, w.session)
		}
	}
	slices.Sort(out)
	return out
}
