package outcome

import (
	"fmt"

	"lockstep/engine/entry"
)

// Kind is the kind of a reply.
type Kind byte

// The kinds of replies.
const (
	// Executed: this entry executed the transaction; the outcome is new.
	Executed Kind = 1
	// Duplicate: an earlier entry executed it; the outcome is the recorded one.
	Duplicate Kind = 2
	// KeyReused: the id was used for another document or with other claims (422 idempotency_key_reused). It
	// had no effect.
	KeyReused Kind = 3
	// StaleSchema: the item was typed against an old schema. It had no effect; type the
	// document again and order it under the same id.
	StaleSchema Kind = 4
	// Expired: the id is below its router's window, or its outcome is no longer retained.
	// It had no effect.
	Expired Kind = 5
	// Deferred: earlier items have reached the limit of the entry, in cost or in bytes.
	// The item was not executed. The primary orders it again, so this reply never
	// leaves the primary.
	Deferred Kind = 6
	// Held: it met a mark of a transaction across groups. It had no effect and may be ordered
	// again. The outcome has only CodeHeld and a message. With CodeStale, it is a SQL transaction
	// whose reads give other rows now. It must be evaluated again, and Step has the key of that read.
	// With CodeFull, it would add data to a group that has reached its quota, so waiting doesn't help.
	Held Kind = 7
	// Fenced: its caller is a former holder of a task. It had no effect, and its id is still free.
	Fenced Kind = 8
	// Used: its id has committed, and that outcome has ended. It had no effect. Only format 10 gives this reply.
	Used Kind = 9
)

// The codes of the reply Held.
const (
	CodeHeld  = "row_held"
	CodeStale = "contended"
	CodeFull  = "group_full"
)

func (k Kind) hasOutcome() bool { return k == Executed || k == Duplicate || k == Held }

// Reply tells the proposer of an entry what became of one of its items.
type Reply struct {
	Kind    Kind
	Outcome Outcome // of Executed, Duplicate and Held
}

// IsFull reports whether the group's quota has refused the item.
func (v *Reply) IsFull() bool { return v.Kind == Held && v.Outcome.Code == CodeFull }

// AppendReply appends the binary form, in which routers send replies to each other.
func AppendReply(dst []byte, v *Reply) []byte {
	dst = append(dst, byte(v.Kind))
	if v.Kind.hasOutcome() {
		dst = v.Outcome.Append(dst)
	}
	return dst
}

// DecodeReply decodes the reply to an item at the start of src. The result refers to
// src.
func DecodeReply(src []byte, id entry.ID) (v Reply, rest []byte, err error) {
	if len(src) == 0 || src[0] < byte(Executed) || src[0] > byte(Used) || src[0] == byte(Deferred) {
		return Reply{}, nil, fmt.Errorf("%w: kind of reply", ErrCorrupt)
	}
	v.Kind, rest = Kind(src[0]), src[1:]
	if v.Kind.hasOutcome() {
		v.Outcome, rest, err = Decode(rest, id)
	}
	return v, rest, err
}
