package bench

import (
	"context"

	"lockstep/router/client"
)

// doomedFilter fails for every message, so a receive makes them dead at once.
const doomedFilter = "1 / (value.n - value.n) > 0"

func (t *featureTrial) doomed(cl *client.Client) *client.Consumer {
	return newOwnQueue(cl, t.group).topic.Consumer("doomed")
}

// bury lets the waiting messages die, and lists the dead ones from an offset on.
func (t *featureTrial) bury(ctx context.Context, cl *client.Client, from uint64) (dead []client.DeadMessage, err error) {
	_, err = t.doomed(cl).Receive(ctx, client.ReceiveOptions{})
	for page := (client.DeadPage{More: true}); page.More && err == nil; {
		page, err = t.doomed(cl).Dead(ctx, from, 0)
		for _, m := range page.Messages {
			dead, from = append(dead, m), m.Offset+1
		}
	}
	return dead, err
}

// discard discards every other new dead message.
func (t *featureTrial) discard(ctx context.Context, cl *client.Client) error {
	dead, err := t.bury(ctx, cl, t.sent.nextDead)
	if err != nil {
		return unlessTemporary(err)
	}
	var offsets []uint64
	for _, m := range dead[:min(len(dead), 1000)] {
		n := messageNumber(m.Value)
		if t.sent.nextDead = m.Offset + 1; n%2 == 1 {
			offsets, t.sent.discarded = append(offsets, m.Offset), append(t.sent.discarded, featureRow{N: n})
		}
	}
	return persistOnce(ctx, func() error { return t.doomed(cl).Discard(ctx, offsets...) })
}
