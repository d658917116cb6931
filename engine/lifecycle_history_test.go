package engine_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

// A line of forkedSchema that ends with a name in a comment is there only if schema is given that name.
const forkedSchema = `
tables:
  people:
    key: [id]
    columns:
      id: {type: string}
      name: {type: string}
      note: {type: string, optional: true} # note
    indexes: {by_name: {columns: [name]}} # index
    checks: [{expr: "row.name == 'x'", code: no}] # check
  old: {key: [id], columns: {id: {type: string}}} # old
topics: {mail: {value: json}} # topics
procedures: {fail: {params: {text: string}, steps: [{require: {expr: "false", code: no}}]}}
`

// forked is a group in whose past a test plants values.
type forked struct {
	*lab
	format  uint32
	planted map[string]string // by place
	offset  uint64            // of its last message
}

var mailer, idler = topic.Ref{Topic: "mail", Consumer: "mailer"}, topic.Ref{Topic: "mail", Consumer: "idler"}

func (f *forked) schema(parts ...string) string {
	if f.format >= engine.FormatServices {
		parts = append(parts, "topics")
	}
	var kept strings.Builder
	for line := range strings.Lines(forkedSchema) {
		if _, part, optional := strings.Cut(strings.TrimSpace(line), " # "); !optional || slices.Contains(parts, part) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

func (f *forked) plant(place string) string {
	f.planted[place] = rand.Text()
	return f.planted[place]
}

func (f *forked) write(step string, args ...any) {
	f.t.Helper()
	f.must(f.send("root", `{"steps": [`+fmt.Sprintf(step, args...)+`]}`))
}

func (f *forked) put(id, name string) {
	f.t.Helper()
	f.write(`{"upsert": {"table": "people", "row": {"id": "'%s'", "name": "'%s'"}}}`, id, name)
}

// found returns the places whose value is in a key or a value of the store.
func (f *forked) found() (places []string) {
	it := f.store.NewIter(nil, nil)
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		for place, text := range f.planted {
			if bytes.Contains(it.Key(), []byte(text)) || bytes.Contains(it.Value(), []byte(text)) {
				places = append(places, place)
			}
		}
	}
	slices.Sort(places)
	return slices.Compact(places)
}

// returning returns a transaction whose outcome has a text.
func (f *forked) returning(text string) program.Typed {
	typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"steps": [{"let": {"x": "'%s'"}}], "return": "x"}`, text), f.machine.Compiled())
	if refusal != nil {
		f.t.Fatal(refusal)
	}
	return typed
}

var forkRoot = access.Who{Name: "root", Token: "t-root"}

func (f *forked) plantRows() {
	f.mustChange(f.schema("note", "old"))
	f.put("ann", f.plant("replaced value"))
	f.put("ann", "Ann")
	f.write(`{"insert": {"table": "people", "row": {"id": "'bob'", "name": "'Bob'", "note": "'%s'"}}}`, f.plant("dropped column"))
	f.write(`{"insert": {"table": "old", "row": {"id": "'%s'"}}}`, f.plant("dropped table"))
	f.mustChange(f.schema())

	gone := f.plant("deleted key")
	f.put(gone, f.plant("deleted value"))
	broken := f.plant("violation")
	f.put(broken, "y")
	for f.propose(f.schema("check")); f.machine.Change() != nil; {
		f.advanceChange(0)
	}
	for _, id := range []string{gone, broken} {
		f.write(`{"delete": {"table": "people", "key": ["'%s'"]}}`, id)
	}
	f.must(f.runKeyed(forkRoot, f.plant("id"), f.returning(f.plant("outcome"))))
}

func (f *forked) plantMessages() {
	f.must(f.run("root", topic.PutConsumer(mailer, topic.Config{Mode: topic.Ordered, Attempts: 1}, topic.From{})))
	f.must(f.run("root", topic.PutConsumer(idler, topic.Config{}, topic.From{})))
	f.must(f.run("root", topic.Append("mail", []topic.Draft{
		{ID: f.plant("message id"), Key: f.plant("message key"), Value: fmt.Appendf(nil, "%q", f.plant("dead message"))},
		{Key: f.plant("leased key"), Value: fmt.Appendf(nil, "%q", f.plant("message"))},
	})))
	got, _ := f.receive(mailer)
	f.must(f.run("root", topic.Retry(mailer, []string{got[0].Receipt}, 0, f.plant("consumer's error"))))
	f.offset = got[1].Offset
	attempt, _ := f.hold("root", fmt.Sprintf(`{"steps": [{"let": {"x": "'%s'"}}], "return": "x"}`, f.plant("prepared part")))
	if f.machine.Prepared(attempt) == nil {
		f.t.Fatal("the part isn't prepared")
	}
}

func (f *forked) plantCalls() {
	const later = `{"later": {"call": "fail", "params": {"text": "'%s'"}, "in": "%s", "id": "'%s'"}}`
	f.write(later, f.plant("failed call"), "1s", f.plant("failed call's id"))
	f.write(later, "stays", "1000h", "stays")
	f.millis += 2000
	f.must(f.run("", timer.MakeCall(f.planted["failed call's id"])))
}

func (f *forked) plantFiles() {
	write := func(path, data string, finish bool) {
		f.must(f.run("root", (&file.Write{Path: path, Key: "k", Step: file.Step{Begin: true, Finish: finish}, Data: []byte(data)}).Operation()))
	}
	write("docs/stays", f.plant("replaced file"), true)
	write("docs/stays", "now", true)
	removed := f.plant("removed file's folder") + "/a"
	write(removed, f.plant("removed file"), true)
	f.must(f.run("root", file.Remove(removed, file.Condition{})))
	write("docs/"+f.plant("upload's path"), f.plant("upload"), false)
}

// plantChange begins an index, and deletes the row at which that stands.
func (f *forked) plantChange() {
	id := "0" + f.plant("cursor of a change")
	f.put(id, "Zero")
	f.propose(f.schema("index"))
	f.advanceChange(1)
	f.write(`{"delete": {"table": "people", "key": ["'%s'"]}}`, id)
}

func newForked(t *testing.T, format uint32) *forked {
	f := &forked{format: format, planted: map[string]string{}}
	f.lab = newLab(t, format, f.schema())
	f.plantRows()
	if format >= engine.FormatTimers {
		f.plantCalls()
	}
	if format >= engine.FormatFiles {
		f.plantFiles()
	}
	f.plantChange()
	if format >= engine.FormatServices {
		f.plantMessages()
	}
	return f
}

func (f *forked) forkWithoutHistory(home engine.Home) {
	f.beginIncarnation(1)
	f.catalog++
	home.Catalog, home.Access, home.Fork, home.NoHistory = f.catalog, f.accessTable(), true, true
	if err := f.machine.MoveTo(home); err != nil {
		f.t.Fatal(err)
	}
	orFail(f.machine.Commit())
	f.reopen(f.backup())
}

func TestAForkWithoutHistoryHasNothingOfThePast(t *testing.T) {
	for format := uint32(engine.FirstFormat); format <= engine.NewestFormat; format++ {
		for name, home := range map[string]engine.Home{"new name": {}, "used name": {Revision: 5_000_000}} {
			t.Run(fmt.Sprint("format ", format, ", ", name), func(t *testing.T) {
				f := newForked(t, format)
				before := f.found()
				for place := range f.planted {
					isKept := place != "dropped table" || format >= engine.FormatHistory
					if isKept && !slices.Contains(before, place) {
						t.Errorf("the %s isn't there before the fork", place)
					}
				}
				revision := f.machine.Position().Revision
				f.forkWithoutHistory(home)
				if places := f.found(); places != nil {
					t.Errorf("the fork still has: %s", strings.Join(places, ", "))
				}
				f.checkMeasures()
				f.checkRevisions(revision)
				f.checkIDs()
				if format >= engine.FormatServices {
					f.checkTopics()
				}
				f.mustChange(f.schema("index"))
			})
		}
	}
}

func (f *forked) checkMeasures() {
	var want engine.History
	if f.format >= engine.FormatTimers {
		want.DelayedCalls = 1
	}
	if f.format >= engine.FormatFiles {
		want.Files = 1
		if s := f.view().Files().Summary(); s.Usage != (file.Usage{Files: 1, Bytes: 3}) || s.RetiredBytes != 0 || s.DueMillis() != 0 {
			f.t.Errorf("the files are %+v", s)
		}
	}
	if got := orFail(f.view().History(math.MaxUint64)); got != want {
		f.t.Errorf("the fork has %+v, want %+v", got, want)
	}
}

func (f *forked) checkRevisions(original uint64) {
	if rows := f.scan("people"); len(rows) != 2 || rows[0]["name"] != "Ann" || rows[1]["name"] != "Bob" {
		f.t.Errorf("the rows are %v", rows)
	}
	start := f.machine.Position().Revision
	f.put("ann", "Anna")
	if err := f.view().Events(original-1, func(*feed.Event) bool { return true }); !errors.As(err, new(*engine.CompactedError)) {
		f.t.Errorf("the feed from before the fork: %v", err)
	}
	var revisions []uint64
	err := f.view().Events(start, func(e *feed.Event) bool {
		revisions = append(revisions, e.Revision)
		return true
	})
	if err != nil || !slices.Equal(revisions, []uint64{start + 1}) {
		f.t.Errorf("the feed after revision %d has %v: %v", start, revisions, err)
	}
	if f.format < engine.FormatHistory {
		return
	}
	if _, err := f.view().At(original, nil, f.env); !errors.As(err, new(*engine.CompactedError)) {
		f.t.Errorf("a revision from before the fork: %v", err)
	}
	if _, err := f.view().At(start, nil, f.env); err != nil {
		f.t.Errorf("the fork's first revision: %v", err)
	}
}

// checkIDs sends an id of the original twice.
func (f *forked) checkIDs() {
	id, next := f.planted["id"], f.machine.Position().Revision+1
	for range 2 {
		if o := f.runKeyed(forkRoot, id, f.returning("new")).Outcome; o.Revision != next || string(o.Result) != `"new"` {
			f.t.Errorf("want a new outcome at revision %d, got %+v", next, o)
		}
	}
	if _, found, err := f.view().Outcome(entry.ID{Key: id, Caller: "root"}); !found {
		f.t.Errorf("the new outcome is missing: %v", err)
	}
}

func (f *forked) checkTopics() {
	status := orFail(f.view().Topics().Topic("mail"))
	if status.Bytes != 0 || len(status.Consumers) != 2 {
		f.t.Errorf("the topic is %+v", status)
	}
	for _, c := range status.Consumers {
		if c.Waiting+c.Leased+c.Dead != 0 {
			f.t.Errorf("a consumer has work: %+v", c)
		}
	}
	f.must(f.run("root", topic.Append("mail", []topic.Draft{{ID: f.planted["message id"], Key: f.planted["leased key"], Value: []byte("1")}})))
	for _, ref := range []topic.Ref{mailer, idler} {
		got, _ := f.receive(ref)
		if len(got) != 1 || got[0].Offset <= f.offset {
			f.t.Fatalf("%s got %+v, want one message after offset %d", ref.Consumer, got, f.offset)
		}
		f.must(f.run("root", topic.Ack(ref, []string{got[0].Receipt})))
	}
	f.wait(60_000)
}

func TestHistoryMeasuresThePast(t *testing.T) {
	f := newForked(t, engine.NewestFormat)
	got := orFail(f.view().History(math.MaxUint64))
	want := engine.History{
		Since: 1, SinceMillis: got.SinceMillis, IDs: f.counter + 2, // one has its own key, and one belongs to a message
		Messages: 2, DeadMessages: 1, Drops: 2, FailedCalls: 1, SchemaChange: true, Files: 1, DelayedCalls: 1,
	}
	if got != want || got.SinceMillis == 0 || got.SinceMillis >= f.millis {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := orFail(f.view().History(3)); got.IDs != 3 || !got.MoreIDs {
		t.Errorf("with a limit of 3 ids: %+v", got)
	}
}

// Otherwise the rows before its cursor would get a second call.
func TestAForkWithoutHistoryKeepsAnUnfinishedRun(t *testing.T) {
	f := &forked{lab: newBiller(t, billedSchema, 5, 5, 5).lab}
	before := biller{f.lab}.schedule().Unfinished().Rows
	f.forkWithoutHistory(engine.Home{})
	run := biller{f.lab}.schedule().Unfinished()
	if h := orFail(f.view().History(math.MaxUint64)); h.UnfinishedRuns != 1 || run == nil || run.Rows.Next != before.Next || run.Rows.End != before.End {
		t.Errorf("the fork has %+v with the run %+v, want that of %+v", h, run, before)
	}
}

// No reader of the original sees them, and their removal would put them into the fork's feed.
func TestAForkWithoutHistoryHasNoExpiredRows(t *testing.T) {
	const schema = `
tables:
  sessions:
    key: [id]
    columns: {id: {type: string}, name: {type: string}, until: {type: timestamp, optional: true}, data: {type: string}}
    indexes: {by_name: {columns: [name], unique: true}}
    expires: until`
	const insert = `{"insert": {"table": "sessions", "row": {"id": "'%s'", "name": "'%s'", "until": "%s", "data": "'%s'"}}}`
	for _, format := range []uint32{engine.FormatTimers, engine.NewestFormat} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			f := &forked{lab: newLab(t, format, schema), planted: map[string]string{}}
			key, name := f.plant("expired key"), f.plant("expired value")
			for i := range 400 { // more bytes than one sweep removes
				f.write(insert, fmt.Sprint(key, i), fmt.Sprint(name, i), "tx.now + duration('1h')", strings.Repeat("x", 3000))
			}
			f.write(insert, "later", "later", "tx.now + duration('3h')", "")
			f.write(insert, "never", "never", "null", "")
			f.millis += 2 * 3600_000
			f.forkWithoutHistory(engine.Home{})
			if places := f.found(); places != nil {
				t.Errorf("the fork still has: %s", strings.Join(places, ", "))
			}
			if rows := f.scan("sessions"); len(rows) != 2 {
				t.Errorf("the rows are %v", rows)
			}

			f.millis += 2 * 3600_000
			if o := f.run("", timer.Expire("sessions", 100)).Outcome; string(o.Result) != "1" {
				t.Errorf("want the removal of the one row that has expired since, got %+v", o)
			}
		})
	}
}

func TestAGroupWithoutASchemaHasNoHistory(t *testing.T) {
	f := &forked{lab: &lab{scene: newScene(t)}}
	f.log(entry.Encode(&entry.Format{Origin: f.origin(), TimeMillis: f.millis, Version: engine.NewestFormat}))
	f.forkWithoutHistory(engine.Home{})
	if h := orFail(f.view().History(math.MaxUint64)); h != (engine.History{}) {
		t.Errorf("the fork has %+v", h)
	}
}
