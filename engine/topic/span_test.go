package topic_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

// twin is one of two groups that get the same requests. The one in an older format has no spans, and
// needs two operations to acknowledge and receive.
type twin struct {
	*group
	guarded bool
	got     []topic.Delivery
}

// pick returns the receipts of earlier deliveries.
func (w *twin) pick(numbers []int) (all []string) {
	for _, n := range numbers {
		all = append(all, w.got[n].Receipt)
	}
	return all
}

// settled describes a result without its receipts, which have revisions.
func (w *twin) settled(s topic.Settled) []any {
	seen := []any{s.Count}
	for n, d := range w.got {
		if slices.Contains(s.Lost, d.Receipt) {
			seen = append(seen, n)
		}
	}
	return seen
}

func (w *twin) ackAndReceive(receipts []string, limit int) (seen []any) {
	var got topic.AckedAndReceived
	if w.guarded {
		got = result[topic.AckedAndReceived](w.group, topic.AckAndReceive(worker, receipts, limit, 0))
	} else {
		got.Settled = result[topic.Settled](w.group, topic.Ack(worker, receipts))
		got.Received = result[topic.Received](w.group, topic.Receive(worker, limit, 0))
	}
	w.got = append(w.got, must(w.read().Deliveries(worker, &got.Received))...)
	return append(w.settled(got.Settled), got.Offsets, got.Attempts, got.More)
}

// act makes one random request, and returns what a worker or an operator sees of it.
func (w *twin) act(rng *rand.Rand) (seen []any) {
	var numbers []int // mostly neighbours, and some that are stale or repeated
	for n, left := len(w.got)-1-rng.IntN(40), rng.IntN(200); n >= 0 && left > 0; n, left = n-[]int{1, 1, 1, 1, 1, 1, 0, 2}[rng.IntN(8)], left-1 {
		numbers = append(numbers, n)
	}
	receipts := w.pick(numbers)
	few := receipts[:min(len(receipts), 2)]
	settle := func(op program.Typed) { seen = w.settled(result[topic.Settled](w.group, op)) }
	switch rng.IntN(14) {
	case 0, 1, 2:
		drafts := make([]topic.Draft, 1+rng.IntN(150))
		for i := range drafts {
			if drafts[i].Value = []byte(strconv.Itoa(rng.IntN(300))); rng.IntN(100) == 0 {
				drafts[i].Key, drafts[i].DelayMillis = "k", rng.Int64N(2)*second
			}
		}
		w.do(topic.Append("jobs", drafts))
	case 3:
		settle(topic.Ack(worker, receipts))
	case 4:
		settle(topic.Extend(worker, receipts, 0))
	case 5:
		settle(topic.Retry(worker, few, 0, ""))
	case 6:
		settle(topic.Release(worker, few, 0))
	case 7:
		for _, receipt := range few {
			seen = append(seen, w.try(w.steps(`{"ack": {"receipt": "'%s'"}}`, receipt)).Code)
		}
	case 8:
		w.pass(rng.Int64N(3) * 700)
	default:
		seen = w.ackAndReceive(receipts, 1+rng.IntN(200))
	}
	s := w.status()
	return append(seen, s.Waiting, s.Leased, s.Acknowledged, s.Redelivered, s.Dead, s.OldestMillis)
}

func (w *twin) deadLetters() (offsets []uint64) {
	for _, m := range must(w.read().Read("dead", 0, 1<<20)) {
		offsets = append(offsets, m.Dead.Offset)
	}
	return offsets
}

func TestSpansAndOneOperationChangeNoResult(t *testing.T) {
	const topics = "jobs: {value: int, retain: {age: 2s}}, dead: {}"
	for seed := range uint64(6) {
		plain, guarded := &twin{group: newGroup(t, topics)}, &twin{group: guardedGroup(t, topics), guarded: true}
		cfg := topic.Config{Mode: []string{topic.Shared, topic.Shared, topic.Ordered}[seed%3], LeaseMillis: 1500, Attempts: 2, DeadLetters: "dead", Filter: "value != 0"}
		plain.consume(cfg)
		guarded.consume(cfg)
		for step := range uint64(200) {
			same(t, fmt.Sprint("seed ", seed, ", step ", step), guarded.act(rand.New(rand.NewPCG(seed, step))), plain.act(rand.New(rand.NewPCG(seed, step))))
		}
		same(t, "dead letters", guarded.deadLetters(), plain.deadLetters())
		for _, w := range []*twin{plain, guarded} {
			w.pass(hour)
		}
		same(t, "records after all leases", guarded.records(), plain.records())
		(&model{group: guarded.group, rng: rand.New(rand.NewPCG(seed, 0))}).replayWithRestarts()
	}
}

func TestABatchSharesItsRecords(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{})
	g.send(100, "", "1")
	before := g.records()
	all := receipts(g.receive(100))
	g.do(topic.Extend(worker, all, 0))
	same(t, "new records: the span in two queues, and its end", g.records()-before, 3)
	g.do(topic.Extend(worker, all, second))
	_, due, err := g.read().Renewal(all[50:51])
	same(t, "a reader finds a follower", []any{due, err}, []any{true, nil})
	g.do(topic.Ack(worker, all))
	same(t, "records", g.records(), before)
}

func TestASeekForgetsSpans(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{})
	g.send(3, "", "1")
	before, old := g.records(), receipts(g.receive(3))
	g.do(topic.Seek(worker, topic.From{}))
	same(t, "leased", g.status().Leased, 0)
	again := receipts(g.receive(3))
	same(t, "lost", result[topic.Settled](g, topic.Ack(worker, old[1:])).Lost, old[1:])
	same(t, "acknowledged", result[topic.Settled](g, topic.Ack(worker, again)).Count, 3)
	g.pass(10 * second)
	same(t, "records", g.records(), before)
}

