package topic_test

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

// guardedGroup returns a group with the guards of format 7.
func guardedGroup(t testing.TB, topics string) *group {
	g := newGroup(t, topics)
	g.raise()
	return g
}

func (g *group) raise() {
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatGuards}))
}

func (g *group) prepare(attempt string, p program.Typed) {
	g.do(participant.Prepare{Attempt: attempt, ID: entry.ID{Key: attempt}, Program: p}.Operation())
}

func (g *group) holdAck(receipt string) {
	g.prepare("a", g.steps(`{"ack": {"receipt": "'%s'"}}`, receipt))
}

func (g *group) decide(attempt string, commit bool) {
	g.do(participant.Decide{Attempt: attempt, Commit: commit}.Operation())
}

// held tries an operation, and reports whether it has to wait for a decision.
func (g *group) held(op program.Typed) bool {
	items := []entry.Item{{ID: entry.ID{Session: 1, Counter: uint64(len(g.log))}, Proc: -1, Source: op.Source, Params: op.Params}}
	cmd := entry.AppendBatch(nil, &entry.Batch{TimeMillis: g.now, SchemaVersion: g.Position().Schema, Items: items})
	g.log = append(g.log, cmd)
	check(g.Apply(entry.Raw{Index: uint64(len(g.log)), Cmd: cmd}))
	return must(g.Commit())[0].Replies[0].Kind == outcome.Held
}

func (g *group) counts() []uint64 {
	s := g.status()
	return []uint64{s.Waiting + s.Leased, s.Acknowledged, s.Dead}
}

func TestAHeldAckOutlastsItsLease(t *testing.T) {
	for _, mode := range []string{topic.Shared, topic.Ordered} {
		for commit, want := range map[bool][]uint64{true: {0, 1, 0}, false: {0, 0, 1}} {
			g := guardedGroup(t, "jobs: {retain: {age: 1s}}")
			g.consume(topic.Config{Mode: mode, LeaseMillis: second, Attempts: 1})
			g.send(1, "", "1")
			g.holdAck(g.receive(1)[0].Receipt)
			g.pass(10 * second)
			same(t, "deliveries", len(g.receive(1)), 0)
			same(t, "open, acknowledged, dead", g.counts(), []uint64{1, 0, 0})
			g.decide("a", commit)
			g.pass(2 * second)
			same(t, "after the decision", g.counts(), want)
		}
	}
}

func TestALateHeldAckStopsTheNextDelivery(t *testing.T) {
	for mode, others := range map[string]int{topic.Shared: 1, topic.Ordered: 0} {
		g := guardedGroup(t, "jobs: {}")
		g.consume(topic.Config{Mode: mode, LeaseMillis: second})
		g.send(2, "", "1")
		first := g.receive(2)[0]
		g.pass(2 * second)
		g.holdAck(first.Receipt)
		got := g.receive(2)
		same(t, "deliveries", len(got), others)
		g.do(topic.Ack(worker, receipts(got)))
		g.decide("a", false)
		g.pass(2 * second)
		same(t, "after the abort", g.receive(1)[0].ID, first.ID)
	}
}

func TestOperationsWaitForAHeldAck(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.send(2, "", "1")
	all := receipts(g.receive(2))
	g.holdAck(all[0])
	for _, op := range []program.Typed{
		topic.Ack(worker, all), topic.Retry(worker, all, 0, ""), topic.Release(worker, all, 0),
		topic.Seek(worker, topic.From{}), topic.DeleteConsumer(worker),
	} {
		same(t, string(op.Source), g.held(op), true)
	}
	same(t, "open, acknowledged, dead", g.counts(), []uint64{2, 0, 0})
	same(t, "extended", result[topic.Settled](g, topic.Extend(worker, all, 0)).Count, 2)
	g.do(topic.Ack(worker, all[1:]))
	g.decide("a", true)
	g.do(topic.Seek(worker, topic.From{}))
}

func TestAHeldAckOfAnOlderFormat(t *testing.T) {
	for _, renewed := range []bool{true, false} {
		g := newGroup(t, "jobs: {}")
		g.consume(topic.Config{LeaseMillis: second, Attempts: 1})
		g.send(1, "", "1")
		all := receipts(g.receive(1))
		g.holdAck(all[0])
		for range 10 {
			op, due, err := g.read().Renewal(all)
			if check(err); due && renewed {
				g.do(op)
			}
			g.pass(second)
		}
		same(t, "alive", g.status().Dead == 0, renewed)
		g.raise()
		g.decide("a", true)
		same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 0})
	}
}

