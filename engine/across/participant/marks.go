package participant

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Kind says what a mark is on. Wider kinds come first. The numbers are stored.
type Kind byte

// The kinds of marks, and their keys.
const (
	OnSchema   Kind = 1 // none
	OnGroup    Kind = 2 // none
	OnTable    Kind = 3 // the prefix of its rows in the store
	OnRow      Kind = 4 // its key in the store, whether it exists or not
	OnUnique   Kind = 5 // the key of an entry of a unique index
	OnTask     Kind = 6 // its name
	OnDelivery Kind = 7 // topic, consumer and offset; without the offset, all messages of the consumer
	OnTimer    Kind = 8 // the id of a delayed call, whether it exists or not
	OnSequence Kind = 9 // the key of its counter
)

// Mode says how something is used. The numbers are stored.
type Mode byte

// The modes of marks.
const (
	Reads        Mode = 1
	WritesWithin Mode = 2 // some rows of a table or of the group, or some messages of a consumer
	Writes       Mode = 3
)

func (m Mode) conflicts(other Mode) bool { return m != other || m == Writes }

// Mark is one use of one thing.
type Mark struct {
	Kind Kind
	Mode Mode
	Key  string
}

// Distinct sorts marks, the widest first, and removes repeats.
func Distinct(marks []Mark) []Mark {
	slices.SortFunc(marks, func(a, b Mark) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Key, b.Key), cmp.Compare(a.Mode, b.Mode))
	})
	return slices.Compact(marks)
}

// These limits are part of the meaning of the log.
const (
	// MaxBytes limits the record of one attempt in one group.
	MaxBytes = 32 << 20
	// maxAttempts and maxTotalBytes limit all records together, because they stay in memory.
	maxAttempts   = 10_000
	maxTotalBytes = 256 << 20
)

// Set has the prepared attempts of a group. The zero value is empty. No answer depends on the
// order in which they were added.
type Set struct {
	Claims   Claims
	attempts map[string]*Prepared
	holders  map[Mark][]*Prepared
	bytes    int
}

// Len returns the number of attempts.
func (s *Set) Len() int { return len(s.attempts) }

// Idle reports whether ordinary transactions can do without Admit.
func (s *Set) Idle() bool { return len(s.attempts) == 0 && s.Claims.Empty() }

// Find returns the record of an attempt, or nil. It must not be changed.
func (s *Set) Find(attempt string) *Prepared { return s.attempts[attempt] }

// Has reports whether an attempt has a mark.
func (s *Set) Has(m Mark) bool { return len(s.holders[m]) > 0 }

// Barred reports whether a barrier holds all writes.
func (s *Set) Barred() bool { return s.Has(barrierMark()) }

// Bars reports whether the attempt has a barrier.
func (p *Prepared) Bars() bool { return slices.Contains(p.Marks, barrierMark()) }

func barrierMark() Mark { return Mark{Kind: OnGroup, Mode: Reads} }

// Fits reports whether there is room to Put a record.
func (s *Set) Fits(p *Prepared) bool {
	if old := s.attempts[p.Attempt]; old != nil {
		return s.bytes-old.Bytes+p.Bytes <= maxTotalBytes
	}
	return len(s.attempts) < maxAttempts && s.bytes+p.Bytes <= maxTotalBytes
}

// Put adds or replaces the record of an attempt.
func (s *Set) Put(p *Prepared) {
	if s.attempts == nil {
		s.attempts, s.holders = map[string]*Prepared{}, map[Mark][]*Prepared{}
	}
	s.Remove(p.Attempt)
	s.attempts[p.Attempt] = p
	s.bytes += p.Bytes
	for _, mark := range p.Marks {
		s.holders[mark] = append(s.holders[mark], p)
	}
}

// Remove releases the marks of an attempt, if it has any.
func (s *Set) Remove(attempt string) {
	p := s.attempts[attempt]
	if p == nil {
		return
	}
	delete(s.attempts, attempt)
	s.bytes -= p.Bytes
	for _, mark := range p.Marks {
		if rest := slices.DeleteFunc(s.holders[mark], func(h *Prepared) bool { return h == p }); len(rest) > 0 {
			s.holders[mark] = rest
		} else {
			delete(s.holders, mark)
		}
	}
}

// Admit decides whether a request may take effect, and otherwise returns the use that is held.
// by is nil unless the request is a prepare.
func (s *Set) Admit(uses []Mark, by *Prepare, nowMillis int64) (held Mark, ok bool) {
	var own *Prepared
	if by != nil {
		own = s.attempts[by.Attempt]
	}
	for _, use := range uses {
		holder := s.oldestAgainst(use, own)
		if holder == nil {
			continue
		}
		// Schema changes and assignments must get through, however long they have to wait.
		worthwhile := nowMillis-holder.SinceMillis < briefMillis || use.Kind == OnSchema || use.Kind == OnTask
		// Prepares have equal chances for a row. A claim would only leave it unused.
		if worthwhile && (by == nil || by.Waits && use.Kind <= OnTable) {
			s.Claims.add(claim{use, by != nil, nowMillis + claimMillis})
		}
		return use, false
	}
	if by != nil && own == nil { // an attempt that has marks may be what a claim waits for
		if use, found := s.Claims.against(uses); found {
			return use, false
		}
	}
	s.Claims.redeem(uses, by != nil)
	return Mark{}, true
}

// Forbids reports whether a mark conflicts with a use. Unlike Admit, it claims nothing.
func (s *Set) Forbids(use Mark) bool { return s.oldestAgainst(use, nil) != nil }

// oldestAgainst returns the oldest other attempt whose marks forbid a use, or nil.
func (s *Set) oldestAgainst(use Mark, own *Prepared) (oldest *Prepared) {
	for mode := Reads; mode <= Writes; mode++ {
		if !mode.conflicts(use.Mode) {
			continue
		}
		for _, p := range s.holders[Mark{use.Kind, mode, use.Key}] {
			if p != own && (oldest == nil || p.Revision < oldest.Revision) {
				oldest = p
			}
		}
	}
	return oldest
}

// All returns the prepared attempts, oldest first.
func (s *Set) All() []*Prepared {
	return slices.SortedFunc(maps.Values(s.attempts), func(a, b *Prepared) int { return cmp.Compare(a.Revision, b.Revision) })
}
