package engine_test

import (
	"errors"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

func TestARestoredGroupIsPausedIfItsChangeAddsTheFirstSchedule(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int}}%s}}\nprocedures: {tick: {steps: [{upsert: {table: t, row: {id: 1}}}]}}\n"
	l := newLab(t, engine.FormatTimers, fmt.Sprintf(document, ""))
	l.must(l.send("root", `{"procedure": "tick"}`))
	l.must(l.propose(fmt.Sprintf(document, `, checks: [{expr: "row.id > 0", code: low}]`) + "schedules: {tick: {every: 1s, call: tick}}"))
	l.restore(l.backup(), true)
	for l.machine.Change() != nil {
		l.advanceChange(0)
	}
	l.wait(2000)
	if s := l.view().Timers().Schedule("tick"); s.Committed != 0 {
		t.Errorf("the schedule ran %d times", s.Committed)
	}
}

func TestARestoredGroupKeepsOldMessagesUntilItIsResumed(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "topics: {journal: {retain: {age: 7d}}}")
	l.must(l.run("root", topic.Append("journal", []topic.Draft{{Value: []byte("1")}})))
	backup := l.backup()
	if l.restore(backup, false); l.view().Timers().Summary().Paused {
		t.Error("a recent backup needs no pause")
	}
	l.millis += 8 * 24 * 3_600_000
	l.restore(backup, false)
	kept := func() uint64 {
		l.wait(60_000)
		return orFail(l.view().Topics().Topic("journal")).Messages
	}
	paused := kept()
	l.must(l.run("", timer.Resume("", false)))
	if resumed := kept(); paused != 1 || resumed != 0 {
		t.Errorf("%d messages during the pause, and %d after it", paused, resumed)
	}
}

func TestPausedTimersDoNotFillATopic(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "topics: {journal: {retain: {age: 1s}, max_size: 20KiB}}")
	l.must(l.run("", timer.Pause("")))
	for range 40 {
		l.must(l.run("root", topic.Append("journal", []topic.Draft{{Value: fmt.Appendf(nil, `"%01000d"`, 0)}})))
		l.wait(60_000)
	}
}

func TestTheFeedOfARestoredGroupBeginsAfterNamesakes(t *testing.T) {
	const notes = "tables: {notes: {key: [id], columns: {id: {type: int}}}}"
	for between, cut := range map[string]bool{"{}": true, notes + "\ntopics: {news: {}}": false} {
		l := newLab(t, engine.FormatGuards, notes)
		l.must(l.send("root", `{"steps": [{"insert": {"table": "notes", "row": {"id": 1}}}]}`))
		l.mustChange(between)
		l.mustChange(notes)
		l.restore(l.backup(), true)
		err := l.view().Events(0, func(*feed.Event) bool { return true })
		if _, compacted := errors.AsType[*engine.CompactedError](err); compacted != cut {
			t.Errorf("after %s: %v", between, err)
		}
	}
}

func TestAHeldRowIsSparedAcrossTheRaiseOfTheFormat(t *testing.T) {
	l := newLab(t, engine.FormatGuards-1, "tables: {seats: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}, expires: until}}")
	l.must(l.send("root", `{"steps": [{"insert": {"table": "seats", "row": {"id": 1, "until": "tx.now + duration('3s')"}}}]}`))
	_, v := l.hold("root", `{"steps": [{"update": {"table": "seats", "key": [1], "set": {"until": "tx.now + duration('1h')"}}}]}`)
	l.must(v)
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatGuards}))
	if l.wait(5000); len(l.scan("seats")) != 1 {
		t.Error("the row has expired during the hold")
	}
}

func TestAColumnIsRestoredAsOptionalIfAProcedureOmitsIt(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int}%s}}}\nprocedures: {open: {steps: [{insert: {table: t, row: {id: 1%s}}}]}}"
	l := newLab(t, engine.FormatGuards, fmt.Sprintf(document, ", n: {type: int}", ", n: 1"))
	l.mustChange(fmt.Sprintf(document, "", ""))
	if !orFail(l.view().Drops())[0].Relaxed {
		t.Error("the list of drops should announce it")
	}
	l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "t.n"}})))
	l.must(l.send("root", `{"procedure": "open"}`))
}

func TestAWorkerExtendsItsLeaseDuringABarrier(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "topics: {q: {}}")
	l.must(l.run("root", topic.PutConsumer(billing, topic.Config{}, topic.From{})))
	l.must(l.run("root", topic.Append("q", []topic.Draft{{Value: []byte("1")}})))
	got, _ := l.receive(billing)
	l.hold("root", "")
	receipts := []string{got[0].Receipt}
	if extended, acked := said(l.run("root", topic.Extend(billing, receipts, 0))), said(l.run("root", topic.Ack(billing, receipts))); extended != "ok" || acked != "row_held" {
		t.Errorf("extend: %s; ack: %s", extended, acked)
	}
}
