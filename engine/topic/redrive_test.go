package topic_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

// failAll lets messages fail. Their consumer has one attempt.
func (g *group) failAll(all []topic.Delivery) { g.do(topic.Retry(worker, receipts(all), 0, "broken")) }

// sendEach appends a message for each value.
func (g *group) sendEach(key, values string) {
	for value := range strings.FieldsSeq(values) {
		g.send(1, key, value)
	}
}

// work acknowledges all that the consumer delivers, and returns the values.
func (g *group) work() string {
	var values []string
	for got := g.receive(10); len(got) > 0; got = g.receive(10) {
		for _, d := range got {
			values = append(values, string(d.Value))
		}
		g.do(topic.Ack(worker, receipts(got)))
	}
	return strings.Join(values, " ")
}

func TestEachDeadLetterHasItsOwnID(t *testing.T) {
	g := newGroup(t, "jobs: {}, dead: {}")
	g.consume(topic.Config{Attempts: 1, DeadLetters: "dead"})
	g.do(topic.Append("jobs", []topic.Draft{{ID: "o7", Value: []byte("1")}}))
	for i := range 3 {
		got := g.receive(1)
		same(t, "id of the message", got[0].ID, "o7")
		g.failAll(got)
		if g.do(topic.Redrive(worker, 0)); i == 0 {
			g.raise()
		}
	}
	var ids []string
	for _, letter := range must(g.read().Read("dead", 0, 10)) {
		ids = append(ids, letter.ID+" for "+letter.Dead.ID)
	}
	same(t, "an old letter and two new ones", ids, []string{"o7 for o7", "8-1-1 for o7", "11-1-2 for o7"})
}

func TestWaitingMessagesPassThePresentFilter(t *testing.T) {
	for _, mode := range []string{topic.Shared, topic.Ordered} {
		g := guardedGroup(t, "jobs: {retain: {age: 1s}}")
		g.consume(topic.Config{Mode: mode, Filter: "value > 100"})
		g.sendEach("", `"5" "500" "many"`)
		same(t, "with a filter that fails", g.work(), "")
		g.pass(hour)
		g.consume(topic.Config{Mode: mode, Filter: "int(value) > 100"})
		g.do(topic.Redrive(worker, 0))
		same(t, "redriven", g.work(), `"500"`)
		same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 1})

		g.consume(topic.Config{Mode: mode})
		g.sendEach("k", "0 1 2 3 4 5")
		g.do(topic.Retry(worker, receipts(g.receive(10)), 0, ""))
		g.consume(topic.Config{Mode: mode, Filter: "value >= 4"})
		got := result[topic.Received](g, topic.Receive(worker, 1, 0))
		same(t, "one receive passes over all that are excluded", got.Offsets, []uint64{7})
		g.pass(hour)
		same(t, "returned and blocked", g.work(), "4 5")
	}
}

func TestTheOrderAfterARedriveIsThatOfTheTopic(t *testing.T) {
	for _, limit := range []int{1, 10} {
		for name, x := range map[string]struct {
			busy  bool
			order string
		}{"idle": {false, "0 1 2 3 4"}, "3 is leased": {true, "0 1 2 4"}} {
			g := guardedGroup(t, "jobs: {}")
			g.consume(topic.Config{Attempts: 1})
			g.sendEach("k", "0 1 2 3 4")
			for range 3 {
				g.failAll(g.receive(limit))
			}
			var held []topic.Delivery
			if x.busy {
				held = g.receive(limit)
			}
			g.do(topic.Redrive(worker, 1))
			if !x.busy {
				g.do(topic.Redrive(worker, 1))
				g.failAll(g.receive(limit)) // 0 dies again, so it returns after 1 did
			}
			g.do(topic.Redrive(worker, 0))
			if x.busy {
				same(t, "beside the leased one", len(g.receive(limit)), 0)
				g.do(topic.Ack(worker, receipts(held)))
			}
			same(t, fmt.Sprint(name, " after max ", limit), g.work(), x.order)
			same(t, "records: header, names, consumer and messages", g.records(), 8)
		}
	}
}

func TestARedrivenMessageDoesNotWaitForALaterDelay(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.do(topic.Append("jobs", []topic.Draft{{Key: "k", Value: []byte("0")}, {Key: "k", Value: []byte("1"), DelayMillis: hour}}))
	g.failAll(g.receive(10))
	g.do(topic.Redrive(worker, 0))
	same(t, "at once", g.work(), "0")
	g.pass(hour)
	same(t, "after the delay", g.work(), "1")
}

func TestALineFromFormat6TakesRedrivenMessages(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.sendEach("k", "0 1 2 3")
	g.failAll(g.receive(10))
	g.raise()
	g.do(topic.Redrive(worker, 0))
	g.failAll(g.receive(10))
	g.do(topic.Redrive(worker, 0))
	same(t, "the line knows its head once it has moved", g.work(), "1 2 3 0")
}

