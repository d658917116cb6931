package topics

import (
	"cmp"
	"strconv"

	"lockstep/engine/topic"
	"lockstep/engine/value"
	"lockstep/router/api"
)

// ackAndReceive serves a receive that has receipts. It never waits for messages: the worker must renew
// its leases until it has the answer, and must learn of those that it has lost.
//
// An answer means that the acknowledgements took effect, and a refusal that they did not. So what
// only stops the receive is left to the next request.
func (r *receiver) ackAndReceive(receipts []string, most int, leaseMillis int64) *api.Problem {
	if r.Replica() == nil {
		return r.Forward()
	}
	if p := r.check(); p != nil {
		return r.refuseUnlessRecorded(p)
	}
	got, revision, p := r.acknowledge(receipts, most, leaseMillis)
	if p != nil {
		return p
	}
	r.settled = &got.Settled
	if len(got.Offsets) > 0 {
		return r.deliver(revision, &got.Received)
	}
	if received := got.Revision != 0; !received || got.More {
		if p = r.passEmpty(revision); p == nil {
			_, p = r.try()
		}
		if p == nil {
			return nil
		}
		if mayHaveLeased(p, r.key != "") {
			p.Unknown = true
			return p
		}
	}
	r.answer(nil, r.leaseMillis)
	return nil
}

// check refuses a caller that may not receive, even if it retries. Only a current replica may do so.
func (r *receiver) check() *api.Problem {
	_, _, p := r.ready()
	if p != nil {
		if p = r.CatchUp(); p == nil {
			_, _, p = r.ready()
		}
	}
	return p
}

// refuseUnlessRecorded tells a retry what it has acknowledged, although the consumer has no messages for
// it any more. A caller without the right learns nothing. After a passing problem, the next retry finds out.
func (r *receiver) refuseUnlessRecorded(refusal *api.Problem) *api.Problem {
	if refusal.Code == "forbidden" {
		refusal.Unknown = r.key != ""
	}
	if refusal.Passing() || !refusal.NotApplied() {
		return refusal
	}
	var got topic.AckedAndReceived
	if revision, p := r.Recall(r.op, &got); revision == 0 || p != nil {
		return cmp.Or(p, refusal)
	}
	r.settled = &got.Settled
	r.answer(nil, cmp.Or(r.leaseMillis, got.LeaseMillis, topic.DefaultLeaseMillis))
	return nil
}

// acknowledge runs the request's first operation, which also receives if the group allows that. Both
// forms have the client's key. So a retry finds the outcome, even after the format or a window has changed.
func (r *receiver) acknowledge(receipts []string, most int, leaseMillis int64) (got topic.AckedAndReceived, revision uint64, p *api.Problem) {
	op := *r.op
	if r.oneItem {
		op.Build = r.ifDeclared(topic.AckAndReceive(r.ref(), receipts, most, leaseMillis))
		if revision, p = r.Operate(&op, &got); p == nil || !closedWindow(p) {
			return got, revision, p
		}
	}
	op.Build, op.AnyTime = r.ifDeclared(topic.Ack(r.ref(), receipts)), true
	revision, p = r.Operate(&op, &got)
	return got, revision, p
}

func closedWindow(p *api.Problem) bool { return p.OpensAt != "" && p.NotApplied() }

// mayHaveLeased reports whether a receive, or an earlier attempt of it, may have messages in spite of a
// problem. The client must then retry to get them.
func mayHaveLeased(p *api.Problem, keyed bool) bool {
	return !p.NotApplied() || keyed && (p.Code == "overloaded" || p.Status() >= 500 && !closedWindow(p))
}

func appendSettled(dst []byte, s *topic.Settled) []byte {
	dst = strconv.AppendInt(append(dst, `,"acknowledged":`...), int64(s.Count), 10)
	dst = append(dst, `,"lost":[`...)
	for i, receipt := range s.Lost {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = value.AppendJSONString(dst, receipt)
	}
	return append(dst, ']')
}
