package router

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"strconv"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/across/document"
	"lockstep/router/api"
	"lockstep/router/order"
)

// postTransactions serves one transaction, or a stream of them.
func (s *Server) postTransactions(rq *Request) *api.Problem {
	if rq.HasLines() {
		return s.serveStream(rq)
	}
	if p := s.readDocument(rq, MaxDocumentBytes); p != nil {
		return p
	}
	return s.transactOrTry(rq)
}

// transact serves one transaction.
func (s *Server) transact(rq *Request) *api.Problem {
	f := rq.local
	key, present, p := rq.Key()
	if p != nil {
		return p
	}
	if p := s.checkCrowd(rq); p != nil {
		if present {
			stampKeyWindow(rq, f)
		}
		return p
	}
	if document.Has(rq.body.b) {
		return s.serveAcross(rq, rq.callersID(key), (*acrossRequest).run)
	}
	c := s.getCall(f, rq.body.b, rq.Deadline)
	c.key = key
	return s.serveCall(rq, c)
}

// serveCall runs the call of a request, answers with its outcome, and returns it to the pool.
func (s *Server) serveCall(rq *Request, c *call) *api.Problem {
	f := c.group
	c.who, c.from, c.restores = rq.Caller.Who(), rq.HTTP.RemoteAddr(), rq.restores()
	c.payer, c.parsing, c.sent = rq.Caller, rq.parsing, rq.senderClock()
	if rq.traced != nil {
		c.req.Trace = &rq.traced.order
	}
	c.run()
	if c.abandoned {
		rq.traced = rq.traced.without() // the orderer may still write to it
		rq.body = nil                   // the orderer may still reference it
		return c.problem
	}
	if p := c.end(); p != nil {
		if c.keyed {
			stampKeyWindow(rq, f)
		}
		s.putCall(c)
		return p
	}
	stampPrimary(rq, f)
	s.answerOutcome(rq, f, &c.answer.Reply, c.keyed)
	s.putCall(c)
	return nil
}

// checkCrowd refuses a transaction before it is parsed if the orderer would have no room for it.
func (s *Server) checkCrowd(rq *Request) *api.Problem {
	if !rq.local.Crowded(rq.Caller.Who().Name) {
		return nil
	}
	p := ProblemOf(order.ErrOverloaded)
	p.Group = rq.local.name
	s.setRetryAfter(p, rq.local)
	return p
}

// callProcedure turns the call of a procedure into the transaction that it stands for.
// So both forms share their ids, and nodes of earlier versions can serve it.
func (s *Server) callProcedure(rq *Request) *api.Problem {
	if rq.HasLines() {
		return &api.Problem{Code: "malformed", Detail: "Content-Type: this path takes one JSON object; send a stream to /v1/groups/" + rq.Group + "/transactions"}
	}
	var params jsontext.Value // exactly one value, so that the body can't add fields to the document
	if p := rq.Decode(&params); p != nil {
		return p
	}
	if params.Kind() != '{' {
		return &api.Problem{Code: "malformed", Detail: `the body has the procedure's params: write an object, such as {"amount": 5}`}
	}
	doc := value.AppendJSONString(append(rq.body.b[:0], `{"procedure":`...), rq.Arg)
	rq.body.b = append(append(append(doc, `,"params":`...), params...), '}')
	// The caller's limit applies to what it has sent. Only another node must be able to take the longer form.
	if added := len(rq.body.b) - len(params); len(rq.body.b) > MaxDocumentBytes {
		return overNodeLimit("the object with the params", MaxDocumentBytes-added)
	}
	rq.route, rq.method, rq.Arg = s.transactions, s.transactions.method(POST), ""
	rq.HTTP.URI().SetPath("/v1/groups/" + rq.Group + "/transactions") // in case it is forwarded
	return s.transactOrTry(rq)
}

// answerOutcome answers with an outcome: 200 for a commit, 409 for an abort.
func (s *Server) answerOutcome(rq *Request, f *localGroup, v *outcome.Reply, keyed bool) {
	o := &v.Outcome
	rq.Stamp(o.Revision)
	if keyed {
		stampKeyWindow(rq, f)
	}
	if p := f.account(v, rq.Start); p != nil {
		placeAbort(rq, p, f, rq.body.b)
		s.refuse(rq, p)
		return
	}
	out := s.getBuffer()
	out.b = appendOutcome(out.b, rq, f, o, rq.body.b)
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(out.b)
	s.putBuffer(out)
}

// account records an outcome whose request began at start. It returns an abort as a problem.
func (f *localGroup) account(v *outcome.Reply, start time.Time) *api.Problem {
	o, now := &v.Outcome, time.Now()
	f.tally.add(o)
	f.tally.took.Observe(now.Sub(start).Seconds())
	if v.Kind == outcome.Executed { // duplicates are faster and would skew the median
		f.contention.note(now.Sub(start))
	}
	if o.Committed {
		return nil
	}
	p := abortedBy(o, f.name)
	p.Aborted = !abortedAsForbidden(o)
	f.contention.adviseOn(p, o, now)
	return p
}

