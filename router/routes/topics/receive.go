package topics

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"time"

	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
)

// maxReceiveWait is the longest wait for messages.
const maxReceiveWait = 5 * time.Minute

// receiver serves one receive request. That may take several operations: another worker may be
// faster, or an operation may find only filtered messages.
type receiver struct {
	request
	pollers     *pollers
	op          *router.Operation
	key         string // the client's; op has the key of the next operation
	empty       int    // operations that found nothing
	waits       bool   // a poll follows a try that finds nothing
	leaseMillis int64
	oneItem     bool           // the group can acknowledge and receive in one operation
	settled     *topic.Settled // nil unless the request has acknowledged messages
}

// serveReceive serves a request even without a local replica, because only the node that has the
// client's connection can wait for it.
func (ps *pollers) serveReceive(rq *router.Request) *api.Problem {
	if rq.Replica() == nil {
		return ps.receive(rq)
	}
	return rq.AtReplica(ps.receive)
}

// receive leases messages to the caller. It logs nothing while there are none.
func (ps *pollers) receive(rq *router.Request) *api.Problem {
	t := request{Request: rq}
	var doc struct {
		Max   *int     `json:"max"`
		Wait  string   `json:"wait"`
		Lease string   `json:"lease"`
		Ack   []string `json:"ack"`
	}
	if p := t.Decode(&doc); p != nil {
		return p
	}
	if len(doc.Ack) > topic.MaxBatch {
		return badReceipts("/ack")
	}
	most, badMax := parseCount("/max", doc.Max, topic.MaxBatch)
	wait, badWait := parseMillis("/wait", doc.Wait, 0, maxReceiveWait.Milliseconds())
	lease, badLease := parseMillis("/lease", doc.Lease, 1, topic.MaxLeaseMillis)
	op, badID := t.NewOperation(t.ifDeclared(topic.Receive(t.ref(), most, lease)), "wait")
	if p := cmp.Or(badMax, badWait, badLease, badID); p != nil {
		return p
	}
	r := &receiver{request: t, pollers: ps, op: op, key: op.Key, waits: wait > 0 && len(doc.Ack) == 0, leaseMillis: lease}
	h := &t.HTTP.Request.Header
	if t.Forwarded && h.Peek(headerAwait) != nil {
		return r.awaitForPeer()
	}
	h.Del(headerAwait) // clients must not set it
	var p *api.Problem
	if len(doc.Ack) > 0 {
		p = r.ackAndReceive(doc.Ack, most, lease)
	} else if done, refused := r.try(); done || refused != nil {
		p = refused
	} else if r.waits && !t.Forwarded {
		p = r.poll(t.Start.Add(time.Duration(wait) * time.Millisecond))
	}
	if p != nil && r.key != "" {
		p.ID = r.key
	}
	return p
}

// try answers with the messages that are available now. done is false if there are none; a later
// try may then replace the answer.
func (r *receiver) try() (done bool, p *api.Problem) {
	if r.Replica() == nil {
		p := r.Forward()
		return !bytes.HasPrefix(r.HTTP.Response.Body(), []byte(`{"messages":[]`)), p
	}
	halfway := time.Now().Add(time.Until(r.Deadline) / 2)
	for current := false; ; {
		got, revision, p := r.next(current)
		switch {
		case p != nil:
			return true, p
		case len(got.Offsets) > 0:
			return true, r.deliver(revision, &got)
		case revision != 0:
			p = r.passEmpty(revision)
			if p == nil && r.waits && time.Now().After(halfway) { // the poll continues with a new deadline
				r.answer(nil, r.leaseMillis)
				return false, nil
			}
		case current:
			r.answer(nil, r.leaseMillis)
			return false, nil
		default:
			current, p = true, r.CatchUp()
		}
		if p != nil {
			return true, p
		}
	}
}

// passEmpty prepares the operation after one that has leased nothing. Its key follows from the
// client's, so that a retry finds the same outcomes.
func (r *receiver) passEmpty(revision uint64) *api.Problem {
	if r.empty++; r.key != "" {
		r.op.Key = fmt.Sprintf("receive-%x-%d", sha256.Sum256([]byte(r.key)), r.empty)
	}
	return r.Reach(revision)
}

// next returns the result of the next operation, or revision 0 if that isn't worth logging. Only a
// current replica may refuse the request.
func (r *receiver) next(current bool) (got topic.Received, revision uint64, p *api.Problem) {
	ready, _, p := r.ready()
	if p != nil {
		if !current {
			p = nil
		}
		return got, 0, p
	}
	revision, p = r.Recall(r.op, &got)
	if revision == 0 && p == nil && ready {
		revision, p = r.Operate(r.op, &got)
	}
	return got, revision, p
}

// ready reports whether an operation would make progress at the local replica's revision.
func (r *receiver) ready() (ready bool, revision uint64, p *api.Problem) {
	p = r.Inspect(withTopics(func(v View) error {
		if err := v.CheckTopic(consuming(r.Arg, r.SubArg)); err != nil {
			return err
		}
		topics := v.Topics()
		c, err := topics.Config(r.ref())
		if err != nil {
			return err
		}
		if c.Push != nil {
			return &api.Problem{Code: "invalid", Detail: "this consumer pushes its messages to a webhook: receive from another one"}
		}
		revision, r.leaseMillis, r.oneItem = v.Revision(), cmp.Or(r.leaseMillis, c.LeaseMillis), topics.CanAckAndReceive()
		ready, err = topics.Ready(r.ref())
		return err
	}))
	return ready, revision, p
}

// deliver answers with the leased messages. The outcome has only their offsets.
func (r *receiver) deliver(revision uint64, got *topic.Received) *api.Problem {
	return r.InspectAfter(revision, withTopics(func(v View) error {
		list, err := v.Topics().Deliveries(r.ref(), got)
		if err == nil {
			r.Stamp(revision)
			r.answer(list, got.LeaseMillis)
		}
		return err
	}))
}

func (r *receiver) answer(list []topic.Delivery, leaseMillis int64) {
	r.AnswerAppended(func(dst []byte) []byte {
		dst = append(dst, `{"messages":[`...)
		for i := range list {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendDelivery(dst, &list[i])
		}
		dst = fmt.Appendf(dst, `],"lease":%q`, api.FormatMillis(leaseMillis))
		if r.settled != nil {
			dst = appendSettled(dst, r.settled)
		}
		return append(dst, '}')
	})
}
