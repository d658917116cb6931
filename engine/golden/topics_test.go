package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/testdata/call"
)

const topicsSchema = `
tables:
  bills: {columns: {n: {type: int}}, key: [n]}
topics:
  orders: {value: {n: int%s}, retain: {age: 20s}}
  failed: {}
  %s: {max_size: 1KiB, retain: {age: 1m}}
procedures:
  order:
    params: {n: int, key: string, delay: duration}
    steps: [{emit: {topic: orders, value: "{'n': params.n}", key: "params.key", delay: "params.delay"}}]
  bill:
    params: {n: int, receipt: string}
    steps:
      - ack: {topic: orders, receipt: "params.receipt"}
      - insert: {table: bills, row: {n: "params.n"}}
      - emit: {topic: %[2]s, value: "'the bill with the number ' + string(params.n) + ' was sent'"}
`

// courier sends and receives messages.
type courier struct {
	*primary
	held map[topic.Ref][]string // receipts
}

// makeTopics returns a group whose consumers acknowledge, retry and forget messages.
func makeTopics(t testing.TB) *primary {
	c := &courier{primary: newPrimary(t, 17, 100), held: map[topic.Ref][]string{}}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatServices}))
	c.schema(fmt.Sprintf(topicsSchema, "", "letters"), nil)
	var refs []topic.Ref
	for i, config := range []topic.Config{
		{LeaseMillis: 2000, Attempts: 2, DeadLetters: "failed"},
		{LeaseMillis: 1000, Mode: topic.Ordered},
		{LeaseMillis: 3000, Attempts: 3, Filter: "12 / (value.n % 20) > 1"},
	} {
		refs = append(refs, topic.Ref{Topic: "orders", Consumer: fmt.Sprint("c", i)})
		if o := c.operate(topic.PutConsumer(refs[i], config, topic.From{})); !o.Committed {
			t.Fatal(o.Message)
		}
	}
	work := func() {
		for range 300 {
			c.act(refs[c.rng.IntN(len(refs))])
		}
		c.checkpoint()
	}
	work()
	c.now += 3_600_000 // an outage
	c.operate(topic.Pause(refs[0]))
	work()
	c.operate(topic.Resume(refs[0]))
	c.operate(topic.Seek(refs[1], topic.From{End: true}))
	c.schema(fmt.Sprintf(topicsSchema, `, "note?": string`, "mails"), nil)
	work()
	c.operate(topic.DeleteConsumer(refs[2]))
	work()
	return c.primary
}

// act sends one random request, and then keeps house if that is due.
func (c *courier) act(ref topic.Ref) {
	n, key := c.rng.IntN(300), []string{"", "", "a", "b", "c"}[c.rng.IntN(5)]
	switch c.rng.IntN(12) {
	case 0:
		c.send(call.Procedure("order", call.Params{"n": n, "key": key, "delay": fmt.Sprint(n%3, "s")}))
	case 1:
		v := fmt.Appendf(nil, `{"n":%d}`, n)
		c.operate(topic.Append("orders", []topic.Draft{{ID: fmt.Sprint("m", n), Value: v}, {Key: key, Value: v}}))
	case 2, 3:
		c.operate(topic.Ack(ref, c.take(ref, 4)))
	case 4:
		c.operate(topic.Retry(ref, c.take(ref, 1), int64(n%2)*1500, "busy"))
		if n%3 == 0 {
			c.operate(topic.Release(ref, c.take(ref, 1), 0))
		}
	case 5:
		c.operate(topic.Extend(ref, c.take(ref, 1), 4000))
	case 6, 7:
		for _, receipt := range c.take(ref, 2) {
			c.send(call.Procedure("bill", call.Params{"n": n, "receipt": receipt}))
		}
	case 8:
		c.operate(topic.Redrive(ref, 2))
	default:
		c.receive(ref)
	}
	c.read(func(r *topic.Reader) {
		op, at, err := r.Due()
		if c.must(err); at != 0 && at <= c.now {
			c.operate(op)
		}
	})
}

// take returns the newest receipts, and forgets them.
func (c *courier) take(ref topic.Ref, n int) []string {
	held := c.held[ref]
	n = max(len(held)-n, 0)
	c.held[ref] = held[:n]
	return held[n:]
}

func (c *courier) receive(ref topic.Ref) {
	if o := c.operate(topic.Receive(ref, 4, 0)); o.Committed {
		c.keep(ref, o.Result)
	}
}

func (c *courier) read(f func(*topic.Reader)) {
	v, err := c.View()
	c.must(err)
	defer v.Close()
	f(v.Topics())
}

func (c *courier) operate(op program.Typed) outcome.Outcome {
	c.counter++
	return c.order(entry.AppendBatch(nil, &entry.Batch{
		Origin: c.origin(), TimeMillis: c.now, SchemaVersion: c.Compiled().Version,
		Items: []entry.Item{{
			ID: entry.ID{Session: session, Counter: c.counter}, Fingerprint: op.Fingerprint(),
			Proc: int32(op.Proc), Params: op.Params, Source: op.Source,
		}},
	}))[0].Outcome
}
