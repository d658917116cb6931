package topic_test

import (
	"errors"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/topic"
)

func (g *group) recover() {
	g.apply(entry.Encode(&entry.Incarnation{TimeMillis: g.now, Number: g.Position().Incarnation + 1}))
}

func (g *group) appendOne(value string) uint64 {
	return result[topic.Appended](g, topic.Append("jobs", copies(1, "", value))).FirstOffset
}

// resume returns the values from an offset on. After a break it begins where the error says.
func (g *group) resume(offset uint64) (values string) {
	list, err := g.read().Read("jobs", offset, 100)
	if lost, ok := errors.AsType[*topic.LostOffsetError](err); ok {
		return "break " + g.resume(must(g.read().Offset("jobs", topic.From{Revision: lost.Revision})))
	}
	check(err)
	for _, m := range list {
		values += string(m.Value)
	}
	return values
}

func TestAReaderIsToldOfLostMessages(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.appendOne("1")
	g.recover() // it loses the offsets from 1 on, while the group still has an older format
	g.raise()
	same(t, "before the next message", []string{g.resume(1), g.resume(2)}, []string{"", "break "})
	second := g.appendOne("2")
	same(t, "the next offset", g.appendOne("3"), second+1)
	g.recover()
	g.do(g.steps(`{"emit": {"topic": "jobs", "value": "4"}}`))
	for offset, want := range map[uint64]string{
		0: "1234", 1: "234", 2: "break 234", second - 1: "break 234", second: "234", second + 2: "4", second + 3: "break 4",
	} {
		same(t, "values", g.resume(offset), want)
	}
	s := must(g.read().Topic("jobs"))
	same(t, "messages, appended, first", []uint64{s.Messages, s.Appended, s.FirstOffset}, []uint64{4, 4, 0})
	same(t, "at the end", g.resume(s.NextOffset), "")
}

func TestANamesakeHasOtherOffsets(t *testing.T) {
	g := guardedGroup(t, "jobs: {}")
	same(t, "the first offset", g.appendOne("1"), 0)
	g.declare("other: {}")
	g.declare("jobs: {}, other: {}")
	g.send(3, "", "2")
	same(t, "a new topic", []string{g.resume(0), g.resume(1)}, []string{"222", "break 222"})

	for _, revision := range []uint64{1_000_000, 1 << 40} {
		g = &group{t: t, env: g.env, disk: newDisk(t), now: g.now}
		g.Machine = must(engine.Open(g.disk, engine.Options{Everyone: true, Env: g.env}))
		g.raise()
		g.apply(entry.Encode(&entry.Begin{TimeMillis: g.now, Revision: revision}))
		g.declare("jobs: {}")
		same(t, "exact in JavaScript", g.appendOne("3") < 1<<53, true)
		same(t, "a new group", []string{g.resume(0), g.resume(1)}, []string{"3", "break 3"})
	}
}

func TestConsumersAndRetentionCrossAJump(t *testing.T) {
	g := guardedGroup(t, "jobs: {retain: {age: 1m}}, dead: {retain: {age: 2h}}")
	g.consume(topic.Config{Attempts: 1, DeadLetters: "dead"})
	g.appendOne("1")
	g.recover()
	after := g.appendOne("2")
	same(t, "waiting", g.status().Waiting, 2)
	got := g.receive(10)
	same(t, "offsets", []uint64{got[0].Offset, got[1].Offset}, []uint64{0, after})
	g.do(topic.Ack(worker, receipts(got[:1])))
	g.do(topic.Retry(worker, receipts(got[1:]), 0, ""))
	letter := must(g.read().Read("dead", 0, 1))[0]
	same(t, "the letter's origin", []any{letter.Dead.ID, letter.Dead.Offset}, []any{got[1].ID, after})

	g.pass(hour)
	s := must(g.read().Topic("jobs"))
	same(t, "messages, first", []uint64{s.Messages, s.FirstOffset}, []uint64{0, after + 1})
	g.do(topic.Redrive(worker, 0))
	got = g.receive(10)
	same(t, "redriven", got[0].Offset, after)
	g.do(topic.Retry(worker, receipts(got), 0, ""))
	same(t, "open, acknowledged, dead", g.counts(), []uint64{0, 1, 1})
	g.pass(3 * hour)
	same(t, "dead without its letter", g.status().Dead, 0)
}
