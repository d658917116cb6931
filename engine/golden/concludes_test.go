package golden

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	rehearse "lockstep/engine/replay"
)

func (p *partGroup) raise(format uint32) {
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: format}))
}

// concluding returns an attempt whose other part is prepared, and the request for its own part.
func (p *partGroup) concluding(attempt string, id entry.ID, doc string) (*coordinator.Record, participant.Prepare) {
	home := coordinator.Group{Name: "golden", Shard: 1}
	r := &coordinator.Record{
		ID: id, Attempt: attempt, Coordinator: home, Revision: p.revision(),
		Parts: []coordinator.Part{{Group: coordinator.Group{Name: "other", Shard: 2}, Result: []byte("1"), PreparedAt: 1}, {Group: home, Document: []byte(doc)}},
	}
	return r, participant.Prepare{Attempt: attempt, Index: 1, ID: id, Token: id.Caller, Note: r.Encode(), Program: p.typed(doc)}
}

func (p *partGroup) conclude(key, doc string) outcome.Outcome {
	_, own := p.concluding(fmt.Sprint("c", p.counter), entry.ID{Key: key}, doc)
	return p.operate(coordinator.Conclude(own))
}

func (p *partGroup) record(id entry.ID) *coordinator.Record {
	v, err := p.View()
	p.must(err)
	defer v.Close()
	r, err := v.Across(id)
	p.must(err)
	return r
}

// makeConcludes returns a group that gets format 7, and then runs own parts within its decisions,
// among prepared parts and ordinary transactions. Each must end as in a group without marks.
func makeConcludes(t testing.TB) *primary {
	l := newInterleaving(t, 41)
	for range 20 {
		l.step()
	}
	if _, own := l.concluding("early", entry.ID{Key: "early"}, cell("get", 0, 0)); l.operate(coordinator.Conclude(own)).Revision != 0 {
		t.Error("an earlier format has executed a conclude")
	}
	l.raise(engine.FormatGuards)
	seen := map[string]int{}
	for range checkpoints {
		var decided []*coordinator.Record
		for range 100 {
			l.step()
			doc := cell([]string{"set", "set", "set", "get", "remove", "count"}[l.rng.IntN(6)], l.rng.IntN(12), l.rng.IntN(20))
			r, own := l.concluding(fmt.Sprint("c", l.counter), entry.ID{Key: fmt.Sprint("order-", l.rng.IntN(1000))}, doc)
			if l.rng.IntN(20) == 0 {
				l.operate(coordinator.Abort(r, 0))
			}
			o := l.operate(coordinator.Conclude(own))
			if !o.Committed {
				seen[o.Code]++
				continue
			}
			end, err := coordinator.ParseConcluded(o.Result)
			l.must(err)
			l.repeat(executed{doc, outcome.Outcome{Result: end.Result, Code: end.Code}})
			r.SinceMillis = l.record(r.ID).SinceMillis
			if r.Conclude(1, o.Revision, end); string(r.Encode()) != string(l.record(r.ID).Encode()) {
				t.Fatalf("the driver has %+v, and the group %+v", r, l.record(r.ID))
			}
			seen[end.Code]++
			decided = append(decided, r)
		}
		l.operate(coordinator.Finish(decided))
		l.checkpoint()
	}
	for _, code := range []string{passes, isHeld, program.CodeUniqueViolation, coordinator.CodeTaken, coordinator.CodeStale} {
		if seen[code] == 0 {
			t.Errorf("no conclude ends with %q: %v", code, seen)
		}
	}
	return l.primary
}

func newestPartGroup(t *testing.T) *partGroup {
	p := stillPartGroup(t)
	p.raise(engine.FormatGuards)
	return p
}

