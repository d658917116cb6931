package engine

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/rows"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// partState is the group's side of transactions across groups (package participant). That of a
// speculating executor stays empty.
type partState struct {
	participant.Set
	retention *dedup.Retention
	uses      []participant.Mark // of the present item, if it is tracked
	partItem
}

// partItem is what the present item does to the participant. The Set changes only when the item
// has committed.
type partItem struct {
	tracked   bool
	request   *participant.Prepare  // nil unless it runs a part
	prepared  *participant.Prepared // the record that the prepare builds
	decided   []string              // attempts
	committed *entry.ID             // of the transaction whose changes it has applied

	admitted bool   // it has been checked against the marks before its end
	held     string // the reason, if it met one then

	checked bool            // it is an operation that must pass the marks
	spared  map[string]bool // keys of the rows that only its decided parts have kept from expiring
}

func partSubject() subject {
	return subject{
		name: "part", since: FormatServices, spaces: []byte{keyspace.Parts}, operations: participant.Operations(), passesMarks: endsBarriers,
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			return m.runPart(c.entry, c.Operation, c.NowMillis, c.judgedAt)
		},
		load:   func(m *Machine) error { return m.parts.load(m.store) },
		forked: (*Machine).discardParts,
	}
}

func partAbort(code, format string, args ...any) *program.Abort {
	return &program.Abort{Code: code, Step: program.OperationStep, Message: prose.Sprintf(format, args...)}
}

func (e *executor) runPart(b *entry.Batch, op *program.Operation, nowMillis, judgedAt int64) (value.Value, *program.Abort, error) {
	if op.Name == participant.OpPrepare {
		request := new(participant.Prepare)
		if err := participant.DecodeRequest(e.frame.Slots[0], request); err != nil {
			return value.Value{}, partAbort(program.CodeInvalid, "%v", err), nil
		}
		return e.preparePart(b, request, nowMillis, judgedAt)
	}
	var request participant.Decide
	if err := participant.DecodeRequest(e.frame.Slots[0], &request); err != nil {
		return value.Value{}, partAbort(program.CodeInvalid, "%v", err), nil
	}
	decided, err := e.decide(request)
	return decided.Value(), nil, err
}

// preparePart runs a part on top of the attempt's earlier ones, and sets all their changes aside.
func (e *executor) preparePart(b *entry.Batch, request *participant.Prepare, nowMillis, judgedAt int64) (result value.Value, abort *program.Abort, err error) {
	p, abort, err := e.resumeAttempt(request, nowMillis)
	if abort != nil || err != nil {
		return result, abort, err
	}
	e.parts.partItem = partItem{tracked: true, request: request, prepared: p}
	e.parts.use(participant.OnSchema, participant.Reads, "")
	if request.IsBarrier() {
		e.parts.use(participant.OnGroup, participant.Reads, "")
		if abort, err = e.setAside(p); abort == nil && err == nil {
			err = e.noteBarrier()
		}
		return result, abort, err
	}
	if result, abort, err = e.runProgramOf(b, request, nowMillis, judgedAt); abort == nil && err == nil {
		abort, err = e.setAside(p)
	}
	return result, abort, err
}

// runOwnPart runs the coordinating group's part within its decision. It gives way to the same
// marks and claims as a prepare. That is checked at once, because a decision can't be undone.
func (e *executor) runOwnPart(b *entry.Batch, request *participant.Prepare, nowMillis, judgedAt int64) (result value.Value, abort *program.Abort, err error) {
	e.parts.partItem = partItem{tracked: true, request: request, admitted: true}
	e.parts.use(participant.OnSchema, participant.Reads, "")
	if result, abort, err = e.runProgramOf(b, request, nowMillis, judgedAt); err != nil {
		return result, nil, err
	}
	if abort != nil {
		e.rows.Rollback()
		e.emitted.Reset()
	}
	e.parts.held = e.meetsMark(nowMillis)
	return result, abort, nil
}

