package topic

import (
	"slices"

	"lockstep/engine/record"
)

// A restore or a recovery can lose the last messages of a topic, and a new topic or group can take
// the name of an old one. Readers may still have offsets from before such a break, so the first
// message after it gets an offset that no topic of that name can have reached.
//
// Only the offsets that clients see jump. Those in records and receipts stay dense, so consumers
// and retention never meet a gap.

// jump gives a message and the following ones higher offsets.
type jump struct {
	stored, shown         uint64 // offsets of the message
	revision, incarnation uint64 // of the group, when it jumped
}

func (j *jump) fields(c *record.Codec) {
	record.Numbers(c, &j.stored, &j.shown, &j.revision, &j.incarnation)
}

const (
	// offsetsPerRevision is more than one transaction can append to a topic.
	offsetsPerRevision = 100_000
	// Revisions beyond hugeRevision come from a guess of how far a lost group got. They get fewer
	// offsets each, so that JavaScript can still count them.
	hugeRevision           = 40_000_000_000
	offsetsPerHugeRevision = 1000
	// maxJumps limits the topic's record. Messages before the oldest jump show their stored offsets.
	maxJumps = 1000
)

// unreached returns an offset that no message before a revision has. A name never has a revision twice.
func unreached(revision uint64) uint64 {
	usual := min(revision, hugeRevision)
	return usual*offsetsPerRevision + (revision-usual)*offsetsPerHugeRevision
}

// mustJump reports whether there may have been a break since the last jump. Messages don't jump at
// the break itself, because the group may have had an older format then.
func (l *log) mustJump() bool {
	switch {
	case !l.tx.Guards:
		return false
	case len(l.jumps) > 0:
		return l.jumps[len(l.jumps)-1].incarnation != l.tx.Incarnation
	}
	return l.tx.Incarnation > 0 || l.next == 0 && (l.tx.Recreated || l.followsDropped())
}

// followsDropped reports whether an older topic was dropped. The schema doesn't remember its name.
func (l *log) followsDropped() bool {
	kept := uint32(0)
	for _, t := range l.tx.declared() {
		if t.ID <= l.ID {
			kept++
		}
	}
	return kept < l.ID
}

func (l *log) jumpIfDue() {
	if l.mustJump() {
		shown := max(unreached(l.tx.Revision), l.shownOffset(l.next))
		l.jumps = append(l.jumps[max(len(l.jumps)+1-maxJumps, 0):], jump{l.next, shown, l.tx.Revision, l.tx.Incarnation})
	}
}

// shownOffset returns the offset that clients see for a stored one.
func (l *log) shownOffset(stored uint64) uint64 {
	for _, j := range slices.Backward(l.jumps) {
		if j.stored <= stored {
			return j.shown + stored - j.stored
		}
	}
	return stored
}

// shown returns a message as clients see it.
func (l *log) shown(m Message) Message {
	m = l.named(m)
	m.Offset = l.shownOffset(m.Offset)
	if m.Dead != nil && m.Dead.ID == "" { // an older format gave the letter the id of its message
		dead := *m.Dead
		dead.ID, m.Dead = m.ID, &dead
	}
	return m
}

// storedOffset is the inverse of shownOffset. It also returns the jump that has left the offset out,
// if any. The first offset that a jump leaves out counts as its target, because a reader that asks
// for it has seen nothing that was lost.
func (l *log) storedOffset(shown uint64) (stored uint64, skippedBy *jump) {
	stored = shown
	for i := range l.jumps {
		switch j := &l.jumps[i]; {
		case shown >= j.shown:
			stored = j.stored + shown - j.shown
		case stored > j.stored:
			return j.stored, j
		default:
			return stored, nil
		}
	}
	return stored, nil
}

// LostOffsetError means that a reader has followed messages that the topic doesn't have.
type LostOffsetError struct {
	Revision uint64 // the messages since the break are those after it
}

func (e *LostOffsetError) Error() string { return "the topic has lost the messages before this offset" }

// resumeAt returns the stored offset at which a reader continues.
func (l *log) resumeAt(shown uint64) (uint64, error) {
	stored, skippedBy := l.storedOffset(shown)
	switch {
	case skippedBy != nil:
		return 0, &LostOffsetError{skippedBy.revision - 1}
	case stored > l.next && l.mustJump():
		return 0, &LostOffsetError{l.tx.Revision}
	}
	return stored, nil
}
