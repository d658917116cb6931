package engine

import (
	"cmp"
	"errors"

	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// timerCost is the cost of reading and changing a timer.
const timerCost = entryGetCost + 3*entryPutCost

// senderCost is the cost of storing or reading the rights that a delayed call keeps.
func senderCost(stored string) uint64 { return uint64(len(stored)) / 4 }

func timerSubject() subject {
	return subject{
		name: "timer", since: FormatTimers, spaces: []byte{timer.Space}, operations: timer.Operations(),
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			if c.Name == "timer.retry" || c.Name == "timer.forget" || c.Name == "timer.forget_if" || c.Name == "timer.put" {
				m.parts.timer(c.Params.Field(0).Str())
			}
			result, err := timer.Execute(timerHost{&m.executor, c}, c.Operation, c.Params)
			if err == nil {
				err = m.loadFiles() // they share the pause
			}
			return m.endOperation(result, timerCost, err)
		},
		newSchema: func(m *Machine, old *program.Compiled) error {
			return m.updateTimers(func(w *timer.Writer) error {
				w.Declare(old, m.format >= FormatGuards)
				return nil
			})
		},
		paused: func(m *Machine) error {
			if m.change != nil && m.change.next.MakesCalls() {
				return m.updateTimers((*timer.Writer).Pause)
			}
			return m.pauseTimers()
		},
		skipped: (*Machine).pauseTimers, // the call would come again at once
		dependants: func(v *View, next *program.Compiled, stop <-chan struct{}) ([]schema.Dependant, error) {
			calls, err := callDependants(v, next, stop)
			if err != nil {
				return nil, err
			}
			rows, err := v.returningRows(next)
			return append(calls, rows...), err
		},
	}
}

// pausedIn returns a function that reports whether timers are paused. Old files and messages then stay.
func pausedIn(records record.Source) func() (bool, error) {
	return func() (bool, error) {
		r := timer.Reader{Source: records}
		paused := r.Summary().Paused
		return paused, r.Err()
	}
}

func (m *Machine) pauseTimers() error { return m.updateTimers((*timer.Writer).PauseAll) }

// timerHost lets package timer use an executor for one operation.
type timerHost struct {
	*executor
	*opCall
}

func (h timerHost) Timers(change func(*timer.Writer) error) error { return h.updateTimers(change) }

func (e *executor) updateTimers(change func(*timer.Writer) error) error {
	return timer.Update(overlayRecords{e}, e.machine.compiled, e.machine.nowMillis, e.revision, change)
}

func (h timerHost) KeepsFailedRuns() bool { return h.machine.format >= FormatSafety }

func (h timerHost) CallOf(s *program.Schedule, dueMillis int64) (program.Call, *program.Abort) {
	h.tx.Due, _ = value.TimestampOfMillis(dueMillis)
	call, abort := s.Call(&h.tx, &h.meter)
	call.DueMillis = dueMillis
	return call, abort
}

// Make gives the call the limits of a whole transaction.
func (h timerHost) Make(c *program.Call) (end timer.Attempt, err error) {
	e, before, spent := h.executor, h.savepoint(), h.meter.Used
	prog, params, abort := e.machine.compiled.Bind(c)
	if end.Abort = abort; abort == nil {
		e.prepare(h.entry, h.item, prog, params, h.NowMillis)
		e.tx.Due, _ = value.TimestampOfMillis(c.DueMillis)
		if end.Abort, err = h.runCall(c, prog); err != nil {
			return end, err
		}
		e.meter.Used += spent
	}
	if c.ID != "" {
		e.parts.timer(c.ID)
	}
	return h.settle(end, before, overlay.Mark{}) // the stored call is gone, which makes room for its successor
}

// settle undoes a call that has aborted or is held. A full group holds it if the data has grown since a mark.
func (h timerHost) settle(end timer.Attempt, before savepoint, growsSince overlay.Mark) (timer.Attempt, error) {
	if end.Abort != nil {
		h.rollbackTo(before)
	}
	exceeds, err := h.exceedsQuota(growsSince)
	if end.Held = h.heldSince(before) || exceeds && end.Abort == nil; end.Held {
		h.forgetSince(before)
		h.rollbackTo(before)
	}
	return end, err
}

func (h timerHost) RemoveExpired(t *schema.Table, rows int) (int, error) { return h.sweep(t, rows) }

