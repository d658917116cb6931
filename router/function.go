package router

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/sql"
	"lockstep/engine/value"
	"lockstep/router/api"
)

// A transaction function runs in the application, between its statements. Each request has all statements so far.
// The node evaluates them on a new snapshot, and answers only if the earlier ones still give what the function has
// seen. The commit is an execute with the same check. After a difference, the client calls the function again.

// codeResultsChanged is the answer to a difference. It records nothing.
const codeResultsChanged = "results_changed"

// functionPrint is the fingerprint of every function, because its attempts may have different statements.
var functionPrint = entry.Fingerprint([]byte("a SQL function.."))

// functionView is the View of a replica.
type functionView interface {
	// Try calls that method of the draft for the view's caller.
	Try(*engine.Draft) (shown []engine.Shown, cost uint64, err error)
}

// function is the part of an execution that only a transaction function has.
type function struct {
	id      entry.ID
	sealer  sealer
	ticket  ticket
	redrawn bool // the ticket was too old
	foreign bool // the ticket's seal is wrong
}

func resultsChanged(why string) *api.Problem {
	return &api.Problem{Code: codeResultsChanged, Detail: why + ": run the function again, or write a procedure, which never conflicts"}
}

// functionOperation returns the operation that all requests of a function share.
func (x *execution) functionOperation() (*Operation, *api.Problem) {
	key, _, p := x.rq.Key()
	if p != nil {
		return nil, p
	}
	id := cmp.Or(key, x.tx.ID)
	switch {
	case x.tx.ID != "" && x.tx.ID != id:
		return nil, badKey("the id in the document differs from the Idempotency-Key")
	case id == "":
		return nil, badKey("a transaction function needs an id: give all its requests the same one")
	case entry.CheckKey(id) != "":
		return nil, badKey(entry.CheckKey(id))
	case entry.ParseID(id).Session != 0:
		return nil, badKey("ids that begin with ls- are issued by routers: give the function an id of your own")
	}
	return &Operation{Key: id, Build: x.build, Fingerprint: x.srv.cfg.fingerprint(functionPrint, functionPrint)}, nil
}

// openTicket prepares the evaluation of a function.
func (x *execution) openTicket(id string) *api.Problem {
	f, who := x.rq.local, x.rq.Caller.Who()
	key, p := x.ticketKey()
	if p != nil {
		return p
	}
	var shard uint64
	if x.srv.cfg.Shard != nil {
		shard = x.srv.cfg.Shard(f.name)
	}
	x.function = &function{
		id:     entry.ID{Key: id, Caller: who.Name},
		sealer: newSealer(key, shard, f.name, who.Name, who.User().ClaimsDigest(), id),
	}
	if x.tx.Function.Ticket == "" {
		return nil
	}
	t, ok := x.function.sealer.open(x.tx.Function.Ticket)
	if !ok {
		x.function.foreign = true
		return nil
	}
	if len(t.seen) > len(x.tx.Statements) {
		return api.Malformed("/statements", fmt.Sprintf("the ticket is for %d statements: send all of them again, also those that have failed", len(t.seen)))
	}
	x.function.ticket = t
	return nil
}

func (x *execution) ticketKey() ([]byte, *api.Problem) {
	group, ok := x.rq.local.Group.(directGroup)
	if !ok || x.srv.cfg.TicketKey == nil {
		return nil, &api.Problem{Code: "not_implemented", Detail: "this server has no transaction functions"}
	}
	key, err := x.srv.cfg.TicketKey(func() (context.Context, context.CancelFunc) {
		return context.WithDeadline(x.srv.ctx, x.srv.patience(x.rq.Deadline))
	})
	if err != nil {
		return nil, ProblemOf(err)
	}
	if !group.TakesDirectSQL() { // both need the same format
		return nil, &api.Problem{Code: "unavailable", Detail: "the group has not yet taken the cluster's new format"}
	}
	return key, nil
}

// beginCommit is the part of an execute that only a function needs.
func (x *execution) beginCommit() (*Operation, *api.Problem) {
	op, p := x.functionOperation()
	if p != nil {
		return nil, p
	}
	if x.rq.IsStranger() { // the call tells it only about an earlier outcome
		op.stranger = new(x.rq.viewer())
		return op, nil
	}
	if p := x.openTicket(op.Key); p != nil {
		return nil, p
	}
	t := &x.function.ticket
	if x.function.foreign || t.isOld(x.srv.cfg.Now()) { // it may be refused now, although an earlier request has committed it
		if p := x.srv.linearize(x.rq.local, x.deadline, x.srv.patience(x.deadline)); p != nil || x.function.foreign {
			return op, p
		}
	}
	for i := len(t.seen); i < len(x.tx.Statements); i++ {
		if x.tx.Statements[i].Request != nil {
			return nil, api.Malformed("/statements/"+strconv.Itoa(i), "the ticket doesn't have this statement: send it to the group's /evaluate first")
		}
	}
	return op, x.srv.reachRevision(x.rq.local, t.revision, x.deadline)
}

