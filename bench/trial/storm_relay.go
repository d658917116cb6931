package trial

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/internal/harness"
	"lockstep/bench/messages"
	"lockstep/router/client"
)

// relay is the only worker of a consumer. It acknowledges each batch with its next receive.
type relay struct {
	all      []messages.Delivery
	receipts []string // of the last deliveries in all
	doubted  bool     // a request with these receipts has failed, and may have acknowledged them
	// guessed has the places in all of deliveries that count as acknowledged unless their number comes again.
	guessed map[int]int
}

func (t *featureTrial) relayed(cl *client.Client) *client.Consumer {
	return messages.NewTopicQueue(cl, t.group).Topic.Consumer("relay")
}

// pass makes the relay's next request.
func (t *featureTrial) pass(ctx context.Context, cl *client.Client) error {
	r, asked := &t.relay, time.Since(t.began)
	got, lost, err := t.relayed(cl).AckAndReceive(ctx, r.receipts, client.ReceiveOptions{Max: 2 * featureBatch, Wait: featurePause})
	if err != nil {
		r.doubted = true
		return unlessTemporary(err)
	}
	for i, receipt := range r.receipts {
		at, refused := len(r.all)-len(r.receipts)+i, slices.Contains(lost, receipt)
		if r.all[at].Acknowledged = !refused || r.doubted; refused {
			r.guessed[r.all[at].Number] = at
		}
	}
	r.receipts, r.doubted = messages.Receipts(&got), false
	for _, m := range got.Messages {
		d := messages.Delivery{Number: messages.Number(m.Value), ID: m.ID, Attempt: m.Attempt, Asked: asked, Arrived: time.Since(t.began)}
		if at, ok := r.guessed[d.Number]; ok {
			r.all[at].Acknowledged = false
			delete(r.guessed, d.Number)
		}
		r.all = append(r.all, d)
	}
	return nil
}

// checkRelay lets the relay finish, and checks its deliveries. If it can't, the checks say what is missing.
func (t *featureTrial) checkRelay(ctx context.Context) check.Results {
	cl, log := t.cluster.Client(), t.sent.log
	var counted check.Finding
	err := harness.Await(ctx, doubtTime, "the relay has acknowledged all messages", func(ctx context.Context) error {
		if err := t.pass(ctx, cl); err != nil {
			return err
		}
		info, err := t.relayed(cl).Info(ctx)
		if err == nil && (len(t.relay.receipts) > 0 || info.Waiting+info.Leased > 0 || info.Acknowledged != int64(log.Messages)) {
			return fmt.Errorf("its consumer is %s", info.Raw)
		}
		return err
	})
	if err != nil {
		counted.Add("%v", err)
	}
	log.All = t.relay.all
	checks := append(log.Check(), counted.Result("counted", "%d messages, each acknowledged with a receive", log.Messages))
	return harness.OfPart("relay", checks)
}
