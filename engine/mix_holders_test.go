package engine_test

import (
	"fmt"

	"lockstep/engine/file"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/topic"
)

// failOver moves a task, whatever else is going on. The former holder's work is refused on every
// path, and its successor repeats it under the same id.
func (m *mix) failOver() {
	former, key := m.assignWork(1), fmt.Sprint("w", m.id())
	upload := file.Write{Path: "root/x", Key: key, Data: []byte("root"), Step: file.Step{Begin: true, Finish: true}}
	work := oneOf(m.rng,
		m.typed(`{"steps": [{"upsert": {"table": "%s", "row": {"id": 0, "n": %d}}}]}`, oneOf(m.rng, m.schema.tables...).name, 100*m.id()),
		topic.Append("q", []topic.Draft{{Value: fmt.Appendf(nil, `{"at":"2026-01-01T00:00:00Z","id":%d}`, m.id())}}),
		upload.Operation())
	want := outcome.Fenced
	if m.rng.IntN(2) == 0 && m.runKeyed(former, key, work).Kind == outcome.Executed {
		want = outcome.Duplicate
	}
	successor := m.assignWork(2)
	if v := m.runKeyed(former, key, work); v.Kind != want {
		m.fail(ruleRights, "a former holder got %+v, not the reply %d", v, want)
	}
	if v := m.runKeyed(successor, key, work); v.Kind == outcome.Fenced || (v.Kind == outcome.Duplicate) != (want == outcome.Duplicate) {
		m.fail(ruleRights, "the successor got %+v after the reply %d", v, want)
	}
}

func (l *lab) typed(format string, args ...any) program.Typed {
	l.t.Helper()
	t, refusal := program.ParseTransaction(fmt.Appendf(nil, format, args...), l.machine.Compiled())
	if refusal != nil {
		l.t.Fatal(refusal)
	}
	return t
}
