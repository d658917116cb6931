package topic_test

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/topic"
)

func TestReceiveUntriedPassesOverRepeatsAndKeepsTheOrderOfKeys(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatGuards}))
	g.consume(topic.Config{})
	untried := func(want ...string) {
		t.Helper()
		got := result[topic.Received](g, topic.ReceiveUntried(worker, 10, 0, false))
		var values []string
		for _, d := range must(g.read().Deliveries(worker, &got)) {
			values = append(values, string(d.Value))
		}
		same(t, "values", values, want)
		same(t, "more untried ones", must(g.read().HasUntried(worker)), false)
	}
	g.send(2, "bad", "1")
	g.send(1, "good", "2")
	g.send(1, "good", "3")
	first := receipts(g.receive(10))
	g.do(topic.Retry(worker, first[:1], 0, "no"))
	untried()

	g.do(topic.Ack(worker, first[1:]))
	same(t, "a message whose key is free again", must(g.read().HasUntried(worker)), true)
	g.send(1, "bad", "4")
	g.send(1, "", "5")
	untried("3", "5")
	same(t, "the repeat's attempt", g.receive(10)[0].Attempt, 2)
}

func TestReceiveUntriedLooksPastABurst(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{})
	untried := func(newest bool) uint64 {
		return result[topic.Received](g, topic.ReceiveUntried(worker, 1, 0, newest)).Offsets[0]
	}
	g.send(300, "", "1")
	same(t, "the newest", untried(true), 299)
	g.send(topic.MaxBatch, "", "2")
	same(t, "as far as it looks", untried(true), topic.MaxBatch)
	same(t, "the oldest", untried(false), 0)
	same(t, "the next of a plain receive", g.receive(1)[0].Offset, 1)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{300 + topic.MaxBatch, 0, 0})
}
