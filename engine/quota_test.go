package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

const quotaSchema = `
tables:
  notes:
    columns: {id: {type: int}, text: {type: string}}
    key: [id]
    indexes: {%s}
topics: {mail: {}}
procedures:
  note:
    params: {id: int}
    steps: [{insert: {table: notes, row: {id: params.id, text: "'xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx'"}}}]
`

// measure corrects the size as the primary does, and reports whether that was needed.
func (l *lab) measure() bool {
	l.t.Helper()
	correction, needed, err := l.view().MeasureSize(func(int) error { return nil })
	if err != nil {
		l.t.Fatal(err)
	}
	if needed {
		l.must(l.run("", correction))
	}
	return needed
}

func note(id int) string { return fmt.Sprintf(`{"procedure": "note", "params": {"id": %d}}`, id) }

func newQuotaLab(t *testing.T) *lab {
	l := newLab(t, engine.NewestFormat, fmt.Sprintf(quotaSchema, ""))
	for id := range 20 {
		l.must(l.send("root", note(id)))
	}
	return l
}

// leaveRoom sets a quota that is reached after so many bytes.
func (l *lab) leaveRoom(bytes int64) {
	l.must(l.run("", engine.SetQuota(1<<40)))
	l.measure()
	l.must(l.run("", engine.SetQuota(l.machine.Position().Quota.Size+bytes)))
}

func TestAFullGroupRefusesOnlyWhatAddsData(t *testing.T) {
	l, reader := newQuotaLab(t), topic.Ref{Topic: "mail", Consumer: "reader"}
	mail := topic.Append("mail", []topic.Draft{{Value: []byte("1")}})
	upload := file.Write{Path: "a", Key: "a", Data: make([]byte, 500), Step: file.Step{Begin: true, Finish: true}}
	l.must(l.run("root", topic.PutConsumer(reader, topic.Config{}, topic.From{})))
	l.must(l.run("root", mail))
	l.must(l.run("root", upload.Operation()))
	prepared, v := l.hold("root", note(100))
	l.must(v)
	l.leaveRoom(0)
	l.reopen(l.backup())

	before := l.machine.Position()
	_, part := l.hold("root", note(50))
	for way, v := range map[string]outcome.Reply{
		"a row":          l.send("root", note(50)),
		"a longer row":   l.send("root", `{"steps": [{"update": {"table": "notes", "key": [1], "set": {"text": "row.text + 'x'"}}}]}`),
		"an import":      l.send("root", `{"import": {"table": "notes", "id": "x", "from": 0, "to": 1, "rows": [{"id": 50, "text": ""}]}}`),
		"an emit step":   l.send("root", `{"steps": [{"emit": {"topic": "mail", "value": "1"}}]}`),
		"a delayed call": l.send("root", `{"steps": [{"later": {"id": "'a'", "in": "1s", "call": "note", "params": {"id": 50}}}]}`),
		"a message":      l.run("root", mail),
		"a file":         l.run("root", upload.Operation()),
		"a part":         part,
		"an only part":   l.conclude("root", note(50)),
	} {
		if !v.IsFull() {
			t.Errorf("%s got %+v", way, v)
		}
	}
	if after := l.machine.Position(); after.Revision != before.Revision || after.Digest != before.Digest || after.Quota != before.Quota {
		t.Errorf("refusals changed %+v into %+v", before, after)
	}

	for range 130 { // the revision gets a second byte
		l.must(l.send("root", `{"steps": [{"update": {"table": "notes", "key": [1], "set": {"text": "row.text"}}}]}`))
	}
	l.decide(prepared, true)
	got, _ := l.receive(reader)
	l.must(l.run("root", topic.Ack(reader, []string{got[0].Receipt})))

	root := access.Who{Name: "root", Token: tokenOf("root")}
	typed, _ := program.ParseTransaction([]byte(note(50)), l.machine.Compiled())
	if v := l.runKeyed(root, "same", typed); !v.IsFull() {
		t.Fatalf("before the deletes: %+v", v)
	}
	l.must(l.send("root", `{"steps": [{"delete": {"table": "notes", "key": [2]}}]}`))
	l.must(l.run("root", file.Remove("a", file.Condition{})))
	l.must(l.runKeyed(root, "same", typed))
	if l.measure() {
		t.Error("the count was wrong")
	}
}

