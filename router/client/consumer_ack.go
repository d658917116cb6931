package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// olderNodeTime is how long a consumer sends separate requests after it has met an older node.
const olderNodeTime = time.Minute

// AckAndReceive is Ack and then Receive, in one request. It returns the receipts whose leases were
// lost. The others have taken effect unless there is an error.
//
// With receipts, it doesn't wait for messages. If only the receive is refused, as in a closed update
// window, it returns no messages, and the next call without receipts reports the reason.
func (c *Consumer) AckAndReceive(ctx context.Context, receipts []string, o ReceiveOptions) (got Received, lost []string, err error) {
	ctx = c.topic.client.withCaller(ctx)
	if len(receipts) == 0 {
		got, err = c.Receive(ctx, o)
		return got, nil, err
	}
	o.Wait = 0
	inDoubt := false
	if at := c.refusedAck.Load(); at == nil || time.Since(*at) > olderNodeTime {
		got, lost, err = c.receiveWithAck(ctx, receipts, o)
		var p *Problem
		if !errors.As(err, &p) || !refusesAck(p) {
			return got, lost, err
		}
		inDoubt = p.Outcome == Unknown
		c.refusedAck.Store(new(time.Now()))
	}
	err = c.Ack(ctx, receipts...)
	if err != nil && inDoubt {
		return Received{}, nil, c.doubtedAck(err)
	}
	if lost = LostReceipts(err); err != nil && lost == nil {
		return Received{}, nil, err
	}
	got, _ = c.Receive(ctx, o) // an error would deny the acknowledgements
	return got, lost, nil
}

// doubtedAck corrects the error of an Ack whose receipts a newer node may have taken, in an attempt without
// an answer. That attempt had another id, so even a recorded abort is not definite.
func (c *Consumer) doubtedAck(err error) error {
	switch e := err.(type) {
	case *Problem:
		p := e.doubted("")
		p.Revision = 0
		var members map[string]json.RawMessage
		if json.Unmarshal(p.Raw, &members) == nil { // or the document would still read as a recorded abort
			delete(members, "revision")
			delete(members, "id")
			p.Raw, _ = json.Marshal(members) // they were just decoded
		}
		return p
	case *Unavailable:
		e.Outcome, e.ID = Unknown, ""
		return e
	}
	return &Unavailable{Servers: c.topic.client.Servers(), Attempts: 1, Outcome: Unknown, Last: err}
}

func (c *Consumer) receiveWithAck(ctx context.Context, receipts []string, o ReceiveOptions) (_ Received, lost []string, err error) {
	request := struct {
		ReceiveOptions
		Ack []string `json:"ack"`
	}{o, receipts}
	var both struct {
		Received
		Acknowledged *int     `json:"acknowledged"`
		Lost         []string `json:"lost"`
	}
	if both.Raw, err = c.send(ctx, c.action("receive"), request, &both); err != nil {
		return Received{}, nil, err
	}
	if both.Acknowledged == nil {
		return Received{}, nil, &Problem{Status: http.StatusOK, Code: codeUnexpected, Outcome: Unknown, Retryable: true,
			Detail: "the answer to a receive doesn't confirm its receipts: " + excerpt(both.Raw)}
	}
	return both.Received, both.Lost, nil
}

// leaseLost returns the error that Ack has for these lost receipts.
func leaseLost(lost []string, of int) *Problem {
	p := &Problem{Status: http.StatusConflict, Code: "lease_lost", Outcome: NotApplied, Detail: fmt.Sprintf("%d of %d receipts are no longer valid", len(lost), of)}
	if len(lost) < of {
		p.Outcome = Applied
	}
	p.Raw, _ = json.Marshal(struct { // strings always fit
		*Problem
		Receipts []string `json:"receipts"`
	}{p, lost})
	return p
}

// refusesAck recognizes a node that doesn't know the field ack.
func refusesAck(p *Problem) bool {
	return p.Code == "malformed" && slices.ContainsFunc(p.Errors, func(d Detail) bool { return d.Pointer == "/ack" })
}
