package engine

import (
	"bytes"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
)

// begin starts an item. What it uses is only noted if there is something to conflict with.
func (p *partState) begin() {
	p.partItem, p.uses = partItem{tracked: !p.Idle()}, p.uses[:0]
}

func (p *partState) use(kind participant.Kind, mode participant.Mode, key string) {
	if p.tracked {
		p.uses = append(p.uses, participant.Mark{Kind: kind, Mode: mode, Key: key})
	}
}

func (p *partState) read(kind participant.Kind, key []byte) {
	if p.tracked {
		p.use(kind, participant.Reads, string(key))
	}
}

func (p *partState) scan(t *schema.Table) {
	if p.tracked {
		p.read(participant.OnTable, keyspace.Prefix(keyspace.Rows, t.ID))
	}
}

func (p *partState) emit(t *schema.Topic, d topic.Draft) {
	if r := p.prepared; r != nil {
		r.Messages = append(r.Messages, participant.Message{Topic: t.Name, Key: d.Key, Value: bytes.Clone(d.Value), DelayMillis: d.DelayMillis})
	}
}

// guardsHolds reports whether the marks apply to every subject. Only the machine's own executor may ask.
func (e *executor) guardsHolds() bool { return e.machine.format >= FormatGuards }

// meetsBarrier is called before an operation runs, because not all of its writes can be undone. If it
// returns true, the operation must not run. In either case admit checks what the operation has used.
func (e *executor) meetsBarrier() bool {
	p := &e.parts
	if !p.tracked || !e.guardsHolds() {
		return false
	}
	p.checked = true
	p.use(participant.OnGroup, participant.WritesWithin, "")
	return p.Barred()
}

// HasBarrier reports whether a prepared barrier holds all writes.
func (m *Machine) HasBarrier() bool { return m.parts.Barred() }

// HoldsAck reports whether a prepared part has acknowledged a message (topic.MessageOf).
func (p *partState) HoldsAck(message string) bool {
	return p.Has(participant.Mark{Kind: participant.OnDelivery, Mode: participant.Writes, Key: message})
}

// Disturb notes that an operation changes a message (topic.MessageOf) or all those of a consumer.
func (p *partState) Disturb(name string) { p.use(participant.OnDelivery, participant.Writes, name) }

// markAck marks the message of an ack step, so that nothing else settles it, and its consumer, so
// that nothing forgets it.
func (e *executor) markAck(receipt string) {
	p := &e.parts
	if !p.tracked {
		return
	}
	if e.guardsHolds() {
		p.use(participant.OnDelivery, participant.WritesWithin, topic.ConsumerOf(receipt))
	}
	p.use(participant.OnDelivery, participant.Writes, topic.MessageOf(receipt))
	p.use(participant.OnGroup, participant.WritesWithin, "")
	if r := p.prepared; r != nil {
		r.Acks = append(r.Acks, receipt)
	}
}

// timer marks the id of a delayed call.
func (p *partState) timer(id string) {
	p.use(participant.OnTimer, participant.Writes, id)
	p.use(participant.OnGroup, participant.WritesWithin, "")
}

// heldSince checks a piece of an operation against the marks, after it has run.
func (e *executor) heldSince(from savepoint) bool {
	p := &e.parts
	if !p.tracked {
		return false
	}
	e.useWrites(from)
	_, ok := p.Admit(participant.Distinct(p.uses), nil, program.CeilMillis(e.tx.Now))
	p.uses = p.uses[:0]
	return !ok
}

// useWrites notes the changes of the present item since a savepoint.
func (e *executor) useWrites(from savepoint) {
	changes := e.rows.Changes(from.rows)
	if len(changes) > 0 || e.emitted.Len() > from.emitted.Len() {
		e.parts.use(participant.OnGroup, participant.WritesWithin, "")
	}
	for i := range changes {
		key := changes[i].Slot.Key
		e.parts.use(participant.OnTable, participant.WritesWithin, key[:keyspace.PrefixBytes])
		e.parts.use(participant.OnRow, participant.Writes, key)
	}
	for _, c := range e.rows.EntryChanges(from.rows) {
		if key := c.Key(); key[0] == keyspace.Indexes && tableOfUnique(e.machine.compiled, key) != nil {
			e.parts.use(participant.OnUnique, participant.Writes, key)
		}
	}
}

