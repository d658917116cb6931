package engine_test

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/internal/erase"
)

// erase begins an erasure, or lets it advance. Ticks and purges shorten its waits.
func (m *mix) erase() {
	rows := func() (all []any) {
		for _, t := range m.schema.tables {
			all = append(all, m.scan(t.name))
		}
		return all
	}
	before := fmt.Sprint(rows())
	switch m.rng.IntN(4) {
	case 0:
		m.run("", engine.BeginErasure(""))
	case 1:
		for _, d := range orFail(m.view().Drops()) {
			m.purge(d)
		}
		for range 4 {
			m.log(entry.Encode(&entry.Tick{Origin: m.origin(), TimeMillis: m.millis, ClockMillis: m.machine.Position().ClockMillis, Millis: 30 * 60_000}))
		}
	}
	m.run("", erase.Step())
	m.run("", erase.Ready())
	m.run("", engine.FinishErasure(orFail(m.view().Erasures()).Ready.Mark))
	if after := fmt.Sprint(rows()); after != before {
		m.fail(rulePositions, "an erasure changed\n%s to\n%s", before, after)
	}
}
