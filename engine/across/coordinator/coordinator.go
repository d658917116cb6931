package coordinator

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Host is the group that a Coordinator changes.
type Host interface {
	State
	record.Store
	// Retain stores an outcome at the present revision.
	Retain(o outcome.Outcome)
	// MarkUsed remembers a committed id beyond its outcome. IsUsed finds that, for an id without an outcome.
	MarkUsed(id entry.ID)
	IsUsed(id entry.ID) (bool, error)
	// Decide applies or discards the group's own parts.
	Decide(d participant.Decide) (participant.Decided, error)
	// Run executes a part within the present item. A part that meets a mark gives a *program.Abort.
	Run(part *participant.Prepare) (Ran, error)
	// Confirm leaves a receipt for a part that Run has applied.
	Confirm(part *participant.Prepare, manifest []byte)
	// Now returns the timestamp of the present entry and the group's incarnation.
	Now() (stampMillis int64, incarnation uint64)
}

// Ran is how a part has ended. With an Abort, it has changed nothing.
type Ran struct {
	Revision uint64
	Result   value.Value
	Abort    *program.Abort
}

// Coordinator executes the operations of this package. It has all open records in memory, which
// can't be undone. So an operation never aborts after it has changed something.
type Coordinator struct {
	host   Host
	reader Reader
	open   map[entry.ID]*Record
	bytes  int
	// fence is the lowest Record.Revision that may begin. Aborting an unknown attempt raises it,
	// because that attempt's begin or conclude may still arrive. Unlike a tombstone, it never has to expire.
	fence uint64
	bans  banList
}

// Load reads the state of a group.
func (c *Coordinator) Load(host Host, space byte) error {
	*c = Coordinator{host: host, reader: Reader{host, space}, open: map[entry.ID]*Record{}}
	records, err := c.reader.Open()
	if err != nil {
		return err
	}
	for _, r := range records {
		c.open[r.ID] = r
		c.bytes += r.Size()
	}
	if c.bans, err = c.reader.Bans(); err != nil {
		return err
	}
	raw, err := host.Get([]byte{space, keyFence})
	c.fence, _ = binary.Uvarint(raw)
	return err
}

// Len returns the number of open records.
func (c *Coordinator) Len() int { return len(c.open) }

// Has reports whether an open record has reserved an id.
func (c *Coordinator) Has(id entry.ID) bool { return len(c.open) > 0 && c.open[id] != nil }

// Open returns the open records in the order of their ids.
func (c *Coordinator) Open() []*Record {
	return slices.SortedFunc(maps.Values(c.open), func(a, b *Record) int {
		return cmp.Or(cmp.Compare(a.ID.Key, b.ID.Key), cmp.Compare(a.ID.Caller, b.ID.Caller))
	})
}

// Detach closes all records of a state that becomes another group. Decisions become outcomes, and
// undecided attempts are forgotten. So are bans.
func (c *Coordinator) Detach() {
	if len(c.bans) > 0 {
		c.setBans(nil)
	}
	for _, r := range c.Open() {
		if r.Status.Decided() {
			c.retire(r.Clone())
		} else {
			c.remove(r.ID)
		}
	}
}

func refuse(code string) error { return &program.Abort{Code: code} }

// Run executes an operation. A *program.Abort is its outcome; other errors come from the store.
func (c *Coordinator) Run(name string, params value.Value) (result value.Value, err error) {
	switch name {
	case opFinish:
		c.finish([]byte(params.Field(0).Str()))
		return result, nil
	case OpConclude:
		return c.conclude(params)
	case opBan:
		return result, c.ban([]byte(params.Field(0).Str()))
	}
	r, err := Decode([]byte(params.Field(2).Str()))
	if err != nil {
		return result, refuse(program.CodeInvalid)
	}
	now, incarnation := c.host.Now()
	if params.Field(1).Uint() != incarnation {
		return result, refuse(CodeStale)
	}
	switch old := c.open[r.ID]; {
	case name == opBegin:
		return result, c.begin(r, now)
	case name == opAdopt:
		return result, c.adopt(r, now)
	case old != nil && old.Attempt == r.Attempt:
		return c.advance(name, old, r, now, params.Field(0).Int())
	case name == opAbort && r.Failure == nil:
		return result, c.forbid(r)
	}
	return result, refuse(CodeStale)
}

func (c *Coordinator) begin(r *Record, now int64) error {
	if err := c.mayBegin(r); err != nil {
		return err
	}
	r.Status, r.SinceMillis, r.DeadlineMillis = Preparing, now, now+PrepareMillis
	c.put(r)
	return nil
}

// mayBegin refuses an attempt that must not get a record.
func (c *Coordinator) mayBegin(r *Record) error {
	if err := c.checkID(r); err != nil {
		return err
	}
	used, err := c.host.IsUsed(r.ID)
	if err != nil {
		return err
	}
	switch {
	case used:
		return refuse(entry.CodeIDUsed)
	case r.Revision < c.fence:
		return refuse(CodeStale)
	case len(c.open) >= maxOpen || c.bytes >= maxOpenBytes:
		return refuse(CodeFull)
	}
	return nil
}

// checkID refuses a record whose id is in use.
func (c *Coordinator) checkID(r *Record) error {
	fingerprint, used, err := c.fingerprintOf(r.ID)
	if !used && err == nil && r.ID.Caller != "" { // it may have been sent before the group knew callers
		fingerprint, used, err = c.fingerprintOf(entry.ID{Key: r.ID.Key})
		used = used && fingerprint.Matches(r.Fingerprint)
	}
	switch {
	case !used:
		return err
	case fingerprint.Matches(r.Fingerprint):
		return refuse(CodeTaken)
	}
	return refuse(CodeReused)
}