// abortedBy is an abort as a problem.
func abortedBy(o *outcome.Outcome, group string) *api.Problem {
	return &api.Problem{
		Aborted: true, Code: o.Code, Detail: o.Message, Step: o.Step,
		ID: o.ID.String(), Revision: o.Revision, Group: group,
	}
}

// abortOf is a query's abort as a problem.
func abortOf(a *program.Abort, group string, revision uint64) *api.Problem {
	return &api.Problem{Aborted: true, Code: a.Code, Detail: a.Message, Step: a.Step, Group: group, Revision: revision}
}

// stampKeyWindow sets the header that reports how long idempotency keys are actually kept.
func stampKeyWindow(rq *Request, f *localGroup) {
	var b [20]byte
	rq.HTTP.Response.Header.SetCanonical(headerKeyWindow, strconv.AppendInt(b[:0], f.KeyWindowSeconds(), 10))
}

// getOutcome looks up a transaction's outcome with a linearizable read. The path may name its owner.
func (s *Server) getOutcome(rq *Request) *api.Problem {
	f := rq.local
	if wrong := entry.CheckKey(rq.Arg); wrong != "" {
		return &api.Problem{Code: "malformed", Detail: wrong, ID: rq.Arg}
	}
	id := entry.ParseID(rq.Arg)
	id.Caller = cmp.Or(rq.SubArg, rq.Caller.Who().Name)
	if id.Key != "" {
		stampKeyWindow(rq, f)
	}
	// Check for a pending transaction before the read, so that one that finishes in between isn't
	// missed.
	pending := f.Pending(id)
	for {
		if p := s.linearize(f, rq.Deadline, earlier(rq.Deadline, rq.Start.Add(s.cfg.ReadPatience))); p != nil {
			if p.Code == "behind" {
				return s.forward(rq, p)
			}
			return p
		}
		answered, p := s.recordedOutcome(rq, f, id)
		if answered || p != nil {
			return p
		}
		if still := f.Pending(id); still || !pending {
			pending = still
			break
		}
		pending = false // it finished meanwhile, so look again
	}
	if !pending {
		return missingOutcome(rq, f, id)
	}
	out := s.getBuffer()
	out.b = value.AppendJSONString(append(out.b, `{"id":`...), rq.Arg)
	out.b = value.AppendJSONString(append(out.b, `,"group":`...), f.name)
	out.b = append(out.b, `,"status":"pending"}`...)
	s.answerJSON(rq, out)
	return nil
}

// noOutcome refuses a lookup. It advises only an id's sender to send it again: for anybody else, that
// would be a second transaction.
func noOutcome(rq *Request) *api.Problem {
	p := &api.Problem{Code: "unknown_transaction", ID: rq.Arg, Detail: "no outcome is recorded for this id"}
	const again = "send the same document under the same id again"
	switch caller := rq.Caller.Who().Name; {
	case rq.SubArg != "":
		p.Detail += " of the caller " + rq.SubArg + ", or none that you may see; a proposal may be in flight, and only that caller can settle it"
	case caller != "":
		p.Detail += " of the caller " + caller + ", but a proposal may be in flight; " + onlyIfSentBy(caller) + again
	default:
		p.Detail += ", but a proposal may be in flight; to be sure, " + again
	}
	return p
}

// onlyIfSentBy begins the advice to send a transaction again.
func onlyIfSentBy(caller string) string {
	return "another caller's id is another transaction, so only if " + caller + " sent it, "
}

// recordedOutcome answers with the outcome, if there is one that the caller may see.
func (s *Server) recordedOutcome(rq *Request, f *localGroup, id entry.ID) (bool, *api.Problem) {
	v, err := f.View(rq.Caller.Who())
	if err != nil {
		return false, ReadFailed(err)
	}
	defer v.Close()
	o, found, err := v.Outcome(id)
	record, acrossErr := acrossRecord(v, id)
	if err == nil && acrossErr == nil && !found && record == nil && id.Caller != "" { // it may predate authentication
		id.Caller = ""
		return s.recordedOutcome(rq, f, id)
	}
	if err := errors.Join(err, acrossErr); err != nil {
		return false, ReadFailed(err)
	}
	by := sent{Sender: o.Sender, named: id.Caller != "", owner: id.Caller, groups: []string{f.name}}
	if record != nil {
		by = sentAcross(record)
	}
	sees := rq.viewer().sees(by, api.CoversNothing)
	if record != nil && sees {
		return true, s.serveAcross(rq, id, (*acrossRequest).status)
	}
	rq.Stamp(v.Revision())
	if !found || !sees {
		return false, nil
	}
	out := s.getBuffer()
	out.b = o.AppendJSON(out.b, f.name)
	s.answerJSON(rq, out)
	return true, nil
}