// tableOfUnique returns the table of an index entry; nil unless the index is unique.
func tableOfUnique(c *program.Compiled, key string) *schema.Table {
	id := keyspace.NumberOf(key)
	for _, t := range c.Tables {
		if slices.ContainsFunc(t.Indexes, func(x *schema.Index) bool { return x.ID == id && x.Unique }) {
			return t
		}
	}
	return nil
}

// admit checks a tracked item against the marks after it has run. If it is held, admit undoes it
// and says why. That includes an abort, because the decision may remove its reason.
func (e *executor) admit(prog *program.Program, o *outcome.Outcome) (held string) {
	p := &e.parts
	if p.admitted {
		held = p.held
	} else if o.Committed && p.prepared != nil && !p.Fits(p.prepared) {
		held = "the group has too many prepared parts; commit or abort some transactions across groups, or try again"
	} else if prog.Operation == nil || p.request != nil || p.checked {
		if p.request == nil && len(e.rows.EntryChanges(overlay.Mark{})) > 0 && e.guardsHolds() {
			p.use(participant.OnGroup, participant.WritesWithin, "") // an import or a run may write only its progress
		}
		held = e.meetsMark(o.TimeMillis)
	}
	switch {
	case held != "":
		e.rows.Rollback()
		e.emitted.Reset()
		e.revision--
	case o.Committed && p.prepared != nil:
		p.Put(p.prepared)
	case o.Committed:
		for _, attempt := range p.decided {
			p.Remove(attempt)
		}
	}
	return held
}

// meetsMark returns why the present item must wait, or "". It changes the claims.
func (e *executor) meetsMark(nowMillis int64) string {
	e.useWrites(savepoint{})
	if use, ok := e.parts.Admit(participant.Distinct(e.parts.uses), e.parts.request, nowMillis); !ok {
		return heldMessage(e.machine.compiled, use)
	}
	return ""
}

// wouldWait returns why an import would have to wait if it kept its writes and its progress, or "".
func (e *executor) wouldWait() string {
	p := &e.parts
	if !p.tracked {
		return ""
	}
	defer func(n int) { p.uses = p.uses[:n] }(len(p.uses))
	e.useWrites(savepoint{})
	p.use(participant.OnGroup, participant.WritesWithin, "")
	if i := slices.IndexFunc(p.uses, p.Forbids); i >= 0 {
		return heldMessage(e.machine.compiled, p.uses[i])
	}
	return ""
}

// holds reports whether prepared parts keep an entry from changing the schema or a task.
func (p *partState) holds(kind participant.Kind, key string, nowMillis int64) bool {
	_, ok := p.Admit([]participant.Mark{{Kind: kind, Mode: participant.Writes, Key: key}}, nil, nowMillis)
	return !ok
}

// heldEntry is the reason for an entry that the participant holds.
func heldEntry(what string) outcome.Outcome {
	return outcome.Outcome{Code: outcome.CodeHeld, Message: what + " can't change while a transaction across groups uses it" + heldAdvice}
}

const heldAdvice = "; try again, or see lockstep status for transactions in doubt"

// heldMessage names no keys, because the caller may lack the right to see them.
func heldMessage(c *program.Compiled, use participant.Mark) string {
	what := "the group"
	switch use.Kind {
	case participant.OnSchema:
		return "a schema change is waiting for earlier transactions across groups" + heldAdvice
	case participant.OnTable:
		what = "rows of " + c.TableByID(keyspace.NumberOf(use.Key)).Name
	case participant.OnRow:
		what = "a row of " + c.TableByID(keyspace.NumberOf(use.Key)).Name
	case participant.OnUnique:
		what = "a unique value of " + tableOfUnique(c, use.Key).Name
	case participant.OnSequence:
		what = "the next number of " + c.TableByID(counter(use.Key).table()).Name
	case participant.OnTask:
		what = "a task"
	case participant.OnTimer:
		what = "a delayed call"
	case participant.OnDelivery:
		what = "the message of an ack step"
	}
	return "a transaction across groups holds " + what + heldAdvice
}