// commitOfFunction evaluates a function for the log.
func (x *execution) commitOfFunction(f *localGroup, v View) (program.Typed, *engine.Draft, error) {
	if x.tx.Function.RollBack {
		return engine.RolledBack(), nil, nil
	}
	// The function's own writes would look like a difference.
	if _, found, err := v.Outcome(x.function.id); found || err != nil {
		return engine.Again(), nil, err
	}
	_, d, err := x.try(f, v)
	abort, aborted := errors.AsType[*program.Abort](err)
	switch {
	case aborted: // a limit or a lost right, which the next attempt meets at its statement
		return program.Typed{}, nil, &api.Problem{Code: codeResultsChanged,
			Detail: abort.Message + "; the caller's rights or a limit no longer allow the statements: run them again to see which one fails"}
	case err != nil:
		return program.Typed{}, nil, err
	}
	typed, err := d.Commit(x.tx.Function.Attempt)
	return typed, d, err
}

// try evaluates a function on a snapshot. It returns the results that are new, if the others are as they were.
func (x *execution) try(f *localGroup, v View) (fresh []engine.Shown, d *engine.Draft, err error) {
	if x.function.foreign {
		return nil, nil, resultsChanged("the ticket is not one of this caller, id and group, or the group has been restored since")
	}
	t := &x.function.ticket
	if now := x.srv.cfg.Now(); t.isOld(now) {
		t.draw(now)
		x.function.redrawn = len(t.seen) > 0
	}
	var shown []engine.Shown
	var at int
	d, err = x.onDraft(f, v, x.function.id, true, func(d *engine.Draft, o sql.Options) (cost uint64, err error) {
		if at, cost, err = x.srv.sqlPool.EvaluateFunction(d, x.tx, t.caught, o); err != nil {
			return cost, err
		}
		var written uint64
		at = len(x.tx.Statements)
		shown, written, err = v.(functionView).Try(d)
		return cost + written, err
	})
	if abort, ok := errors.AsType[*program.Abort](err); ok && abort.Code == outcome.CodeStale {
		return nil, d, resultsChanged(abort.Message)
	}
	if at < len(t.seen) && isAboutStatement(err) {
		return nil, d, x.differs(at)
	}
	if err != nil {
		x.meter.countFrom(len(t.seen), abortOfEvaluation(err))
		return nil, d, err
	}
	for i, seen := range t.seen {
		if i == len(shown) || seenAs(shown[i]) != seen {
			return nil, d, x.differs(i)
		}
	}
	fresh = shown[len(t.seen):]
	failure := failureIn(fresh)
	if failure == nil && len(shown) < len(x.tx.Statements) {
		return nil, d, x.differs(len(shown) - 1)
	}
	x.meter.countFrom(len(t.seen), failure)
	return fresh, d, nil
}

// isAboutStatement reports whether an error of an evaluation would be the same on any node.
func isAboutStatement(err error) bool {
	if r, ok := errors.AsType[*program.Refusal](err); ok {
		return r.Status < 500
	}
	_, aborted := errors.AsType[*program.Abort](err)
	return aborted
}

func failureIn(fresh []engine.Shown) *program.Abort {
	if len(fresh) == 0 {
		return nil
	}
	return fresh[len(fresh)-1].Failure
}

func (x *execution) differs(statement int) *api.Problem {
	why := program.StatementStep(statement) + " gives another result now, because another transaction has changed the rows or the schema"
	if x.function.redrawn {
		why += ", or because times and random values last only a minute"
	}
	x.meter.countDifference(statement, why)
	return resultsChanged(why)
}