// runCall runs the prepared program of a call.
func (h timerHost) runCall(c *program.Call, prog *program.Program) (*program.Abort, error) {
	_, abort, err := h.observed(cmp.Or(entry.ID{Key: c.ID}, h.item.ID), prog, func() (value.Value, *program.Abort, error) {
		abort, err := h.runAsSender(c, prog)
		return value.Value{}, abort, err
	})
	return abort, err
}

// runAsSender runs a call as its sender, or as the group if it has none.
func (h timerHost) runAsSender(c *program.Call, prog *program.Program) (*program.Abort, error) {
	if access.AsGroup(c.Sender) {
		h.asker = asker{asGroup: c.Sender}
		_, abort, err := h.executor.run(h.item, prog, access.GroupPass(c.Sender, h.machine.compiled).Over(h.executor))
		return abort, err
	}
	by, err := askerOfCall(&h.senders, c, h.machine.compiled)
	if err != nil {
		return nil, err
	}
	by.judge.WithUpkeep(h.callers.format >= FormatUpkeep)
	prog.SetCaller(&h.frame, by.value())
	_, abort, err := h.runAs(by, h.item, prog)
	h.meter.Used += senderCost(c.Sender)
	return abort, err
}

// actsForAll reports whether the asker is the group or an unrestricted caller, and so no tenant.
func (a *asker) actsForAll() bool {
	unrestricted := a.judge == nil || a.judge.Free(a.Who, a.nowMillis)
	return unrestricted && a.Who.User().Name == ""
}

// tenant returns the user or the caller with a custom role for whom the asker acts. A call that runs as
// the group acts for the one who has caused it.
func (a *asker) tenant() (by access.Actor, found bool) {
	if cause, found := access.CauseOf(a.asGroup); found {
		return cause, true
	}
	return a.Actor(), !a.actsForAll()
}

// mayEnd checks that the asker may replace or forget a delayed call. shared is that of the step.
func (e *executor) mayEnd(old *program.Call, shared bool) *program.Abort {
	by, isTenant := e.asker.tenant()
	switch {
	case !isTenant || shared || e.callers.format < FormatTenants:
	case e.machine.language >= lang.SafetyVersion && access.BelongsToAnother(old.Sender, by):
		return &program.Abort{Code: access.Code, Message: "the delayed call with this id belongs to another caller, or has other claims; " +
			"put the tenant or the user into the id, or add shared to the procedure's step if several callers are meant to use it"}
	case access.RunsAsAnother(old.Sender, by):
		return &program.Abort{Code: access.Code, Message: "the delayed call with this id runs as another caller, or with other claims; " +
			"all callers share these ids, so put the tenant or the user into them; a writer without a user can end any call"}
	}
	return nil
}

// mayDelay checks that the caller could make a call itself. A call that runs as the group escapes the
// conditions on rows, so only a procedure may store or displace one in spite of them.
func (e *executor) mayDelay(c *program.Call) *program.Abort {
	by := &e.asker
	if by.judge == nil || by.judge.Free(by.Who, by.nowMillis) {
		if by.judge != nil && by.inline {
			return by.judge.AdmitDisplacing(by.Who, c)
		}
		return nil
	}
	prog, params, abort := e.machine.compiled.Bind(c)
	if abort != nil {
		return &program.Abort{Code: access.Code, Message: "the delayed call with this id no longer fits the schema; an operator can forget it"}
	}
	return by.judge.AdmitDelayed(&access.Request{
		Who: by.Who, NowMillis: by.nowMillis, Program: prog, Inline: by.inline && !access.SentBy(c.Sender, by.Who), Params: params, Meter: &e.meter, Lookups: &e.lookups,
	})
}

// Later stores the call of a later step. A procedure's call is the decision of the schema's author,
// and runs as the group unless it has run_as. One in a caller's own steps runs as that caller.
func (e *executor) Later(c *program.Call) (*program.Abort, error) {
	by, guards := &e.asker, e.callers.guards()
	switch {
	case (by.inline && guards || c.AsCaller) && by.Name != "" && by.judge != nil:
		c.Sender = by.judge.Sender(by.Who)
		if at, _ := e.machine.compiled.Procedure(c.Procedure); e.machine.compiled.Procs[at].Private {
			var abort *program.Abort
			if c.Sender, abort = access.PrivateSender(c.Sender, c.Within); abort != nil {
				return abort, nil
			}
		}
		if abort, _ := e.chargeStep(senderCost(c.Sender), nil); abort != nil {
			return abort, nil
		}
	case !by.inline && (guards || e.machine.language >= lang.ApplicationsVersion): // that language has private procedures
		c.Sender = e.groupSender()
	}
	if abort := e.mayDelay(c); abort != nil {
		return abort, nil
	}
	_, abort, err := e.replaceCall(c.ID, c, c.Shared)
	return abort, err
}

