package model_test

import (
	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/router/zones"
)

// change applies a schema to both.
func (p *pair) change(s *schemaDoc, name string) {
	src := s.text()
	p.tell("schema at %d: %s\n%s", p.millis, name, src)
	d, problems := zones.ParseSchema([]byte(src))
	if problems != nil {
		p.fail("refused: %v", problems)
	}
	vs := p.apply(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.millis, Document: d.Stored()}))
	if len(vs) != 1 {
		p.fail("%d replies of a schema", len(vs))
	}
	got := &vs[0].Outcome
	if engine.Begun(got) > 0 {
		p.steps(s, src, name)
		return
	}
	if want := p.model.Apply([]byte(src), p.millis); !got.Committed || !want {
		p.fail("engine applied: %t (%s %s)\nmodel applied:  %t", got.Committed, got.Code, got.Message, want)
	}
	p.schema = s
	p.seen["change: "+name]++
	p.compareState()
}

// steps completes a change that must check rows, with transactions in between.
func (p *pair) steps(s *schemaDoc, src, name string) {
	// Whether a new sequence sees a value that is overwritten meanwhile depends on the backfill.
	p.onlyInserts = name == addsSequence
	defer func() { p.onlyInserts = false }()
	p.model.Begin([]byte(src), p.millis)
	id := p.machine.Change().ID
	for p.machine.Change().Phase == engine.PhaseBuilding {
		now := p.machine.Change()
		rows := 1 + p.g.mostlyLow(6)
		p.tell("backfill of %d rows", rows)
		p.apply(entry.Encode(&entry.Backfill{Origin: p.origin(), TimeMillis: p.millis, Change: id, Step: now.Step, Rows: uint64(rows)}))
		if p.g.one(2) {
			p.entry(1 + p.g.upTo(3))
		} else if !p.onlyInserts && p.g.one(3) {
			p.timers()
		}
	}
	p.tell("finish at %d", p.millis)
	p.apply(entry.Encode(&entry.Finish{Origin: p.origin(), TimeMillis: p.millis, Change: id}))
	_, ends := p.machine.ChangeEnds()
	end := ends[len(ends)-1]
	applied := end.Version != 0
	if !p.model.Finish(p.millis, applied) {
		p.fail("engine applied: %t %v\nmodel applied:  %t", applied, end.First, !applied)
	}
	if applied {
		p.schema = s
		p.seen["change in steps: "+name]++
	} else {
		p.seen["change abandoned: "+name]++
	}
	p.compareState()
}
