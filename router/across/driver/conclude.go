package driver

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

// BeginAfter is how long an attempt waits for the other groups without a record. It then begins,
// before one of them would ask for it, so that its status and its deadline are as usual.
const BeginAfter = 250 * time.Millisecond

// errUnconcluded means that a conclude may have taken effect. Only the log can end its attempt.
var errUnconcluded = errors.New("the outcome of the decision is unknown")

// ownPart returns the index of the part that may run within the decision, or -1.
func (rq *request) ownPart(pos Position) int {
	if rq.attempts > 0 || rq.tx.Hold > 0 || pos.Format < coordinator.ConcludeFormat {
		return -1
	}
	isOwn := func(p Part) bool { return p.Group == rq.home.Name }
	own := slices.IndexFunc(rq.tx.Parts, isOwn)
	if own < 0 || rq.tx.Parts[own].Barrier || rq.tx.needs(own) || slices.ContainsFunc(rq.tx.Parts[own+1:], isOwn) {
		return -1
	}
	return own
}

// lateBegin sends an attempt's begin once: after BeginAfter, or when the attempt needs it.
type lateBegin struct {
	send   func() error
	stop   func() bool // ends the timer, and reports whether it has sent nothing
	result chan error  // of the timer's begin
}

func newLateBegin(send func() error) lateBegin {
	result := make(chan error, 1)
	timer := time.AfterFunc(BeginAfter, func() { result <- send() })
	return lateBegin{send: send, stop: sync.OnceValue(timer.Stop), result: result}
}

func (b lateBegin) now() error {
	if b.stop() {
		return b.send()
	}
	return <-b.result
}

// shorten prepares the parts of the other groups within the context limited, and then concludes.
//
// It never waits for a mark, and it records no abort but that of the own part. If anything else
// happens, it returns the calls of the present round with the own part among them. The attempt then
// begins and goes on like any other, so it ends as it would have without this detour.
func (a *attempt) shorten(ctx, limited context.Context, begin lateBegin) (round []call, err error) {
	var own *call // once it is ready
	for len(a.tx.Parts) > 1+a.prepared() || own == nil {
		round = a.next(false)
		if at := slices.IndexFunc(round, func(c call) bool { return c.Index == a.own }); at >= 0 {
			own = &call{Prepare: round[at].Prepare, err: round[at].err, overdue: own != nil}
			round = slices.Delete(round, at, at+1)
		}
		together(len(round), func(i int) { a.send(limited, &round[i]) })
		if own != nil && own.err != nil || slices.ContainsFunc(round, func(c call) bool { return !c.reply.Outcome.Committed }) {
			return withOwn(round, own), nil
		}
		_, _ = a.collect(round) // all are prepared
	}
	if begin.stop() {
		if ended, err := a.conclude(ctx, own); ended {
			return nil, err
		}
	}
	return []call{*own}, nil
}

// prepared returns the number of prepared parts.
func (a *attempt) prepared() (n int) {
	for _, result := range a.results {
		if result != nil {
			n++
		}
	}
	return n
}

// withOwn adds the own part to a round, if it is ready. Its place decides which abort is recorded.
func withOwn(round []call, own *call) []call {
	if own == nil {
		return round
	}
	at := 0
	for !own.overdue && at < len(round) && round[at].Index < own.Index {
		at++
	}
	return slices.Insert(round, at, *own)
}

// conclude sends the own part with the decision. If that doesn't end the attempt, it had no effect,
// and the call either has its answer or must be sent as a prepare.
func (a *attempt) conclude(ctx context.Context, own *call) (ended bool, err error) {
	r, request := a.record.Clone(), own.Prepare
	r.Parts[own.Index].Document = own.Document
	request.Note, request.Concludes = r.Encode(), true
	reply, err := a.groups.Prepare(ctx, a.home, &request)
	o := &reply.Outcome
	a.revision = max(a.revision, o.Revision)
	switch {
	case errors.Is(err, order.ErrOutcomeUnknown):
		return true, errUnconcluded
	case errors.Is(err, order.ErrNoPrimary), errors.Is(err, order.ErrNoQuorum), errors.Is(err, order.ErrDeadline):
		return true, err // a begin would wait just as long
	case err != nil: // such as a refusal of the part, which only counts if the id is free
		return false, nil
	case o.Committed:
		end, err := coordinator.ParseConcluded(o.Result)
		if err != nil {
			return true, errUnconcluded
		}
		r.SinceMillis, a.record = o.TimeMillis, r
		r.Conclude(own.Index, o.Revision, end)
		return true, nil
	case reply.Kind == outcome.Held || o.Step != program.OperationStep: // or an operator had it skipped
		own.reply, own.answered = reply, true
		return false, nil
	case o.Code == coordinator.CodeTooLarge:
		return false, nil
	}
	return true, refusal(o.Code)
}
