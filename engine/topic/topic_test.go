package topic_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

func TestLeasesSurviveAnOutageAndThenExpireOnTime(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.consume(topic.Config{})
	g.send(1, "", "1")
	g.receive(1)
	g.now += hour // counts as one second
	g.pass(29*second - 1)
	same(t, "leased", g.status().Leased, 1)
	g.pass(1)
	same(t, "leased", g.status().Leased, 0)
	same(t, "entries of an idle group", g.pass(1000*hour), 0)
}

func TestBlockedAndFilteredMessagesDoNotHideOthers(t *testing.T) {
	g := newGroup(t, "jobs: {value: int}")
	g.consume(topic.Config{Filter: "value > 0"})
	g.send(20_000, "hot", "1")
	g.send(30_000, "", "0")
	g.send(1, "cold", "2")
	same(t, "messages", len(g.receive(10)), 1)
	same(t, "key", g.receive(10)[0].Key, "cold")
	g.do(topic.DeleteConsumer(worker))
	same(t, "garbage takes several steps", g.pass(1) > 1, true)
	g.pass(1000 * hour)
	same(t, "records: header and names", g.records(), 2)
}

func TestDeadLettersOutliveTheirOriginals(t *testing.T) {
	g := newGroup(t, "jobs: {retain: {age: 1m}}, dead: {retain: {age: 2h}}")
	g.consume(topic.Config{Attempts: 1, DeadLetters: "dead"})
	g.send(2, "", "7")
	first := g.receive(2)
	g.do(topic.Retry(worker, receipts(first), 0, "no stock"))
	letter := must(g.read().Read("dead", 0, 1))[0]
	same(t, "id", letter.ID, first[0].ID)
	same(t, "origin", *letter.Dead, topic.Dead{Topic: "jobs", Consumer: "worker", ID: first[0].ID, Attempts: 1, Reason: "no stock"})
	g.pass(hour)
	same(t, "messages", must(g.read().Topic("jobs")).Messages, 0)
	same(t, "redrive", result[topic.Redriven](g, topic.Redrive(worker, 1)), topic.Redriven{Count: 1, More: true})
	again := g.receive(2)
	same(t, "message", again[0].Message, first[0].Message)
	g.do(topic.Ack(worker, receipts(again)))
	g.pass(2 * hour)
	same(t, "bytes", must(g.read().Topic("jobs")).Bytes, 0)
	same(t, "records: two headers, names and consumer", g.records(), 4)
}

func TestAMessageWithoutAPlaceIsKept(t *testing.T) {
	g := newGroup(t, "jobs: {value: int}, dead: {}")
	g.consume(topic.Config{DeadLetters: "dead", Filter: "1 / value > 0"})
	g.declare("jobs: {value: int}")
	g.send(1, "", "0")
	same(t, "messages", len(g.receive(1)), 0)
	g.pass(1000 * hour)
	same(t, "explained", strings.Contains(g.status().LastError, "the filter failed"), true)
	g.do(topic.Redrive(worker, 0))
	same(t, "value", string(g.receive(1)[0].Value), "0")
	g.declare("other: {}")
	same(t, "records of dropped topics", g.records(), 0)
}

func TestLargeMessagesAreHandledInSteps(t *testing.T) {
	g := newGroup(t, "jobs: {}, dead: {}")
	g.consume(topic.Config{Attempts: 1, DeadLetters: "dead"})
	for range 3 {
		g.send(4, "", strconv.Quote(strings.Repeat("x", 900_000)))
	}
	got := g.receive(100)
	same(t, "messages", len(got), 5)
	g.do(topic.Retry(worker, receipts(append(got, g.receive(100)...)), 0, "too large"))
	same(t, "some are left", g.status().Dead < 10, true)
	g.pass(1)
	same(t, "reason", must(g.read().Read("dead", 9, 1))[0].Dead.Reason, "too large")
}