// fingerprintOf returns the fingerprint of the document that uses an id.
func (c *Coordinator) fingerprintOf(id entry.ID) (entry.Fingerprint, bool, error) {
	if r := c.open[id]; r != nil {
		return r.Fingerprint, true, nil
	}
	o, ok, err := c.host.Outcome(id)
	return o.Fingerprint, ok, err
}

// advance takes an open attempt from its record old to the requested record r.
func (c *Coordinator) advance(name string, old, r *Record, now, holdMillis int64) (result value.Value, err error) {
	r.SinceMillis, r.DeadlineMillis = old.SinceMillis, old.DeadlineMillis
	preparing, late := old.Status == Preparing, old.Late(now)
	reliesOnParts := preparing && (name == opHold || name == opCommit)
	switch {
	case old.Status.Decided():
	case reliesOnParts && c.hasBannedPart(r):
	case name == opHold && preparing && !late:
		r.Status, r.DeadlineMillis = Prepared, now+min(holdMillis, MaxHoldMillis)
		c.put(r)
		return value.OfInt(r.DeadlineMillis), nil
	case name == opCommit && !late:
		return result, c.decide(r, Committed)
	case name == opAbort && r.Failure != nil:
		return result, c.decide(r, Aborted)
	case preparing && (name == opAbort || name == opExpire && late):
		c.remove(old.ID)
		return result, c.decideOwn(old)
	case name == opExpire && late:
		r = old.Clone()
		r.Failure = &Failure{Part: -1, Code: CodeHoldExpired, Message: "the transaction was not committed before its hold expired"}
		return result, c.decide(r, Aborted)
	}
	return result, refuse(CodeStale)
}

// forbid makes sure that an attempt without a record never begins.
func (c *Coordinator) forbid(r *Record) error {
	switch done, err := c.reader.finished(r.ID); {
	case err != nil:
		return err
	case done != nil && done.Attempt == r.Attempt:
		return refuse(CodeStale)
	}
	c.fence = max(c.fence, r.Revision+1)
	c.host.Set([]byte{c.reader.Space, keyFence}, record.AppendNumbers(nil, c.fence))
	r.Status = Aborted
	return c.decideOwn(r)
}

// adopt records a lost commit. It displaces a repetition that is still preparing.
func (c *Coordinator) adopt(r *Record, now int64) error {
	old := c.open[r.ID]
	if old == nil || old.Status.Decided() || old.Status == Prepared && old.Attempt != r.Attempt {
		if err := c.checkID(r); err != nil {
			return err
		}
	}
	r.SinceMillis = now
	return c.decide(r, Committed)
}

func (c *Coordinator) decide(r *Record, decision Status) error {
	r.Status = decision
	if err := c.decideOwn(r); err != nil {
		return err
	}
	c.put(r)
	return nil
}

// decideOwn applies the group's own parts if the record is committed, and discards them otherwise.
func (c *Coordinator) decideOwn(r *Record) error {
	if r.FirstPart(r.Coordinator) < 0 {
		return nil
	}
	decided, err := c.host.Decide(r.Decision())
	if r.Status == Committed {
		r.SetRevision(r.Coordinator, decided.Revision)
	}
	return err
}

// Decision returns what the groups must be told about an attempt that has ended.
func (r *Record) Decision() participant.Decide {
	if r.Status != Committed {
		return participant.Decide{Attempt: r.Attempt}
	}
	return participant.Decide{Attempt: r.Attempt, Commit: true, Manifest: r.Encode()}
}

// finish skips attempts that somebody else has finished.
func (c *Coordinator) finish(list []byte) {
	var room [MaxParts]uint64
	for d := record.NewDecoder(list); len(d.Rest()) > 0; {
		id, attempt := entry.ID{Key: d.Text(), Caller: d.Text()}, d.Text()
		revisions := room[:d.UpTo(MaxParts)]
		for i := range revisions {
			revisions[i] = d.Number()
		}
		r := c.open[id]
		if d.Failed() || r == nil || r.Attempt != attempt || !r.Status.Decided() || len(r.Parts) != len(revisions) {
			continue
		}
		r = r.Clone()
		for i := range r.Parts {
			r.Parts[i].Revision = revisions[i]
		}
		c.retire(r)
	}
}

// retire replaces an open record by outcomes. It changes r.
func (c *Coordinator) retire(r *Record) {
	c.remove(r.ID)
	r.Finished = true
	for i := range r.Parts {
		r.Parts[i].Document = nil
	}
	o := outcome.Outcome{ID: r.ID, Fingerprint: r.Fingerprint, Committed: r.Status == Committed, Result: []byte("null")}
	if f := r.Failure; f != nil {
		o.Code, o.Step, o.Message = f.Code, f.Step, f.Message
	}
	if o.Committed {
		c.host.MarkUsed(r.ID)
	}
	c.host.Retain(o)
	c.host.Retain(outcome.Outcome{ID: detailsID(r.ID), Committed: true, Result: r.Encode()})
}

// put stores an open record, and returns its encoding.
func (c *Coordinator) put(r *Record) []byte {
	if old := c.open[r.ID]; old != nil {
		c.bytes -= old.Size()
	}
	c.open[r.ID] = r
	c.bytes += r.Size()
	stored := r.Encode()
	c.host.Set(c.reader.key(r.ID), stored)
	return stored
}

func (c *Coordinator) remove(id entry.ID) {
	c.bytes -= c.open[id].Size()
	delete(c.open, id)
	c.host.Set(c.reader.key(id), nil)
}