func TestWhatARenewalProtectsFrom(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*group, []string)
		dead  uint64
	}{
		"no primary": {func(g *group, _ []string) { g.now += hour; g.send(1, "", "2") }, 0},
		"a retry":    {func(g *group, all []string) { g.do(topic.Retry(worker, all, 0, "")) }, 1},
	} {
		g := newGroup(t, "jobs: {}")
		g.consume(topic.Config{LeaseMillis: 2 * second, Attempts: 1})
		g.send(1, "", "1")
		all := receipts(g.receive(1))
		g.holdAck(all[0])
		g.pass(750)
		c.event(g, all)
		for range 10 {
			op, due, err := g.read().Renewal(all)
			if check(err); due {
				g.do(op)
			}
			g.pass(second)
		}
		g.decide("a", true)
		same(t, name, g.counts()[1:], []uint64{1 - c.dead, c.dead})
	}
}

// heldAndDead returns a group of format 6 in which a message with the key k died during a hold.
func heldAndDead(t *testing.T) *group {
	g := newGroup(t, "jobs: {}")
	g.consume(topic.Config{LeaseMillis: second, Attempts: 1})
	g.send(1, "k", "1")
	g.holdAck(g.receive(1)[0].Receipt)
	g.pass(2 * second)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 0, 1})
	return g
}

func TestARedriveWaitsForAHeldAckOfADeadMessage(t *testing.T) {
	for commit, redriven := range map[bool]int{true: 0, false: 1} {
		g := heldAndDead(t)
		g.raise()
		same(t, "held", g.held(topic.Redrive(worker, 0)), true)
		same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 0, 1})
		g.decide("a", commit)
		same(t, "redriven", result[topic.Redriven](g, topic.Redrive(worker, 0)).Count, redriven)
	}
}

func TestARedriveDoesNotWaitForOtherHeldAcks(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.send(2, "", "1")
	all := receipts(g.receive(2))
	g.holdAck(all[0])
	g.do(topic.Retry(worker, all[1:], 0, ""))
	same(t, "redriven", result[topic.Redriven](g, topic.Redrive(worker, 0)).Count, 1)
}

func TestACommitAcknowledgesWhatAnOlderFormatRedrove(t *testing.T) {
	for ahead := range 2 { // messages before it in the line of its key
		g := heldAndDead(t)
		var first []string
		if ahead > 0 {
			g.send(ahead, "k", "2")
			first = receipts(g.receive(1))
		}
		g.do(topic.Redrive(worker, 0))
		g.raise()
		g.decide("a", true)
		if ahead > 0 {
			g.do(topic.Ack(worker, first))
		}
		same(t, "deliveries", len(g.receive(1)), 0)
		same(t, "open, acknowledged, dead", g.counts(), []uint64{0, uint64(1 + ahead), 0})
	}
}

func TestASeekDoesNotBuryAnAcknowledgedMessage(t *testing.T) {
	g := newGroup(t, "jobs: {retain: {age: 1s}}")
	g.consume(topic.Config{LeaseMillis: second, Attempts: 1})
	g.send(1, "k", "1")
	g.holdAck(g.receive(1)[0].Receipt)
	g.pass(hour)
	g.send(1, "k", "2")
	g.receive(1)
	g.do(topic.Redrive(worker, 0))
	g.raise()
	g.decide("a", true)
	g.do(topic.Seek(worker, topic.From{End: true}))
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 0})
}

func TestLeasesStandStillDuringABarrier(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{LeaseMillis: 3 * second, Attempts: 1})
	g.send(2, "", "1")
	all := receipts(g.receive(2))
	wait := func() {
		for range 5 {
			g.now += second
			same(t, "held", g.held(topic.Ack(worker, all)), true)
		}
	}
	g.prepare("one", participant.Barrier())
	wait()
	g.prepare("two", participant.Barrier())
	wait()
	g.decide("one", true)
	wait()
	g.decide("two", false)
	g.pass(2 * second)
	same(t, "lost", strings.Join(result[topic.Settled](g, topic.Ack(worker, all[:1])).Lost, ""), "")
	g.pass(2 * second)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 1})
}