func TestAnOwnPartAppearsAtItsDecision(t *testing.T) {
	p := newestPartGroup(t)
	_, own := p.concluding("a", entry.ID{Key: "order"}, cell("set", 1, 1))
	at := p.expect(p.operate(coordinator.Conclude(own)), passes).Revision
	if before, after := p.rows(at-1), p.rows(at); before != "" || !strings.Contains(after, fmt.Sprintf(`"_revision":%d`, at)) {
		t.Errorf("rows before the decision: %s, after it: %s", before, after)
	}
	// The search after a recovery repeats the decide, and reads the manifest.
	if d := p.decide("a", true); d != (participant.Decided{Status: participant.Committed, Revision: at, Parts: 1}) {
		t.Errorf("the receipt has %+v", d)
	}
	v, err := p.View()
	p.must(err)
	defer v.Close()
	if receipt, _, err := v.Receipt("a"); err != nil || string(receipt.Manifest) != string(p.record(own.ID).Encode()) {
		t.Errorf("the manifest is %q, %v", receipt.Manifest, err)
	}
	var first feed.Event
	p.must(v.Events(at-1, func(e *feed.Event) bool { first = *e; return false }))
	if first.Revision != at || first.ID.Key != "order" || len(first.Changes) != 1 || len(first.Messages) != 1 {
		t.Errorf("the feed has %+v", first)
	}
}

func TestAnOwnPartThatAbortsLeavesOnlyItsRecord(t *testing.T) {
	p := newestPartGroup(t)
	o := p.expect(p.conclude("order", `{"steps": [{"insert": {"table": "cells", "row": {"id": 1, "n": 1}}},
		{"emit": {"topic": "notes", "value": "1"}}, {"require": {"expr": "false", "code": "no"}}]}`), passes)
	p.move()
	if r := p.record(entry.ID{Key: "order"}); r.Status != coordinator.Aborted || r.Failure.Code != "no" || r.Failure.Step != "steps[2]" || p.rows(o.Revision) != "" {
		t.Errorf("the record is %+v, and the rows are %s", r, p.rows(o.Revision))
	}
	v, err := p.View()
	p.must(err)
	defer v.Close()
	if emitted, _, err := v.Emitted(0, 1); err != nil || len(emitted) > 0 {
		t.Errorf("the feed has %+v, %v", emitted, err)
	}
}

func TestAnOwnPartWaitsLikeAPrepare(t *testing.T) {
	p := newestPartGroup(t)
	p.expect(p.prepare("a", cell("set", 1, 1)), passes)
	p.expect(p.conclude("order", cell("set", 1, 2)), isHeld)
	p.expect(p.conclude("order", `{"steps": [{"update": {"table": "cells", "key": [1], "set": {"n": 5}}}]}`), isHeld) // it would abort
	p.expect(p.addColumn("x: {type: int, default: '7'}"), isHeld)
	p.expect(p.conclude("order", cell("set", 2, 2)), isHeld)
	p.decide("a", true)
	p.expect(p.addColumn("x: {type: int, default: '7'}"), passes)
	p.expect(p.operate(participant.Prepare{Attempt: "cut", Program: participant.Barrier()}.Operation()), passes)
	p.expect(p.conclude("order", cell("set", 2, 2)), isHeld)
	p.decide("cut", true)
	p.expect(p.conclude("order", cell("set", 2, 2)), passes)
}

func TestAnOwnPartNeedsTheRightsOfItsCaller(t *testing.T) {
	p := newestPartGroup(t)
	table := access.Table{On: true, Callers: []access.Caller{{ID: "ann", Name: "ann", Roles: []string{"admin"}}, {ID: "bob", Name: "bob"}}}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	for caller, code := range map[string]string{"ann": passes, "bob": access.Code, "": access.Code} {
		_, own := p.concluding("by-"+caller, entry.ID{Key: "order-" + caller, Caller: caller}, cell("set", 1, 1))
		if end, err := coordinator.ParseConcluded(p.operate(coordinator.Conclude(own)).Result); err != nil || end.Code != code {
			t.Errorf("%q got %+v, %v", caller, end, err)
		}
	}
}

// The new procedure changes the numbers of all others, also within concludes.
func TestOwnPartsAreRehearsed(t *testing.T) {
	p := stillPartGroup(t)
	file, err := os.Open(dir + "concludes.recording")
	p.must(err)
	defer file.Close()
	report, err := rehearse.Run(t.Context(), file, rehearse.Options{
		Dir: t.TempDir(), Env: p.env, At: 1, Schema: fmt.Appendf(nil, partsSchema+"  add: {steps: [], return: '1'}\n", ""),
	})
	if p.must(err); !report.Rehearsal.Equal || report.Rehearsal.Transactions < 1000 {
		t.Errorf("%+v", report.Rehearsal)
	}
}
