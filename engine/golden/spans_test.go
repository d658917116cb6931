package golden

import (
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/topic"
)

// makeSpans returns a group that gets format 7 while messages are leased. Its workers then acknowledge
// and receive in one operation, and their other requests cut the spans that this leases.
func makeSpans(t testing.TB) *primary {
	c := &courier{primary: newPrimary(t, 41, 100), held: map[topic.Ref][]string{}}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatFiles}))
	c.schema(fmt.Sprintf(topicsSchema, "", "letters"), nil)
	refs := []topic.Ref{{Topic: "orders", Consumer: "shared"}, {Topic: "orders", Consumer: "ordered"}}
	c.operate(topic.PutConsumer(refs[0], topic.Config{LeaseMillis: 1000, Attempts: 2, DeadLetters: "failed", Filter: "value.n % 20 != 0"}, topic.From{}))
	c.operate(topic.PutConsumer(refs[1], topic.Config{LeaseMillis: 1000, Mode: topic.Ordered}, topic.From{}))
	const raise = 20
	for i := range 200 {
		if i == raise {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatGuards}))
		}
		drafts := make([]topic.Draft, 1+c.rng.IntN(8))
		for j := range drafts {
			drafts[j].Value = fmt.Appendf(nil, `{"n":%d}`, c.rng.IntN(300))
		}
		c.operate(topic.Append("orders", drafts))
		ref := refs[c.rng.IntN(4)/3]
		c.act(ref)
		o := c.operate(topic.AckAndReceive(ref, c.take(ref, 4+c.rng.IntN(12)), 12, 0))
		if o.Committed != (i >= raise) {
			t.Errorf("round %d ends with the code %q", i, o.Code)
		}
		if o.Committed {
			c.keep(ref, o.Result)
		}
		if i%50 == 49 {
			c.checkpoint()
		}
	}
	return c.primary
}

// keep notes the receipts of a receive.
func (c *courier) keep(ref topic.Ref, result []byte) {
	var received topic.Received
	c.must(json.Unmarshal(result, &received))
	c.read(func(r *topic.Reader) {
		all, err := r.Deliveries(ref, &received)
		c.must(err)
		for _, d := range all {
			c.held[ref] = append(c.held[ref], d.Receipt)
		}
	})
}