// groupSender returns the sender of a call that the present program delays as the group.
func (e *executor) groupSender() string {
	by := &e.asker
	if by.judge == nil {
		return cmp.Or(by.asGroup, program.BySchema)
	}
	sender := by.judge.GroupSender(by.Who, by.nowMillis)
	if e.callers.format < FormatTenants || by.actsForAll() {
		return sender
	}
	return access.WithCause(sender, by.Actor())
}

// Forget deletes the call of a forget step.
func (e *executor) Forget(id string, shared bool) (bool, *program.Abort, error) {
	return e.replaceCall(id, nil, shared)
}

// replaceCall gives an id to another call, or to none. The schema decides which ids its procedures
// use. A caller's own steps can only take the id of a call that the caller could have made.
// A user takes the id of somebody else's call only if the step says that it is shared.
func (e *executor) replaceCall(id string, c *program.Call, shared bool) (found bool, abort *program.Abort, err error) {
	e.parts.timer(id)
	if r := e.parts.prepared; r != nil {
		r.Timers = append(r.Timers, participant.Write{Key: []byte(id), Value: timer.EncodeCall(c)})
	}
	abort, err = e.chargeStep(timerCost, e.updateTimers(func(w *timer.Writer) error {
		old := w.Call(id)
		if old != nil && old.Row != nil {
			return &program.Abort{Code: program.CodeConflict, Message: "this id belongs to a row that a schedule has set aside; use another id"}
		}
		if found = old != nil; found && e.asker.inline {
			if by := &e.asker; by.judge != nil && access.OwnersDiffer(old.Sender, by.Who) && !by.judge.Free(by.Who, by.nowMillis) {
				return &program.Abort{Code: access.Code, Message: "the delayed call with this id belongs to somebody else; use another id, or put the step into a procedure"}
			}
			if refused := e.mayDelay(&old.Call); refused != nil {
				return refused
			}
		}
		if found {
			if refused := e.mayEnd(&old.Call, shared); refused != nil {
				return refused
			}
		}
		w.Replace(old, c)
		if c != nil && !found && e.tx.Due.IsNull() {
			e.arrivals.Calls++
		}
		return w.CheckRoom()
	}))
	return found, abort, err
}

// applyTimers makes the changes that a part has prepared. The room was checked then.
func (e *executor) applyTimers(changes []participant.Write) error {
	if len(changes) == 0 {
		return nil
	}
	e.meter.Used += uint64(len(changes)) * timerCost
	return e.updateTimers(func(w *timer.Writer) error {
		for _, change := range changes {
			c, err := timer.DecodeCall(string(change.Key), change.Value)
			if err != nil {
				return err
			}
			w.Replace(w.Call(string(change.Key)), c)
		}
		return nil
	})
}

// Arrivals counts the work that clients have created for timers since a Machine was opened.
// It is not replicated. A primary
// uses it to keep up with its clients.
type Arrivals struct {
	Calls int64 // delayed calls
	Rows  int64 // new rows that expire
}

// Arrivals returns the present counts.
func (m *Machine) Arrivals() Arrivals { return m.arrivals }

// Agenda returns the work of timers at a time, with up to maxCalls delayed calls. Unlike a View, it
// needs no commit, and it remembers where the store has only deleted keys. It affects no result.
func (m *Machine) Agenda(nowMillis int64, maxCalls int) (timer.Agenda, error) {
	if m.format < FormatTimers || m.compiled == nil {
		return timer.Agenda{}, nil
	}
	records := overlayRecords{&m.executor}
	r := timer.Reader{Source: records, Schema: m.compiled, KeepsClocks: m.format >= FormatGuards}
	a, err := r.Agenda(nowMillis, maxCalls), error(nil)
	a.Expiries, err = firstExpiries(records, m.compiled)
	return a, errors.Join(r.Err(), err)
}

// Timers reads the schedules and delayed calls of the view. It checks no rights.
func (v *View) Timers() *timer.Reader {
	return &timer.Reader{Source: v.Records(), Schema: v.compiled, KeepsClocks: v.pos.Format >= FormatGuards}
}