// runProgramOf runs a part as its caller.
func (e *executor) runProgramOf(b *entry.Batch, request *participant.Prepare, nowMillis, judgedAt int64) (result value.Value, abort *program.Abort, err error) {
	it := request.Item()
	prog, params, ok := e.bind(e.machine.compiled, it)
	if !ok || prog.Operation != nil || prog.Over != nil || prog.ImportsInto() != nil || prog.IsSQL() {
		return result, partAbort(program.CodeInvalid, "a part must be a procedure or steps that fit the group's schema"), nil
	}
	if prog.NoPart != "" {
		return result, partAbort(program.CodeInvalid, "the procedure %s has parts: false, so no part may run it, not even through a call: "+
			"its result could be seen and then undone; send it as a transaction of its own", prog.NoPart), nil
	}
	if by := e.callers.askerOf(it, judgedAt); by.judge != nil {
		if abort := by.judge.AdmitPart(by.Who, judgedAt, prog); abort != nil {
			return result, abort, nil
		}
	}
	overhead := e.meter.Used + sourceCost*uint64(len(it.Source))
	e.prepare(b, it, prog, params, nowMillis)
	before := e.rows.Mark()
	result, abort, err = e.runFor(it, prog, judgedAt)
	e.meter.Used += overhead
	if abort != nil || err != nil {
		return result, abort, err
	}
	exceeds, err := e.exceedsQuota(before)
	if exceeds {
		abort = e.refuseAsFull()
	}
	return result, abort, err
}

// resumeAttempt applies the earlier parts of an attempt, and begins its next record.
func (e *executor) resumeAttempt(request *participant.Prepare, nowMillis int64) (*participant.Prepared, *program.Abort, error) {
	if e.machine.coordinator.IsBanned(request.Note) {
		return nil, partAbort(participant.CodeDecided, "the group that coordinates the part has been recovered since"), nil
	}
	earlier := e.parts.Find(request.Attempt)
	if earlier == nil {
		if _, found, err := findReceipt(overlayRecords{e}, e.parts.retention, request.Attempt); found || err != nil {
			return nil, partAbort(participant.CodeDecided, "the part arrived after the decision on its transaction"), err
		}
		return &participant.Prepared{
			Attempt: request.Attempt, ID: request.ID, Note: bytes.Clone(request.Note),
			SinceMillis: nowMillis, Revision: e.revision, Parts: []int{request.Index},
		}, nil, nil
	}
	if last := slices.Max(earlier.Parts); request.Index <= last {
		return nil, partAbort(program.CodeInvalid, "part %d arrived after part %d", request.Index, last), nil
	}
	p := *earlier
	p.Parts = append(slices.Clip(p.Parts), request.Index)
	p.Changes = participant.Changes{Messages: slices.Clip(p.Messages), Acks: slices.Clip(p.Acks), Timers: slices.Clip(p.Timers)}
	return &p, nil, e.applyChanges(&earlier.Changes)
}

// setAside moves the changes of the present item into a record, and stores that instead.
func (e *executor) setAside(p *participant.Prepared) (*program.Abort, error) {
	e.useWrites(savepoint{})
	p.Marks = slices.Clone(participant.Distinct(slices.Concat(p.Marks, e.parts.uses)))
	changes := e.rows.Changes(overlay.Mark{})
	for i := range changes {
		if u := &changes[i]; u.First {
			p.Rows = append(p.Rows, participant.Write{Key: []byte(u.Slot.Key), Value: bytes.Clone(u.Slot.Stored)})
		}
	}
	for _, u := range e.rows.EntryChanges(overlay.Mark{}) {
		// The records of topics and timers are made again, because others change their counters meanwhile.
		if u.Key()[0] == keyspace.Indexes {
			p.Entries = append(p.Entries, participant.Write{Key: []byte(u.Key()), Value: u.Value()})
		}
	}
	p.Emitted, p.Feed = e.emitted.Len(), bytes.Clone(e.emitted.Encoded())
	prolonged := e.prolonged()
	e.rows.Rollback()
	e.emitted.Reset()
	record := participant.Encode(p)
	if p.Bytes = len(record); p.Bytes > participant.MaxBytes {
		return partAbort(program.CodeLimitExceeded, "the parts in one group may keep at most %d bytes of changes and marks; use fewer rows at once", participant.MaxBytes), nil
	}
	overlayRecords{e}.Set(preparedKey(p.Attempt), record)
	return nil, e.spare(prolonged)
}

