package engine_test

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/timer"
)

const markedSchema = `
tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int, default: 0}}}}
procedures:
  bump: {params: {id: int}, steps: [{update: {table: t, key: [params.id], set: {n: 1}}}]}
  look: {params: {id: int}, steps: []}
`

// markedLab has the row 1, and the delayed calls a and b, whose first attempts have failed.
func markedLab(t *testing.T, format uint32) *lab {
	l := newLab(t, format, markedSchema)
	l.must(l.send("root", `{"steps": [{"insert": {"table": "t", "row": {"id": 1}}},
		{"later": {"id": "'a'", "in": "1s", "call": "bump", "params": {"id": 404}}},
		{"later": {"id": "'b'", "in": "1s", "call": "bump", "params": {"id": 404}}}]}`))
	l.wait(2000)
	return l
}

func TestRestoringACallMeetsMarksAndNeedsFormat9(t *testing.T) {
	for part, want := range map[string]string{
		"":                                       outcome.CodeHeld, // a barrier
		`{"steps": [{"forget": {"id": "'a'"}}]}`: outcome.CodeHeld,
		`{"steps": [{"forget": {"id": "'b'"}}]}`: "ok",
	} {
		l := markedLab(t, engine.FormatTenants)
		call := l.view().Timers().Call("a").Call
		put := timer.Put(timer.Restoration{ID: "a", Stored: string(timer.Export(&call)), Replaces: call.Revision, Overdue: true})
		_, v := l.hold("root", part)
		l.must(v)
		if got := said(l.run("root", put)); got != want {
			t.Errorf("beside the part %q: got %s, want %s", part, got, want)
		}
		if got := said(markedLab(t, engine.FormatUpkeep).run("root", put)); got == "ok" {
			t.Error("format 8 has restored a call")
		}
	}
}

func TestForgettingAtARevisionMeetsMarksAndNeedsFormat9(t *testing.T) {
	forget := func(l *lab) string {
		return said(l.run("root", timer.ForgetIf("a", l.view().Timers().Call("a").Revision)))
	}
	for part, want := range map[string]string{
		"":                                       outcome.CodeHeld, // a barrier
		`{"steps": [{"forget": {"id": "'a'"}}]}`: outcome.CodeHeld,
		`{"steps": [{"forget": {"id": "'b'"}}]}`: "ok",
	} {
		l := markedLab(t, engine.FormatTenants)
		_, v := l.hold("root", part)
		l.must(v)
		if got := forget(l); got != want {
			t.Errorf("beside the part %q: got %s, want %s", part, got, want)
		}
	}
	if forget(markedLab(t, engine.FormatUpkeep)) == "ok" {
		t.Error("format 8 has executed it")
	}
}

func TestImportsRunsAndRepairsOfCallsMeetMarks(t *testing.T) {
	send := func(document string) func(*lab) outcome.Reply {
		return func(l *lab) outcome.Reply { return l.send("root", document) }
	}
	retry := func(l *lab) outcome.Reply { return l.run("root", timer.Retry("a")) }
	forget := func(l *lab) outcome.Reply { return l.run("root", timer.Forget("a")) }
	const (
		barrier = ""
		row     = `{"steps": [{"update": {"table": "t", "key": [1], "set": {"n": 2}}}]}`
		callA   = `{"steps": [{"forget": {"id": "'a'"}}]}`
		callB   = `{"steps": [{"forget": {"id": "'b'"}}]}`
		ok      = "ok"
		held    = outcome.CodeHeld
	)
	for name, c := range map[string]struct {
		part         string
		try          func(*lab) outcome.Reply
		before7, now string
	}{
		"an import of a held row":        {row, send(`{"import": {"table": "t", "existing": "skip", "rows": [{"id": 1}]}}`), held, held},
		"an import of another row":       {row, send(`{"import": {"table": "t", "rows": [{"id": 2}]}}`), ok, ok},
		"an import in a barrier":         {barrier, send(`{"import": {"table": "t", "rows": [{"id": 2}]}}`), held, held},
		"an import's end in a barrier":   {barrier, send(`{"import": {"table": "t", "id": "i", "done": true}}`), ok, held},
		"a run over a held row":          {row, send(`{"procedure": "bump", "over": {"table": "t", "run": 1, "rows": 9}}`), held, held},
		"a run in a barrier":             {barrier, send(`{"procedure": "bump", "over": {"table": "t", "run": 1, "rows": 9}}`), held, held},
		"a run's progress in a barrier":  {barrier, send(`{"procedure": "look", "over": {"table": "t", "run": 1, "rows": 9}}`), ok, held},
		"asking for a run in a barrier":  {barrier, send(`{"procedure": "bump", "over": {"table": "t", "rows": 0}}`), ok, ok},
		"retrying a held call":           {callA, retry, ok, held},
		"retrying another call":          {callB, retry, ok, ok},
		"retrying a call in a barrier":   {barrier, retry, ok, held},
		"forgetting a held call":         {callA, forget, ok, held},
		"forgetting another call":        {callB, forget, ok, ok},
		"forgetting a call in a barrier": {barrier, forget, ok, held},
	} {
		t.Run(name, func(t *testing.T) {
			for format, want := range map[uint32]string{engine.FormatGuards - 1: c.before7, engine.FormatGuards: c.now} {
				l := markedLab(t, format)
				attempt, v := l.hold("root", c.part)
				l.must(v)
				if got := said(c.try(l)); got != want {
					t.Errorf("format %d: got %s, want %s", format, got, want)
				} else if got == held {
					l.decide(attempt, false)
					l.must(c.try(l))
				}
			}
		})
	}
}
