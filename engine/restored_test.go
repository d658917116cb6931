package engine_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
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
