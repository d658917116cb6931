package model_test

import (
	"encoding/binary"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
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
	binary.BigEndian.PutUint64(p.model.ChangeSeed[:], uint64(p.millis))
	e := entry.Schema{Origin: p.origin(), TimeMillis: p.millis, Document: d.Stored(), Language: lang.NewestVersion, Seed: p.model.ChangeSeed}
	vs := p.apply(entry.Encode(&e))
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

// referAgain drops the references of a table and adds them again. Rows seldom satisfy any other
// new reference, but here the writes during the change decide.
func (p *pair) referAgain() {
	with, without := p.schema, p.schema.clone()
	for _, t := range without.tables {
		if len(t.references) > 0 && len(p.model.Rows(t.name)) > 0 {
			t.references = nil
			p.g.addProcedures(without)
			p.change(without, "drop")
			p.change(with, addsReference)
			return
		}
	}
}

// steps completes a change that must check rows, with transactions in between.
func (p *pair) steps(s *schemaDoc, src, name string) {
	p.model.Begin([]byte(src), p.millis)
	id := p.machine.Change().ID
	for p.machine.Change().Phase == engine.PhaseBuilding {
		now := p.machine.Change()
		rows := 1 + p.g.mostlyLow(6)
		p.tell("backfill of %d rows", rows)
		p.apply(entry.Encode(&entry.Backfill{Origin: p.origin(), TimeMillis: p.millis, Change: id, Step: now.Step, Rows: uint64(rows)}))
		if p.g.one(5) {
			p.restart()
			p.seen["restart in a change"]++
		}
		if name == addsReference && p.g.one(2) {
			p.onlyDeletes = true
			p.entry(3)
			p.onlyDeletes = false
		} else if p.g.one(2) {
			p.entry(1 + p.g.upTo(3))
		} else if p.g.one(3) {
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
		if name == addsSequence {
			p.settleCounters()
		}
		p.seen["change in steps: "+name]++
	} else {
		p.seen["change abandoned: "+name]++
	}
	p.compareState()
}

// settleCounters tells the model where the sequences stand. No view shows that, so it reads their records.
func (p *pair) settleCounters() {
	for _, t := range p.machine.Compiled().Tables {
		for _, i := range t.Sequences {
			c, last := t.Columns[i], int64(0)
			key := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(keyspace.Prefix(keyspace.Indexes, 0), t.ID), c.ID)
			raw, found, err := p.store.Get(append(key, 's'), nil)
			if p.check(err); found {
				last = int64(binary.BigEndian.Uint64(raw))
			}
			if !p.model.Settle(t.Name, c.Name, last) {
				p.fail("the sequence %s.%s can't be at %d", t.Name, c.Name, last)
			}
		}
	}
}