func TestAFullGroupPostponesDelayedCalls(t *testing.T) {
	l := newQuotaLab(t)
	l.mustChange(strings.Replace(fmt.Sprintf(quotaSchema, ""), "xxxx", strings.Repeat("x", 500), 1))
	l.must(l.send("root", `{"steps": [{"later": {"id": "'a'", "in": "1s", "call": "note", "params": {"id": 50}, "retry": {"attempts": 1}}}]}`))
	l.leaveRoom(-100)
	for range 3 {
		l.wait(10_000)
	}
	if rows := len(l.scan("notes")); rows != 20 {
		t.Fatalf("the full group has %d rows", rows)
	}
	l.must(l.run("", engine.SetQuota(0)))
	l.wait(10_000)
	if rows := len(l.scan("notes")); rows != 21 {
		t.Errorf("the call was lost: there are %d rows", rows)
	}
}

func TestAnIndexThatExceedsTheQuotaIsDiscarded(t *testing.T) {
	l, indexed := newQuotaLab(t), fmt.Sprintf(quotaSchema, "by_text: {columns: [text]}")
	l.leaveRoom(300)
	before := l.machine.Position()
	l.mustChange(indexed)
	_, ends := l.machine.ChangeEnds()
	if len(ends) != 1 || ends[0].Version != 0 || !strings.Contains(ends[0].First[0].Detail, "quota") || l.machine.Position().Quota != before.Quota {
		t.Fatalf("the change ended with %+v, and %+v became %+v", ends, before.Quota, l.machine.Position().Quota)
	}
	l.leaveRoom(10_000)
	l.mustChange(indexed)
	if after := l.machine.Position(); after.Schema == before.Schema || after.Quota.Size <= before.Quota.Size || l.measure() {
		t.Errorf("with room for the index: %+v", after)
	}
}

func TestACorrectionAppliesOnceAndAForkHasNoQuota(t *testing.T) {
	l := newQuotaLab(t)
	l.must(l.run("", engine.SetQuota(1)))
	correction, _, _ := l.view().MeasureSize(func(int) error { return nil })
	l.must(l.send("root", note(50))) // the older rows don't count yet
	l.must(l.run("", correction))
	if v := l.run("", correction); v.Outcome.Committed || l.measure() {
		t.Errorf("the second correction got %+v", v)
	}
	l.restore(l.backup(), false)
	l.must(l.send("root", note(51)))
}

func TestAFullGroupPostponesSchedules(t *testing.T) {
	l := newLab(t, engine.NewestFormat, fmt.Sprintf(quotaSchema, "")+"schedules: {once: {every: 10s, call: note, params: {id: 50}}}")
	l.must(l.send("root", note(1)))
	l.leaveRoom(0)
	for range 5 {
		l.wait(10_000)
	}
	if rows := len(l.scan("notes")); rows != 1 {
		t.Fatalf("the full group has %d rows", rows)
	}
	due := func() int64 { return orFail(l.machine.Agenda(l.millis, 100)).Schedules[0].LastDueMillis }
	waiting := due()
	l.must(l.run("", engine.SetQuota(0)))
	l.wait(5000) // the longest pause of a held run
	if rows := len(l.scan("notes")); rows != 2 || due() != waiting || waiting > l.millis-30_000 {
		t.Errorf("with room, there are %d rows, and the schedule went from %d to %d at %d", rows, waiting, due(), l.millis)
	}
}

// consumerLab has a consumer whose messages are dead after one failure.
type consumerLab struct {
	*lab
	reader topic.Ref
}

func newConsumerLab(t *testing.T, messages int) consumerLab {
	l := consumerLab{newQuotaLab(t), topic.Ref{Topic: "mail", Consumer: "reader"}}
	l.must(l.run("root", topic.PutConsumer(l.reader, topic.Config{Attempts: 1, LeaseMillis: 1000}, topic.From{})))
	for range messages {
		l.must(l.run("root", topic.Append("mail", []topic.Draft{{Value: []byte("1")}})))
	}
	return l
}

func (l consumerLab) ackWith(d topic.Delivery, step string) outcome.Reply {
	return l.send("root", fmt.Sprintf(`{"steps": [{"ack": {"receipt": "'%s'"}}, %s]}`, d.Receipt, step))
}

