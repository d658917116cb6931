package router

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/sql"
	"lockstep/router/api"
	"lockstep/router/internal/calls"
)

// statementMeter adds the statements of a SQL transaction to the statistics of calls. It keeps the figures of
// an evaluation until its end is known, because only the log finds conflicts and most aborts.
type statementMeter struct {
	table *calls.Table  // nil if the group keeps no statistics
	draft *engine.Draft // nil for a direct transaction

	caller           string
	id               entry.ID
	revision, schema uint64

	began     int64 // the present statement, by the table's clock
	uncounted []timedStatement
}

type timedStatement struct {
	sql.StatementUsage
	nanos int64
}

func callsOf(f *localGroup) *calls.Table {
	if group, counts := f.Group.(interface{ Calls() *calls.Table }); counts {
		return group.Calls()
	}
	return nil
}

// direct notes the statements of a direct transaction. They take no time here, because the log evaluates them.
func (m *statementMeter) direct(c *call, d *sql.Direct, schema uint64) {
	if m.table = callsOf(c.group); m.table == nil {
		return
	}
	m.draft, m.caller, m.schema = nil, c.who.Name, schema
	for usage := range d.Usages {
		m.uncounted = append(m.uncounted, timedStatement{StatementUsage: usage})
	}
}

// begin starts the clock for an evaluation.
func (m *statementMeter) begin(f *localGroup, d *engine.Draft) {
	if m.table = callsOf(f); m.table == nil {
		return
	}
	at := d.View().Position()
	m.draft, m.caller = d, d.Caller.Name
	m.id, m.revision, m.schema = d.ID, at.Revision, at.Schema
	m.began = m.table.Nanos()
}

// ended implements sql.Options.Ended.
func (m *statementMeter) ended(usage sql.StatementUsage) {
	if m.table == nil {
		return
	}
	now := m.table.Nanos()
	m.uncounted = append(m.uncounted, timedStatement{usage, now - m.began})
	m.began = now
}

// replied counts an evaluation that the log has judged.
func (m *statementMeter) replied(id entry.ID, reply *outcome.Reply) {
	m.id = id
	isDirect := m.draft == nil
	if isDirect {
		m.revision = reply.Outcome.Revision
	}
	switch o := &reply.Outcome; {
	case isDirect && reply.Kind != outcome.Executed && o.Code != outcome.CodeHeld && !reply.IsFull(): // it is a retry, or another attempt follows
		m.uncounted = m.uncounted[:0]
	case o.Code == "":
		m.count(nil, nil)
	case reply.Kind == outcome.Held && o.Code == outcome.CodeStale:
		m.conflict(o.Step, o.Message)
	default:
		m.count(&program.Abort{Code: o.Code, Message: o.Message}, statementsAt(o.Step))
	}
}

// statementsAt returns the statement that the step of an abort names, if there is one.
func statementsAt(step string) map[int]bool {
	var i int
	if _, err := fmt.Sscanf(step, "statements[%d]", &i); err != nil {
		return nil
	}
	return map[int]bool{i: true}
}

// conflict counts an evaluation that has met another transaction. The key has values of a row, so it stays out of the statistics.
func (m *statementMeter) conflict(key, why string) {
	if len(m.uncounted) > 0 {
		m.count(&program.Abort{Code: outcome.CodeStale, Message: why}, m.draft.Readers(key))
	}
}

// countFrom counts the statements of a function that are new. It has been counted for the others.
func (m *statementMeter) countFrom(first int, abort *program.Abort) {
	for i := range min(first, len(m.uncounted)) {
		m.uncounted[i].Shape = ""
	}
	if abort == nil {
		m.count(nil, nil)
		return
	}
	causes := statementsAt(abort.Step)
	if causes == nil {
		causes = map[int]bool{len(m.uncounted) - 1: true}
	}
	m.count(abort, causes)
}

// countDifference counts a conflict for the statement of a function that gives another result now.
func (m *statementMeter) countDifference(statement int, why string) {
	m.uncounted = m.uncounted[:min(statement+1, len(m.uncounted))]
	m.countFrom(statement, &program.Abort{Code: outcome.CodeStale, Message: why})
}

// withoutReply counts an evaluation that the log hasn't judged, if there is one. p is the request's problem, or nil.
func (m *statementMeter) withoutReply(p *api.Problem) {
	last := len(m.uncounted) - 1
	if last < 0 {
		return
	}
	switch err := m.uncounted[last].Err; {
	case err != nil && !errors.Is(err, engine.ErrDraftEnded):
		m.count(abortOfEvaluation(err), map[int]bool{last: true})
	case m.draft == nil: // nothing has evaluated a direct one
		m.uncounted = m.uncounted[:0]
	case p != nil:
		m.count(&program.Abort{Code: p.Code, Message: p.Detail}, nil)
	default:
		m.count(nil, nil)
	}
}

func abortOfEvaluation(err error) *program.Abort {
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		return abort
	}
	p := evaluationFailed(err)
	return &program.Abort{Code: p.Code, Message: p.Detail}
}

// count adds a call for each statement. An abort counts for those that have caused it, or for all if none is known.
func (m *statementMeter) count(abort *program.Abort, causes map[int]bool) {
	for i, s := range m.uncounted {
		if s.Shape == "" {
			continue
		}
		x := engine.Execution{ID: m.id, Used: s.Used, Nanos: s.nanos, Revision: m.revision, Schema: m.schema}
		x.ID.Caller = m.caller
		if abort != nil && (causes[i] || len(causes) == 0) {
			x.Abort = &program.Abort{Code: abort.Code, Step: program.StatementStep(i), Message: abort.Message}
		}
		m.table.Add(calls.SQL, s.Shape, &x, nil)
	}
	m.uncounted, m.draft = m.uncounted[:0], nil
}
