package topic

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// Env is what this package needs to know of the group.
type Env struct {
	Schema  *program.Compiled // nil before the first
	Filters *Filters          // a Reader needs none
	// Every key begins with one of these bytes and the four bytes of a topic's id.
	MessageSpace, StateSpace byte

	Revision, Incarnation uint64
	NowMillis             int64 // tx.now
	StampMillis           int64 // the primary's time at the last entry
	ClockMillis           int64 // the clock that can't jump
	TickedMillis          int64 // what it has missed while the group was quiet
	KeepIDsMillis         int64 // by the sum of both

	Guards    bool  // the group has format 7
	KeepsMark bool  // the group has format 9; see PauseMark
	Safe      bool  // the group has format 10
	Recreated bool  // an earlier group had its name
	Parts     Parts // nil: they hold nothing
	// KeepsUsedIDs means that an id stays used after its record has ended.
	KeepsUsedIDs bool
	// FullUntil is the last revision at which the group's quota refused data. Deliveries up to it count no failure,
	// because their work may have been refused.
	FullUntil uint64
	// Paused reports whether the group's timers are paused. Old messages then stay. It may be nil.
	Paused func() (bool, error)

	Sender Sender // of the present operation

	overfill bool // appends ignore max_size
}

// In Env.StateSpace, one of these bytes follows the topic's id. They are part of the format on disk.
const (
	keyHeader   = 'h' // the topic's counters
	keyNames    = 'n' // the names of its consumers
	keyConsumer = 'c' // name → consumer
	keyID       = 'i' // a sender's id → idUse
	keyIDsByAge = 'a' // queue of lists of those ids
	keyUsed     = 'u' // the hash of a sender's id → 0
	keyGarbage  = 'g' // queue of areas that nobody uses any more
	keyArea     = 'z' // number of an area, then one of the bytes below

	// An area has records of one consumer that become garbage together.
	areaPending = 'p' // queue of pending messages by offset
	areaReady   = 'r' // queue of the ready ones by offset
	areaLeased  = 'l' // queue of the leased ones by expiry
	areaDelayed = 'w' // queue of the delayed ones by time
	areaLine    = 'k' // a message's key → the line of pending messages with that key
	areaCopy    = 'm' // offset → a redriven message that the topic no longer has
	areaDead    = 'd' // queue of dead messages by offset
	areaSpan    = 's' // the last offset of a span → its first
)

// subkey returns a new key below a prefix.
func subkey(prefix []byte, kind byte, name string) []byte {
	key := make([]byte, 0, len(prefix)+1+len(name))
	return append(append(append(key, prefix...), kind), name...)
}

// numbered returns a new key that sorts by some numbers.
func numbered(prefix []byte, parts ...uint64) []byte {
	key := append(make([]byte, 0, len(prefix)+8*len(parts)), prefix...)
	for _, n := range parts {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return key
}

var errDamaged = errors.New("a record of a topic is damaged or missing")

// txn is the access of one call to the store. It counts the cost, and keeps the first error of the
// store: after that, reads find nothing, the budget is spent, and end returns the error.
type txn struct {
	Env
	source record.Source
	store  record.Store // nil in a Reader
	cost   uint64
	err    error
	logs   []*log // that were opened
}

// update runs f and then stores the topics and consumers that it has changed.
func update(s record.Store, env Env, f func(*txn) error) (cost uint64, err error) {
	tx := &txn{Env: env, source: s, store: s}
	if err = f(tx); err == nil {
		for _, l := range tx.logs {
			l.save()
		}
	}
	return tx.cost, tx.end(err)
}

// end prefers an error of the store, because an abort may only be its consequence.
func (tx *txn) end(err error) error {
	if tx.err != nil {
		return tx.err
	}
	return err
}

func (tx *txn) spent() bool { return tx.cost >= budget || tx.err != nil }

// expect notes damage at a key unless ok is set. It returns ok.
func (tx *txn) expect(ok bool, key []byte) bool {
	if !ok && tx.err == nil {
		tx.err = fmt.Errorf("%w: key %x", errDamaged, key)
	}
	return ok
}

func (tx *txn) charge(fixed uint64, key, raw []byte) {
	tx.cost += fixed + uint64(len(key)+len(raw))/bytesPerUnit
}

// load reads a record and returns its stored form, nil if there is none.
func (tx *txn) load(key []byte, r storable) (raw []byte) {
	if tx.err == nil {
		raw, tx.err = tx.source.Get(key)
	}
	if tx.charge(getCost, key, raw); raw == nil || !tx.expect(decode(raw, r), key) {
		return nil
	}
	return raw
}

func (tx *txn) get(key []byte, r storable) bool { return tx.load(key, r) != nil }

func (tx *txn) set(key, raw []byte) {
	tx.charge(setCost, key, raw)
	tx.store.Set(key, raw)
}

func (tx *txn) put(key []byte, r storable) { tx.set(key, encode(r)) }

func (tx *txn) putIfChanged(key []byte, r storable, before []byte) {
	if raw := encode(r); !bytes.Equal(raw, before) {
		tx.set(key, raw)
	}
}

func (tx *txn) delete(key []byte) { tx.set(key, nil) }

func (tx *txn) scan(prefix, from []byte, visit func(key, raw []byte) bool) {
	if tx.err != nil {
		return
	}
	tx.cost += scanCost
	tx.err = tx.end(tx.source.Scan(prefix, from, func(key, raw []byte) bool {
		tx.charge(nextCost, key, raw)
		return visit(key, raw)
	}))
}

// statePrefix begins the keys of a topic's state.
func (e *Env) statePrefix(t *schema.Topic) []byte {
	return binary.BigEndian.AppendUint32([]byte{e.StateSpace}, t.ID)
}

// declared returns the topics of the schema.
func (e *Env) declared() []*schema.Topic {
	if e.Schema == nil {
		return nil
	}
	return e.Schema.Topics
}

func abort(code, format string, args ...any) error {
	return &program.Abort{Code: code, Message: prose.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error { return abort(program.CodeInvalid, format, args...) }

// quote shows a user's text in a message. It escapes all but ASCII, because what is printable
// changes with the version of Unicode.
func quote(text string) string { return fmt.Sprintf("%+q", clip(text, 160)) }

func clip(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size], "") + "…"
}