// After a seek, a dead message can be leased again before it is redriven.
func TestARedriveFindsAFollower(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.send(3, "", "1")
	g.do(topic.Retry(worker, receipts(g.receive(3))[1:2], 0, ""))
	g.do(topic.Seek(worker, topic.From{}))
	again := receipts(g.receive(3))
	same(t, "redriven", result[topic.Redriven](g, topic.Redrive(worker, 0)).Count, 1)
	same(t, "delivered twice", len(g.receive(3)), 0)
	same(t, "acknowledged", result[topic.Settled](g, topic.Ack(worker, again)).Count, 3)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 3, 0})
}

func TestASpanOutlastsAForkOrARestore(t *testing.T) {
	for name, home := range map[string]engine.Home{"a fork": {Fork: true}, "a restore": {Revision: 1000}} {
		g := guardedGroup(t, "jobs: {}")
		g.consume(topic.Config{LeaseMillis: second})
		g.send(5, "", "1")
		before, old := g.records(), receipts(g.receive(5))
		check(g.MoveTo(home))
		must(g.Commit())
		same(t, name+": leased", g.status().Leased, 5)
		same(t, name+": a follower", result[topic.Settled](g, topic.Ack(worker, old[2:3])).Count, 1)
		g.recover()
		same(t, name+": lost in a new incarnation", result[topic.Settled](g, topic.Ack(worker, old[3:])).Lost, old[3:])
		g.pass(10 * second)
		again := g.receive(5)
		var offsets []uint64
		for _, d := range again {
			offsets = append(offsets, d.Offset)
		}
		same(t, name+": delivered again", offsets, []uint64{0, 1, 3, 4})
		g.do(topic.Ack(worker, receipts(again)))
		same(t, name+": records", g.records(), before)
	}
}

func TestSpansMakeAckStepsNoMoreCostly(t *testing.T) {
	const messages = 2 * topic.MaxBatch
	// most returns how many receipts one transaction can acknowledge.
	most := func(g *group, stride int) int {
		g.consume(topic.Config{})
		g.send(messages, "", fmt.Sprintf(`"%200d"`, 0))
		all, list := receipts(append(g.receive(topic.MaxBatch), g.receive(topic.MaxBatch)...)), []string{}
		for i := range all {
			list = append(list, all[i*stride%messages])
		}
		return sort.Search(messages, func(n int) bool {
			typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"params": {"all": %s}, "types": {"all": ["string"]}, "steps": [
				{"each": {"in": "params.all", "as": "r", "do": [{"ack": {"receipt": "r"}}]}},
				{"require": {"expr": "false", "code": "fits"}}]}`, must(json.Marshal(list[:n+1]))), g.Compiled())
			same(t, "refusal", refusal, nil)
			return g.try(typed).Code != "fits"
		})
	}
	for name, stride := range map[string]int{"in order": 1, "backwards": messages - 1, "scattered": 7} {
		older := newGroup(t, "jobs: {}")
		older.apply(entry.Encode(&entry.Format{TimeMillis: older.now, Version: engine.FormatGuards - 1}))
		if without, with := most(older, stride), most(guardedGroup(t, "jobs: {}"), stride); without < 800 || with < without {
			t.Errorf("%s: %d receipts fit without spans, and %d with them", name, without, with)
		}
	}
}

func TestAHeldAckInASpan(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{LeaseMillis: second, Attempts: 1})
	g.send(5, "", "1")
	all := receipts(g.receive(4))
	g.holdAck(all[2])
	same(t, "held", g.held(topic.AckAndReceive(worker, all, 1, 0)), true)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{5, 0, 0})
	same(t, "beside the hold", result[topic.AckedAndReceived](g, topic.AckAndReceive(worker, all[:1], 1, hour)).Offsets, []uint64{4})
	g.pass(10 * second)
	same(t, "after the leases", g.counts(), []uint64{2, 1, 2})
	g.decide("a", true)
	same(t, "after the commit", g.counts(), []uint64{1, 2, 2})
}

func TestAcknowledgementsOutlastWhatStopsTheReceive(t *testing.T) {
	for name, stop := range map[string]func(*group){
		"a pause":         func(g *group) { g.do(topic.Pause(worker)) },
		"a broken filter": func(g *group) { g.declare("jobs: {}") },
	} {
		g := guardedGroup(t, "jobs: {value: {'note?': string}}")
		g.consume(topic.Config{Filter: "value.note == null"})
		g.send(2, "", `{"note":null}`)
		first := receipts(g.receive(1))
		same(t, "a wrong max", g.try(topic.AckAndReceive(worker, first, -1, 0)).Code, program.CodeInvalid)
		stop(g)
		got := result[topic.AckedAndReceived](g, topic.AckAndReceive(worker, first, 1, 0))
		same(t, name, []int{got.Count, len(got.Offsets)}, []int{1, 0})
	}
}

// BenchmarkSingleAcks100 cuts every message out of its span.
func BenchmarkSingleAcks100(b *testing.B) {
	for name, create := range map[string]func(testing.TB, string) *group{"records": newGroup, "spans": guardedGroup} {
		b.Run(name, func(b *testing.B) {
			g := create(b, "jobs: {}")
			g.consume(topic.Config{})
			for b.Loop() {
				g.send(100, "", `{"id":"order-1234","total":1999}`)
				for _, d := range g.receive(100) {
					g.do(topic.Ack(worker, []string{d.Receipt}))
				}
			}
		})
	}
}