// decide applies or discards the parts of an attempt within the present item. An item may commit
// only one attempt, because the change feed has one id for each revision.
func (e *executor) decide(request participant.Decide) (participant.Decided, error) {
	records, p := overlayRecords{e}, e.parts.Find(request.Attempt)
	if p == nil || slices.Contains(e.parts.decided, request.Attempt) {
		if r, found, err := findReceipt(records, e.parts.retention, request.Attempt); found || err != nil {
			return r.Decided, err
		}
	}
	d := participant.Decided{Status: participant.Aborted, Revision: e.revision}
	if p != nil {
		if err := e.release(p); err != nil {
			return d, err
		}
	}
	switch {
	case request.Commit && p == nil:
		d.Status = participant.Missing
	case request.Commit:
		d.Status, e.parts.committed = participant.Committed, &p.ID
		if err := e.applyChanges(&p.Changes); err != nil {
			return d, err
		}
	}
	if p != nil {
		d.Parts = len(p.Parts)
		records.Set(preparedKey(p.Attempt), nil)
		e.parts.decided = append(e.parts.decided, p.Attempt)
	}
	e.leaveReceipt(&participant.Receipt{Attempt: request.Attempt, Decided: d, Manifest: request.Manifest})
	return d, nil
}

func (e *executor) leaveReceipt(r *participant.Receipt) {
	key, receipt := receiptKey(e.parts.retention.Bucket(), r.Attempt), participant.Encode(r)
	overlayRecords{e}.Set(key, receipt)
	e.parts.retention.Charge(len(key) + len(receipt))
}

// release ends what an attempt does besides its marks. Its changes must not be applied yet.
func (e *executor) release(p *participant.Prepared) error {
	if p.Bars() {
		if err := e.noteBarrier(); err != nil {
			return err
		}
	}
	return e.stopSparing(p)
}

// noteBarrier tells the topics that a barrier begins or ends.
func (e *executor) noteBarrier() error {
	cost, err := topic.NoteBarrier(overlayRecords{e}, e.machine.topicEnv(), e.parts.Barred())
	e.meter.Used += cost
	return err
}

// applyChanges makes prepared changes those of the present item.
func (e *executor) applyChanges(c *participant.Changes) error {
	for _, w := range c.Rows {
		if err := e.applyRow(w); err != nil {
			return fmt.Errorf("apply a prepared row: %w", err)
		}
	}
	for _, w := range c.Entries {
		overlayRecords{e}.Set(w.Key, w.Value)
	}
	e.emitted.AddEncoded(c.Emitted, c.Feed)
	e.meter.Used += uint64(len(c.Rows)*rowPutCost + len(c.Entries)*entryPutCost)
	env := e.machine.topicEnv()
	for _, m := range c.Messages {
		cost, err := topic.EmitPrepared(overlayRecords{e}, env, m.Topic, topic.Draft{Key: m.Key, Value: m.Value, DelayMillis: m.DelayMillis})
		if e.meter.Used += cost; err != nil {
			return err
		}
	}
	cost, err := topic.AckPrepared(overlayRecords{e}, env, c.Acks)
	if e.meter.Used += cost; err != nil {
		return err
	}
	return e.applyTimers(c.Timers)
}

// applyRow writes a row that keeps the revision of its prepare, but appears only now.
func (e *executor) applyRow(w participant.Write) error {
	t := e.machine.compiled.TableByID(keyspace.NumberOf(string(w.Key)))
	s, err := e.rows.Row(t, w.Key)
	if err != nil {
		return err
	}
	e.written += len(w.Key) + len(w.Value)
	if w.Value == nil {
		e.rows.Write(s, value.Value{}, 0, nil)
		return nil
	}
	stored, err := rows.AppearingAt(w.Value, e.revision)
	if err != nil {
		return err
	}
	row, revision, err := keyspace.DecodeRowIn(e.rows.Values(), stored, t)
	if err != nil {
		return err
	}
	e.rows.Write(s, row, revision, stored)
	return e.lowerFloor(t, row)
}

// feedID returns the id under which the change feed shows the present item. Readers know a
// transaction across groups by its own id, not by that of its decide.
func (p *partState) feedID(item []byte) []byte {
	if p.committed == nil {
		return item
	}
	return keyspace.AppendID(nil, *p.committed)
}
