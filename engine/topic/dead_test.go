package topic_test

import (
	"strings"
	"testing"

	"lockstep/engine/program"
	"lockstep/engine/topic"
)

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