func TestALongRedriveOfOneKeyTakesFewSteps(t *testing.T) {
	const n = 3000
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Filter: "value > 1"})
	g.send(n, "k", `"text"`)
	g.work()
	steps := 1
	for result[topic.Redriven](g, topic.Redrive(worker, 0)).More {
		steps++
	}
	same(t, "open, acknowledged, dead", g.counts(), []uint64{n, 0, 0})
	same(t, fmt.Sprint(steps, " steps are few"), steps <= 5, true)
}

func TestALateAckSaysThatItsMessageIsDead(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1, LeaseMillis: second})
	g.send(2, "", "1")
	got := receipts(g.receive(2))
	g.do(topic.Ack(worker, got[:1]))
	g.pass(2 * second)
	for i, dead := range []bool{false, true} {
		o := g.try(g.steps(`{"ack": {"receipt": "'%s'"}}`, got[i]))
		same(t, o.Message, []any{o.Code, strings.Contains(o.Message, "is dead")}, []any{topic.CodeLeaseLost, dead})
	}
	same(t, "dead", must(g.read().CountDead(worker, append(got, "jobs:other:1:4:0"))), 1)
}

func TestDeadMessagesAreListedAndDiscarded(t *testing.T) {
	g := newGroup(t, "jobs: {retain: {age: 1s}}")
	g.consume(topic.Config{Attempts: 1})
	g.sendEach("", "0 1 2")
	g.failAll(g.receive(1))
	g.raise()
	g.failAll(g.receive(2))
	g.pass(hour)
	list := func(offset uint64, limit int) (lines []string) {
		found, more, err := g.read().DeadMessages(worker, offset, limit)
		check(err)
		for _, m := range found {
			lines = append(lines, fmt.Sprintf("%d %s %d %s", m.Offset, m.Value, m.Dead.Attempts, m.Dead.Reason))
		}
		return append(lines, fmt.Sprint(more))
	}
	same(t, "first page", list(0, 2), []string{"0 0 0 ", "1 1 1 broken", "true"})
	same(t, "second page", list(2, 1), []string{"2 2 1 broken", "false"})

	same(t, "with one that isn't dead", g.try(topic.Discard(worker, []uint64{0, 7})).Code, program.CodeConflict)
	same(t, "discarded", result[topic.Discarded](g, topic.Discard(worker, []uint64{2, 0, 2})).Count, 2)
	same(t, "the rest", list(0, 10), []string{"1 1 1 broken", "false"})
	g.do(topic.Discard(worker, []uint64{1}))
	same(t, "bytes", must(g.read().Topic("jobs")).Bytes, 0)
	same(t, "records: header, names and consumer", g.records(), 3)
}

func TestADiscardTakesTheOffsetsThatClientsSee(t *testing.T) {
	g := guardedGroup(t, "old: {}")
	g.declare("jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.send(1, "", "1")
	got := g.receive(1)
	g.failAll(got)
	found, _, err := g.read().DeadMessages(worker, got[0].Offset, 1)
	check(err)
	same(t, "listed", []any{found[0].ID, found[0].Offset}, []any{got[0].ID, got[0].Offset})
	same(t, "the stored offset", g.try(topic.Discard(worker, []uint64{0})).Code, program.CodeConflict)
	g.do(topic.Discard(worker, []uint64{got[0].Offset}))
}

func TestADiscardWaitsForAHeldAck(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1, LeaseMillis: second})
	g.send(1, "", "1")
	g.holdAck(g.receive(1)[0].Receipt)
	g.pass(2 * second)
	g.raise()
	same(t, "held", g.held(topic.Discard(worker, []uint64{0})), true)
	g.decide("a", true)
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 0})
}

// A search for the place of a message passes many others, so it takes several operations.
func TestARedriveContinuesALongSearch(t *testing.T) {
	const n = 17_000
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Filter: "value == 1 || value > 1"})
	g.send(n, "k", "1")
	g.sendEach("k", `"text" 2`)
	for result[topic.Received](g, topic.Receive(worker, 10, hour)).More {
	}
	same(t, "first", result[topic.Redriven](g, topic.Redrive(worker, 0)), topic.Redriven{More: true})
	same(t, "second", result[topic.Redriven](g, topic.Redrive(worker, 0)), topic.Redriven{Count: 1})
	same(t, "open, acknowledged, dead", g.counts(), []uint64{n + 2, 0, 0})
}

func TestADiscardWaitsForABarrier(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	g.send(1, "", "1")
	g.failAll(g.receive(1))
	g.prepare("b", participant.Barrier())
	same(t, "held", g.held(topic.Discard(worker, []uint64{0})), true)
	g.decide("b", false)
	same(t, "discarded", result[topic.Discarded](g, topic.Discard(worker, []uint64{0})).Count, 1)
}

func TestADiscardHasABudget(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	g.consume(topic.Config{Attempts: 1})
	for range 7 {
		g.send(1, "", `"`+strings.Repeat("x", 3<<20)+`"`)
		g.failAll(g.receive(1))
	}
	all := []uint64{0, 1, 2, 3, 4, 5, 6}
	o := g.try(topic.Discard(worker, all))
	same(t, o.Message, []any{o.Code, strings.Contains(o.Message, "at most 6")}, []any{program.CodeLimitExceeded, true})
	same(t, "discarded", result[topic.Discarded](g, topic.Discard(worker, all[:6])).Count, 6)
}
