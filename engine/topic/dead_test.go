package topic_test

import (
	"strings"
	"testing"

	"lockstep/engine/program"
	"lockstep/engine/topic"
)

func TestASeekKeepsTheLastCopy(t *testing.T) {
	for n, code := range map[int]string{3: "", 5000: program.CodeConflict} {
		g := newGroup(t, "jobs: {retain: {age: 1m}}")
		g.consume(topic.Config{Attempts: 1})
		g.send(n, "", "7")
		for g.status().Waiting > 0 {
			g.do(topic.Retry(worker, receipts(g.receive(1000)), 0, ""))
		}
		redrive := func() {
			g.pass(hour)
			for g.status().Dead > 0 {
				g.do(topic.Redrive(worker, 0))
			}
		}
		redrive()
		same(t, "code", g.try(topic.Seek(worker, topic.From{})).Code, code)
		redrive()
		same(t, "waiting", g.status().Waiting, uint64(n))
		same(t, "value", string(g.receive(1)[0].Value), "7")
	}
}

func TestASeekSaysWhyAMessageIsDeadAgain(t *testing.T) {
	for _, guarded := range []bool{false, true} {
		g := newGroup(t, "jobs: {retain: {age: 1m}}")
		if guarded {
			g.raise()
		}
		g.consume(topic.Config{Attempts: 1})
		g.send(1, "", "7")
		g.failAll(g.receive(1))
		g.pass(hour)
		g.do(topic.Redrive(worker, 0))
		g.receive(1)
		g.do(topic.Seek(worker, topic.From{}))
		found, _, err := g.read().DeadMessages(worker, 0, 1)
		check(err)
		why := found[0].Dead
		same(t, "reason and attempts", []bool{strings.Contains(why.Reason, "a seek"), why.Attempts == 1}, []bool{guarded, guarded})
	}
}

func TestAReleaseUsesNoAttempt(t *testing.T) {
	for _, mode := range []string{topic.Shared, topic.Ordered} {
		g := newGroup(t, "jobs: {}")
		g.consume(topic.Config{Mode: mode, Attempts: 2})
		g.send(2, "", "1")
		for range 3 {
			same(t, "released", result[topic.Settled](g, topic.Release(worker, receipts(g.receive(2)), 0)).Count, 2)
		}
		for dead := range uint64(2) {
			g.do(topic.Retry(worker, receipts(g.receive(1)), 0, ""))
			same(t, "dead", g.status().Dead, dead)
		}
	}
}

func TestDeadLettersHaveTheTypeOfTheirTopic(t *testing.T) {
	const others = ", numbers: {value: int}, words: {value: string}"
	g := newGroup(t, "jobs: {value: int}"+others)
	same(t, "code", g.try(topic.PutConsumer(worker, topic.Config{DeadLetters: "words"}, topic.From{})).Code, program.CodeInvalid)
	g.consume(topic.Config{Attempts: 1, DeadLetters: "numbers"})
	g.send(1, "", "1")
	g.do(topic.Retry(worker, receipts(g.receive(1)), 0, ""))

	g.declare("jobs: {}" + others)
	g.send(1, "", `"text"`)
	g.do(topic.Retry(worker, receipts(g.receive(1)), 0, ""))
	same(t, "dead letters", must(g.read().Topic("numbers")).Messages, 1)
	same(t, "explained", strings.Contains(g.status().LastError, "has another type"), true)
	g.do(topic.Redrive(worker, 0))
	same(t, "messages", len(g.receive(10)), 2)
}