// evaluateFunction answers the last statements of a function.
func (s *Server) evaluateFunction(rq *Request) *api.Problem {
	tx, err := sql.ParseEvaluation(rq.body.b)
	if err != nil {
		return evaluationFailed(err)
	}
	x := &execution{sqlRequest: sqlRequest{srv: s, rq: rq, format: sqlJSON, deadline: rq.Deadline}, tx: tx}
	defer x.close()
	op, p := x.functionOperation()
	if p != nil {
		return p
	}
	if rq.IsStranger() {
		return x.answerStranger(op)
	}
	if p := x.openTicket(op.Key); p != nil {
		return p
	}
	// Nothing certifies a function that only reads or rolls back. So it begins in the present, and never goes back.
	isFirst := tx.Function.Ticket == ""
	level := consistency{level: "session", revision: x.function.ticket.revision}
	if isFirst {
		level = consistency{level: "linearizable"}
	}
	if answered, p := s.prepareRead(rq, rq.local, nil, level); answered || p != nil {
		return p
	}
	p, _ = s.answerFrom(rq, rq.local, func(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
		if isFirst {
			if answered, p := x.answerRecorded(op, v); answered || p != nil {
				return p, false
			}
		}
		return x.answerStatements(f, v), false
	})
	return p
}

// answerStranger tells a caller without a role only what became of its id.
func (x *execution) answerStranger(op *Operation) *api.Problem {
	f := x.rq.local
	if p := x.srv.linearize(f, x.deadline, x.srv.patience(x.deadline)); p != nil {
		return p
	}
	v, err := f.View(x.rq.Caller.Who())
	if err != nil {
		return ReadFailed(err)
	}
	defer v.Close()
	if answered, p := x.answerRecorded(op, v); answered || p != nil {
		return p
	}
	return x.rq.viewer().noRole(f.name)
}

// answerRecorded answers with the outcome of the function's id, if it has one.
func (x *execution) answerRecorded(op *Operation, v View) (answered bool, p *api.Problem) {
	f := x.rq.local
	c := x.srv.getCall(f, nil, x.deadline)
	defer x.srv.putCall(c)
	c.op, c.who, c.keyed = op, x.rq.Caller.Who(), true
	c.req.Item = entry.Item{ID: entry.ID{Key: op.Key, Caller: c.who.Name}, Fingerprint: op.Fingerprint}
	op.again = x.again // so that no rights are taken to cover it
	if found, p := c.recordedIn(v); !found {
		return false, p
	}
	if p := c.end(); p != nil {
		return false, p
	}
	o := c.outcome()
	if !o.Committed {
		p = abortedBy(o, f.name)
		p.Aborted = !abortedAsForbidden(o)
		return false, p
	}
	x.rq.AnswerAppended(func(dst []byte) []byte {
		dst = strconv.AppendUint(append(dst, `{"revision":`...), v.Revision(), 10)
		return append(o.AppendJSON(append(dst, `,"outcome":`...), f.name), '}')
	})
	return true, nil
}

func (x *execution) answerStatements(f *localGroup, v View) *api.Problem {
	if p := x.srv.formerHolder(x.rq.Caller); p != nil { // no log fences it here
		return p
	}
	fresh, _, err := x.try(f, v)
	if abort, ok := errors.AsType[*program.Abort](err); ok && program.IsLimit(abort) {
		// The limit may be the result of rows that the function hasn't seen.
		x.tx.Statements = x.tx.Statements[:len(x.function.ticket.seen)]
		if _, _, difference := x.try(f, v); difference != nil {
			err = difference
		}
	}
	if err != nil {
		return functionFailed(err)
	}
	t := x.function.ticket
	t.revision = v.Revision()
	for _, shown := range fresh {
		t.seen = append(t.seen, seenAs(shown))
	}
	stampPrimary(x.rq, f)
	x.rq.AnswerAppended(func(dst []byte) []byte {
		dst = strconv.AppendUint(append(dst, `{"revision":`...), t.revision, 10)
		dst = value.AppendJSONString(append(dst, `,"ticket":`...), x.function.sealer.seal(&t))
		dst = append(dst, `,"results":[`...)
		for i, shown := range fresh {
			if shown.Failure == nil && i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, shown.Result...)
		}
		dst = append(dst, ']')
		if failure := failureIn(fresh); failure != nil {
			dst = x.rq.appendProblem(append(dst, `,"failed":`...), unrecorded(failure))
		}
		return append(dst, '}')
	})
	return nil
}

func functionFailed(err error) *api.Problem {
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		return unrecorded(abort)
	}
	return evaluationFailed(err)
}

// unrecorded is an abort that leaves the id free. It has no id and no revision, by which clients know a recorded one.
func unrecorded(a *program.Abort) *api.Problem {
	return &api.Problem{Aborted: a.Code != access.Code, Code: a.Code, Detail: a.Message, Step: a.Step}
}
