package engine

import (
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// DryRunOptions has what the log's entry would give a transaction.
type DryRunOptions struct {
	ID         string // only for tx.id: it is neither looked up nor recorded
	Who        access.Who
	Judge      *access.Judge // for the view's schema; nil: the group's own access table decides
	TimeMillis int64
	Seed       [16]byte
	Trace      bool
	// ReadsSchema says that the caller may read the schema, which the group's access table doesn't decide.
	ReadsSchema bool
	Restores    bool // as in entry.Item
}

// DryRun executes a procedure or steps as the next transaction after the view, and reports what
// that would do. A caller without the rights gets an abort with access.Code. The transaction must be
// typed against the view's schema.
func (v *View) DryRun(t *program.Typed, o DryRunOptions) (*DryRun, error) {
	m, err := v.scratchMachine(o.Judge)
	if err == nil { // only steps need these
		err = errors.Join(m.tasks.load(m.store), m.loadFeed(), m.loadQuota())
	}
	if err != nil {
		return nil, fmt.Errorf("prepare a dry run: %w", err)
	}
	it := entry.Item{ID: entry.ID{Key: o.ID, Caller: o.Who.Name}, Token: o.Who.Token, Proc: int32(t.Proc), Params: t.Params, Source: t.Source}
	it.Restores = o.Restores
	prog, params, ok := m.bind(m.compiled, &it)
	if !ok || prog.Operation != nil || prog.Over != nil || prog.ImportsInto() != nil {
		return nil, &InputError{"dry_run", "it takes a procedure or steps; try a run's procedure with the params of one row, and an import with lockstep import --dry-run"}
	}
	d := &DryRun{DryRun: true, Revision: m.revision, CostLimit: program.CostLimit}
	by := m.access.askerOf(&it, o.TimeMillis)
	if a := by.mayTry(prog, params); a != nil {
		d.Status, d.Code, d.Step, d.Message = WouldAbort, a.Code, a.Step, a.Message
		return d, nil
	}
	if o.Trace {
		m.journal = &program.Journal{OnlyInline: !o.ReadsSchema && !by.User().Inspected}
		m.trace = func(*program.Trace) { d.Trace, d.Omitted.Trace = m.journal.Steps, m.journal.Omitted }
	}
	// The executor lists messages and timers only for a part.
	m.parts.partItem = partItem{tracked: true, prepared: new(participant.Prepared)}
	end, err := m.try(&it, prog, params, o)
	if err != nil {
		return nil, err
	}
	d.Held = m.meetsMark(m.nowMillis)
	full, err := m.exceedsQuota(overlay.Mark{})
	if err != nil {
		return nil, err
	}
	if full {
		d.Held = fullMessage
	}
	err = d.describe(&m.executor, &end)
	d.withhold(by, m.compiled)
	if o.Trace && m.journal.Withheld {
		d.Withheld = append(d.Withheld, "the steps of procedures need the right to read the schema, which the role reader has")
	}
	return d, err
}

// try executes an item on a scratch machine, as the next transaction.
func (m *Machine) try(it *entry.Item, prog *program.Program, params value.Value, o DryRunOptions) (outcome.Outcome, error) {
	m.tick(o.TimeMillis)
	m.retention.Advance(o.TimeMillis)
	m.parts.Claims.Expire(m.nowMillis)
	m.revision, m.trying = m.revision+1, true
	return m.attempt(&entry.Batch{TimeMillis: o.TimeMillis, Seed: o.Seed}, it, prog, params, m.nowMillis, true)
}

// SchemaHeld returns why any change of the schema would have to wait, or "".
func (v *View) SchemaHeld() (string, error) {
	var parts partState
	if err := parts.load(v.reader); err != nil || !parts.holds(participant.OnSchema, "", v.pos.NowMillis) {
		return "", err
	}
	return heldEntry("the schema").Message, nil
}

// withhold removes the messages and delayed calls that the caller couldn't read after a commit.
func (d *DryRun) withhold(by asker, c *program.Compiled) {
	if by.judge == nil || by.User().Inspected || by.judge.SeesAll(by.Who, by.nowMillis, "") {
		return
	}
	all := len(d.Messages)
	d.Messages = slices.DeleteFunc(d.Messages, func(m DryRunMessage) bool {
		return c.Topic(m.Topic) == nil || !by.judge.MayTopic(by.Who, by.nowMillis, program.Use{Topic: m.Topic, Right: program.TopicRead})
	})
	if hidden := all - len(d.Messages); hidden > 0 {
		d.Omitted.Messages += hidden
		d.Withheld = append(d.Withheld, `messages need a role with read: [{topic: NAME}], or read: ["*"] if their topic is not declared`)
	}
	if len(d.Calls) > 0 {
		d.Calls, d.Omitted.Calls = []DryRunCall{}, d.Omitted.Calls+len(d.Calls)
		d.Withheld = append(d.Withheld, `delayed calls need a role with read: ["*"]`)
	}
}

// scratchMachine returns a machine on the view's snapshot, with what SQL needs. It has no batch, so it
// can't write. Open would also read the outcomes and compile the schema.
func (v *View) scratchMachine(judge *access.Judge) (*Machine, error) {
	m := &Machine{store: &asyncStore{Store: readOnlyStore{v.reader}}, compiled: v.compiled}
	m.rows.Init(m.store, v.reader, func() int { return 0 })
	m.executor.init(&m.tasks, &m.access, &m.drops, nil)
	m.machine, m.subjects = m, subjects
	m.topics.paused = pausedIn(overlayRecords{&m.executor})
	raw, _, err := v.reader.Get(keyspace.StateKey(), nil)
	if err != nil {
		return nil, err
	}
	err = errors.Join(m.decodeState(raw), m.parts.load(m.store))
	if m.access.judge = judge; judge == nil && err == nil {
		err = m.access.load(m.store)
		m.access.prepareJudge(m.compiled, m.compiled.Env().Plain())
	}
	return m, err
}

// mayTry checks the rights for a dry run. It shows rows and leaves no trace, so the caller must be able
// to read all that the program can reach. An admin who inspects a user may.
func (a asker) mayTry(prog *program.Program, params value.Value) *program.Abort {
	if a.judge == nil {
		return nil
	}
	if _, abort := a.admit(prog, params, &lang.Meter{Limit: program.CostLimit}, new(access.Lookups)); abort != nil || a.User().Inspected {
		return abort
	}
	switch step, table := a.judge.Unread(a.Who, a.nowMillis, prog); table {
	case "":
		return nil
	case access.All:
		return &program.Abort{Code: access.Code, Step: step,
			Message: "this dry run would show which delayed calls are pending; " + a.Name + ` needs a role with read: ["*"]`}
	default:
		if prog.IsSQL() { // so a client can tell that the transaction itself may be allowed
			step = "dry_run"
		}
		return &program.Abort{Code: access.Code, Step: step,
			Message: "a dry run needs the right to read all rows of each table that it uses; " + a.Name + " needs a role with read: [" + table + "]"}
	}
}