func TestUnreadMessagesStayUntilTheTopicIsFull(t *testing.T) {
	g := newGroup(t, "jobs: {retain: {age: 1m}, max_size: 1MiB}")
	g.consume(topic.Config{})
	large := topic.Append("jobs", copies(1, "", strconv.Quote(strings.Repeat("x", 600_000))))
	g.do(large)
	g.pass(hour)
	same(t, "code", g.try(large).Code, topic.CodeFull)
	g.do(topic.Ack(worker, receipts(g.receive(1))))
	g.pass(second)
	g.do(large)
	var abort *program.Abort
	_, err := g.read().Read("jobs", 0, 1)
	same(t, "trimmed", errors.As(err, &abort) && abort.Code == topic.CodeTrimmed, true)
	same(t, "code", g.try(topic.Seek(worker, topic.From{Revision: 1})).Code, topic.CodeTrimmed)
}

func TestIDsAreKeptLikeThoseOfTransactions(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.apply(entry.Encode(&entry.Settings{TimeMillis: g.now, Version: 1, KeyRetentionMillis: 60 * second}))
	d := topic.Draft{ID: "a", Value: []byte("1")}
	op := topic.Append("jobs", []topic.Draft{d, d})
	same(t, "result", result[topic.Appended](g, op), topic.Appended{Appended: 1, Duplicates: 1, ID: "a"})
	for range 60 {
		g.pass(second)
		same(t, "duplicates", result[topic.Appended](g, op).Duplicates, 2)
	}
	g.pass(second)
	same(t, "appended", result[topic.Appended](g, op).Appended, 1)
}

func TestEachSendersIDExpiresOnItsOwn(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatTenants}))
	g.apply(entry.Encode(&entry.Settings{TimeMillis: g.now, Version: 1, KeyRetentionMillis: 60 * second}))
	longest := strings.Repeat("a", topic.MaxIDBytes)
	op := topic.Append("jobs", []topic.Draft{{ID: longest, Value: []byte("1")}})
	g.caller = "ann"
	same(t, "ann's", result[topic.Appended](g, op).Appended, 1)
	for range 30 {
		g.pass(second)
		g.do(op)
	}
	g.caller = "bob"
	same(t, "bob's", result[topic.Appended](g, op), topic.Appended{Appended: 1, FirstOffset: 1, ID: longest})
	same(t, "its id fits", len(must(g.read().Read("jobs", 1, 1))[0].ID) < topic.MaxIDBytes, true)
	for range 60 {
		g.pass(second)
		same(t, "duplicates", result[topic.Appended](g, op).Duplicates, 1)
	}
	g.pass(second)
	same(t, "after its time", result[topic.Appended](g, op).Appended, 1)
}

func TestNoSenderRepeatsAnIDWithASuffix(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatTenants}))
	send := func(caller, id string) string {
		g.caller = caller
		sent := result[topic.Appended](g, topic.Append("jobs", []topic.Draft{{ID: id, Value: []byte("1")}}))
		return must(g.read().Read("jobs", sent.FirstOffset, 1))[0].ID
	}
	same(t, "the first id", send("ann", "m~1"), "m~1")
	suffixed := send("bob", "m~1")
	same(t, "its copy differs", send("ann", suffixed) != suffixed, true)
}

func TestAFullTopicSaysIfWaitingCannotHelp(t *testing.T) {
	g := newGroup(t, "jobs: {retain: {size: 1KiB}, max_size: 4KiB}")
	g.send(1, "", strconv.Quote(strings.Repeat("x", 3000)))
	for size, want := range map[int]string{2000: "waiting makes no room", 5000: "never fits"} {
		o := g.try(topic.Append("jobs", copies(1, "", strconv.Quote(strings.Repeat("x", size)))))
		same(t, o.Message, strings.Contains(o.Message, want), true)
	}
}