func insertNote(id int) string {
	return fmt.Sprintf(`{"insert": {"table": "notes", "row": {"id": %d, "text": "'%s'"}}}`, id, strings.Repeat("x", 40))
}

func TestAcknowledgementsExceedAQuotaByATenth(t *testing.T) {
	l := newConsumerLab(t, 10)
	l.leaveRoom(0)
	got, _ := l.receive(l.reader)
	passed := 0
	for passed < 8 && l.ackWith(got[passed], insertNote(100+passed)).Outcome.Committed {
		passed++
	}
	q := l.machine.Position().Quota
	if v := l.ackWith(got[passed], insertNote(200)); !v.IsFull() || passed == 0 || q.Size < q.Limit+q.Limit/10 || q.Size > q.Limit+q.Limit/10+100 {
		t.Fatalf("%d passed, the quota is %+v, and the next got %+v", passed, q, v)
	}
	l.must(l.ackWith(got[passed], `{"update": {"table": "notes", "key": [1], "set": {"text": "row.text"}}}`))
	l.must(l.ackWith(got[passed+1], `{"delete": {"table": "notes", "key": [1]}}`))
	if v := l.send("root", note(300)); !v.IsFull() {
		t.Errorf("the next transaction has no ack, but got %+v", v)
	}
}

func TestAFullGroupUsesUpNoAttemptOfAMessage(t *testing.T) {
	l := newConsumerLab(t, 1)
	take := func() topic.Delivery {
		t.Helper()
		got, _ := l.receive(l.reader)
		if len(got) != 1 {
			t.Fatalf("the message is gone: %+v", orFail(l.view().Topics().Consumer(l.reader)))
		}
		return got[0]
	}
	giveBack := func(d topic.Delivery) { l.must(l.run("root", topic.Retry(l.reader, []string{d.Receipt}, 0, ""))) }

	d := take()
	l.must(l.run("", engine.SetQuota(1)))
	l.measure()
	if v := l.ackWith(d, insertNote(100)); !v.IsFull() {
		t.Fatalf("far beyond the quota: %+v", v)
	}
	giveBack(d)
	take()
	for range 5 { // its lease expires
		l.wait(1000)
	}
	d = take()
	l.must(l.run("", engine.SetQuota(0)))
	l.reopen(l.backup())
	giveBack(d) // the refusal is older than the room

	giveBack(take())
	if s := orFail(l.view().Topics().Consumer(l.reader)); s.Dead != 1 {
		t.Errorf("with room, a failure counts again, but the consumer is %+v", s)
	}
}

func TestARestoringItemPassesTheQuotaAndCounts(t *testing.T) {
	l := newQuotaLab(t)
	l.leaveRoom(0)
	row, _ := program.ParseTransaction([]byte(note(50)), l.machine.Compiled())
	upload := file.Write{Path: "a", Key: "a", Data: make([]byte, 500), Step: file.Step{Begin: true, Finish: true}}
	for i, typed := range []program.Typed{row, upload.Operation()} {
		it := entry.Item{
			ID: entry.ID{Key: fmt.Sprint("restore", i), Caller: "root"}, Token: tokenOf("root"), Restores: true,
			Proc: int32(typed.Proc), Source: typed.Source, Params: typed.Params,
		}
		batch := entry.Batch{Origin: l.origin(), TimeMillis: l.millis, SchemaVersion: l.machine.Compiled().Version, Items: []entry.Item{it}}
		l.must(l.log(entry.AppendBatch(nil, &batch)))
	}
	if v := l.send("root", note(51)); !v.IsFull() || l.measure() {
		t.Errorf("the next transaction got %+v, or the count was wrong", v)
	}
}

func TestAFullGroupTakesASmallerFileForALargerOne(t *testing.T) {
	l := newQuotaLab(t)
	put := func(bytes int) outcome.Reply {
		w := file.Write{Path: "a", Key: fmt.Sprint(bytes), Data: make([]byte, bytes), Step: file.Step{Begin: true, Finish: true}}
		return l.run("root", w.Operation())
	}
	l.must(put(5000))
	l.leaveRoom(0)
	if v := put(5001); !v.IsFull() {
		t.Errorf("a larger file got %+v", v)
	}
	l.must(put(100))
	if q := l.machine.Position().Quota; q.Full() || l.measure() {
		t.Errorf("after the smaller file, the quota is %+v", q)
	}
}