func TestGeneratedIDsDifferBetweenTopics(t *testing.T) {
	g := newGroup(t, "a: {}, b: {}")
	g.do(g.steps(`{"emit": {"topic": "a", "value": "1"}}, {"emit": {"topic": "b", "value": "1"}}`))
	same(t, "equal ids", must(g.read().Read("a", 0, 1))[0].ID == must(g.read().Read("b", 0, 1))[0].ID, false)
}

func TestAChangeNeedsTheSettingsThatWereRead(t *testing.T) {
	g := newGroup(t, "jobs: {}, failed: {}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatSafety}))
	change := func(was, cfg topic.Config) string {
		return g.try(topic.ChangeConsumer(worker, was, cfg, topic.From{})).Code
	}
	same(t, "no consumer", change(topic.Config{}, topic.Config{}), topic.CodeChanged)
	g.consume(topic.Config{Attempts: 3, Push: &topic.Push{URL: "https://crm.example", Headers: map[string]string{"A": "1", "B": "2"}}})
	read := g.status().Config
	withLetters, withLease := read, read
	withLetters.DeadLetters, withLease.LeaseMillis = "failed", 5000
	same(t, "the first", change(read, withLetters), "")
	same(t, "the second", change(read, withLease), topic.CodeChanged)
	same(t, "dead letters", g.status().DeadLetters, "failed")
}

func TestOnlyTheFirstOfTwoCreatesAConsumer(t *testing.T) {
	g := newGroup(t, "jobs: {}, failed: {}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: g.now, Version: engine.FormatSafety}))
	create := func(cfg topic.Config) string { return g.try(topic.CreateConsumer(worker, cfg, topic.From{})).Code }
	same(t, "the first", create(topic.Config{DeadLetters: "failed"}), "")
	same(t, "the second", create(topic.Config{LeaseMillis: 5000}), topic.CodeChanged)
	same(t, "dead letters", g.status().DeadLetters, "failed")
}

func TestPutRefusesAnotherPosition(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	put := func(from topic.From) string { return g.try(topic.PutConsumer(worker, topic.Config{}, from)).Code }
	start, end := topic.From{Start: true}, topic.From{End: true}
	same(t, "new", put(end), "")
	g.send(1, "", "1")
	same(t, "the same or none", put(end)+put(topic.From{}), "")
	same(t, "another", put(start), program.CodeConflict)
	same(t, "waiting", g.status().Waiting, 1)
	g.do(topic.Seek(worker, start))
	same(t, "after a seek", put(start)+put(end), "")
}

func TestRevisionsLeadToOffsets(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	before := g.Position().Revision
	for range 5 {
		g.send(300, "", "1")
	}
	for i := range uint64(6) {
		same(t, "offset", must(g.read().Offset("jobs", topic.From{Revision: before + i})), 300*i)
	}
}

func TestStepsCommitOrAbortTogether(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	g.consume(topic.Config{})
	g.send(1, "", "1")
	const work = `{"emit": {"topic": "jobs", "value": "2"}}, {"ack": {"receipt": "'%s'"}}`
	receipt := g.receive(1)[0].Receipt
	same(t, "code", g.try(g.steps(work+`, {"require": {"expr": "false", "code": "no"}}`, receipt)).Code, "no")
	g.do(g.steps(work, receipt))
	same(t, "code", g.try(g.steps(work, receipt)).Code, topic.CodeLeaseLost)
	s := g.status()
	same(t, "waiting, leased, acknowledged", []uint64{s.Waiting, s.Leased, s.Acknowledged}, []uint64{1, 0, 1})
}

func TestOldReceiptsAreLost(t *testing.T) {
	for name, event := range map[string]func(*group){
		"seek": func(g *group) { g.do(topic.Seek(worker, topic.From{})) },
		"recovery": func(g *group) {
			g.apply(entry.Encode(&entry.Incarnation{TimeMillis: g.now, Number: 1}))
		},
		"new consumer": func(g *group) {
			g.do(topic.DeleteConsumer(worker))
			g.consume(topic.Config{})
		},
	} {
		g := newGroup(t, "jobs: {}")
		g.consume(topic.Config{})
		g.send(1, "", "1")
		old := receipts(g.receive(1))
		event(g)
		g.receive(1)
		same(t, name, result[topic.Settled](g, topic.Ack(worker, old)).Lost, old)
	}
}

func TestAForkPausesPushConsumers(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	push := &topic.Push{URL: "https://example.com", Headers: map[string]string{"A": "1", "B": "2"}, Secret: "s"}
	g.consume(topic.Config{Push: push})
	g.send(1, "", "1")
	check(g.MoveTo(engine.Home{Fork: true}))
	must(g.Commit())
	same(t, "push", must(g.read().Pushed())[0].Push, push)
	same(t, "messages", len(g.receive(1)), 0)
	g.do(topic.Resume(worker))
	same(t, "messages", len(g.receive(1)), 1)
}

func TestOnlyOwnOperationsNeedNoRights(t *testing.T) {
	g := newGroup(t, "jobs: {}")
	table := access.Table{On: true, Callers: []access.Caller{{ID: "app", Name: "app", Roles: []string{access.Reader}}}}
	g.apply(entry.Encode(&entry.Access{TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	for _, op := range []program.Typed{topic.Append("jobs", copies(1, "", "1")), topic.PutConsumer(worker, topic.Config{}, topic.From{}), topic.Receive(worker, 1, 0)} {
		for _, g.caller = range []string{"app", ""} {
			same(t, "code", g.try(op).Code, access.Code)
		}
		g.do(op.Own())
	}
}

func TestTheDigestCoversMessages(t *testing.T) {
	a, b := newGroup(t, "jobs: {}"), newGroup(t, "jobs: {}")
	a.send(1, "", "1")
	b.send(1, "", "2")
	same(t, "equal digests", a.Position().Digest == b.Position().Digest, false)
}

// No params may stop a replica.
func FuzzOperations(f *testing.F) {
	list := []string{"jobs:worker:0:4:0", ""}
	for _, op := range []program.Typed{
		topic.Append("jobs", copies(2, "k", "1")), topic.Append("no such", nil), topic.Receive(worker, -1, 1<<62),
		topic.PutConsumer(worker, topic.Config{Filter: "(", Push: &topic.Push{}}, topic.From{}), topic.Redrive(worker, 1),
		topic.Retry(worker, list, 1, "\xff"), topic.Extend(worker, list, -1), topic.Seek(worker, topic.From{Revision: 1 << 63}),
		topic.Append("jobs", []topic.Draft{{ID: "\xff", Value: []byte("1")}}), topic.AckAndReceive(worker, list, 1<<62, -1),
	} {
		f.Add(op.Source, op.Params)
	}
	f.Fuzz(func(t *testing.T, source, params []byte) {
		g := newGroup(t, "jobs: {}")
		prog, refusal := engine.CompileSource(g.Compiled(), source)
		if refusal != nil {
			return
		}
		if _, err := prog.DecodeParams(params); err != nil {
			return
		}
		if engine.FormatFor(prog) == engine.FormatGuards {
			g.raise()
		}
		g.consume(topic.Config{})
		g.send(2, "k", "1")
		g.receive(1)
		g.try(program.Typed{Source: source, Params: params})
		g.pass(second)
		must(g.read().List())
	})
}

func BenchmarkAppend100(b *testing.B) {
	g, drafts := newGroup(b, "jobs: {}"), copies(100, "", `{"id":"order-1234","total":1999}`)
	for b.Loop() {
		g.do(topic.Append("jobs", drafts))
	}
}

func BenchmarkAppendReceiveAck100(b *testing.B) {
	g := newGroup(b, "jobs: {}")
	g.consume(topic.Config{})
	for b.Loop() {
		g.send(100, "", `{"id":"order-1234","total":1999}`)
		g.do(topic.Ack(worker, receipts(g.receive(100))))
	}
}
