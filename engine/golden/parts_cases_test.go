package golden

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	rehearse "lockstep/engine/replay"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
)

const (
	passes = ""
	isHeld = outcome.CodeHeld
)

// stillPartGroup returns a group whose time only passes when a test says so.
func stillPartGroup(t *testing.T) *partGroup {
	p := newPartGroup(t, 1, 0)
	t.Cleanup(p.close)
	return p
}

func (p *partGroup) expect(o outcome.Outcome, code string) outcome.Outcome {
	p.t.Helper()
	if o.Code != code || o.Committed != (code == passes) {
		p.t.Fatalf("got %q (%s), want %q", o.Code, o.Message, code)
	}
	return o
}

func (p *partGroup) run(doc string) outcome.Outcome { return p.operate(p.typed(doc)) }

func (p *partGroup) prepare(attempt, doc string) outcome.Outcome {
	return p.operate(p.request(attempt, int(p.counter), doc).Operation())
}

func (p *partGroup) decide(attempt string, commit bool) participant.Decided {
	d, err := participant.ParseDecided(p.operate(participant.Decide{Attempt: attempt, Commit: commit}.Operation()).Result)
	p.must(err)
	return d
}

func (p *partGroup) addColumn(column string) outcome.Outcome {
	doc, problems := schema.Parse(fmt.Appendf(nil, partsSchema, ", "+column))
	if problems != nil {
		p.t.Fatal(problems)
	}
	return p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: doc.Canonical()}))[0].Outcome
}

func TestPartsAppearAtTheirFirstDecide(t *testing.T) {
	p := stillPartGroup(t)
	prepared := p.expect(p.prepare("a", cell("set", 1, 1)), passes).Revision
	p.expect(p.run(cell("get", 1, 0)), isHeld)
	p.expect(p.run(cell("set", 2, 1)), isHeld) // the unique value
	d := p.decide("a", true)
	if again := p.decide("a", false); again != d || d.Revision != prepared+1 {
		t.Errorf("prepared at %d, decided as %+v and as %+v", prepared, d, again)
	}
	p.expect(p.prepare("a", cell("set", 1, 1)), participant.CodeDecided)
	if before, after := p.rows(prepared), p.rows(d.Revision); before != "" || !strings.Contains(after, fmt.Sprintf(`"_revision":%d`, prepared)) {
		t.Errorf("rows at the prepare: %s, at the decide: %s", before, after)
	}
	v, err := p.View()
	p.must(err)
	defer v.Close()
	var first feed.Event
	p.must(v.Events(prepared, func(e *feed.Event) bool { first = *e; return false }))
	if first.Revision != d.Revision || first.ID.Key != "tx-a" || len(first.Changes) != 1 || len(first.Messages) != 1 {
		t.Errorf("the feed has %+v", first)
	}
}

func TestPartsGiveWayToWaitingScans(t *testing.T) {
	p := stillPartGroup(t)
	p.expect(p.prepare("a", cell("set", 1, 1)), passes)
	p.expect(p.prepare("scan", cell("count", 0, 0)), isHeld)
	p.move()
	p.expect(p.prepare("b", cell("set", 2, 2)), isHeld)
	p.expect(p.prepare("a", cell("set", 3, 3)), passes)
	p.decide("a", true)
	p.expect(p.prepare("scan", cell("count", 0, 0)), passes)
	p.expect(p.prepare("shared", cell("count", 0, 0)), passes)
	p.decide("scan", true)
	p.decide("shared", true)
	p.expect(p.prepare("b", cell("set", 2, 2)), passes)

	// A scan that waits for a long hold stops nobody.
	p.expect(p.run(cell("count", 0, 0)), isHeld)
	p.now += 2000
	p.expect(p.run(cell("count", 0, 0)), isHeld)
	p.expect(p.prepare("c", cell("set", 4, 4)), passes)
}

func TestPartsDelaySchemaChanges(t *testing.T) {
	p := stillPartGroup(t)
	p.expect(p.prepare("a", cell("set", 1, 1)), passes)
	p.expect(p.addColumn("x: {type: int, default: '7'}"), isHeld)
	p.expect(p.prepare("b", cell("set", 2, 2)), isHeld)
	decided := p.decide("a", true).Revision
	p.expect(p.addColumn("x: {type: int, default: '7'}"), passes)
	p.expect(p.prepare("b", cell("set", 2, 2)), passes)

	// A part that commits after the backfill is converted as well.
	p.expect(p.addColumn("x: {type: string, default: \"''\", from: 'string(old.x)'}"), passes)
	c, _ := p.Change()
	p.order(entry.Encode(&entry.Backfill{Origin: p.origin(), TimeMillis: p.now, Change: c.ID}))
	finish := func() outcome.Outcome {
		return p.order(entry.Encode(&entry.Finish{Origin: p.origin(), TimeMillis: p.now, Change: c.ID}))[0].Outcome
	}
	p.expect(finish(), engine.CodeStaleStep)
	p.decide("b", true)
	p.expect(finish(), passes)
	if now, then := p.rows(p.revision()), p.rows(decided-1); strings.Count(now, `"x":"7"`) != 4 || then != "" {
		t.Errorf("rows now: %s, before the first decide: %s", now, then)
	}
}

func TestPartsKeepTheirTasks(t *testing.T) {
	p := stillPartGroup(t)
	assign := func(epoch uint64) outcome.Outcome {
		return p.order(entry.Encode(&entry.Assign{Origin: p.origin(), TimeMillis: p.now, Task: "job", Holder: epoch, Epoch: epoch, Reason: entry.ReasonNormal}))[0].Outcome
	}
	p.expect(assign(1), passes)
	p.expect(p.prepare("a", `{"steps": [{"expect_task": {"task": "job", "epoch": "1"}}]}`), passes)
	p.expect(assign(2), isHeld)
	p.decide("a", false)
	p.expect(assign(2), passes)
}

func TestPartsAndBarriersExcludeEachOther(t *testing.T) {
	p := stillPartGroup(t)
	barrier := participant.Prepare{Attempt: "cut", Program: participant.Barrier()}.Operation()
	p.expect(p.prepare("a", cell("set", 1, 1)), passes)
	p.expect(p.operate(barrier), isHeld)
	p.decide("a", true)
	p.expect(p.operate(barrier), passes)
	p.expect(p.run(cell("get", 1, 0)), passes)
	p.expect(p.prepare("b", cell("set", 2, 2)), isHeld)
	p.expect(p.run(cell("set", 2, 2)), isHeld)
	p.must(p.MoveTo(engine.Home{Fork: true}))
	p.move()
	p.expect(p.run(cell("set", 2, 2)), passes)
}

func TestPartsCommitDespiteFullTopicsAndLostLeases(t *testing.T) {
	p, ref := stillPartGroup(t), topic.Ref{Topic: "notes", Consumer: "worker"}
	p.held = map[topic.Ref][]string{}
	p.expect(p.operate(topic.PutConsumer(ref, topic.Config{LeaseMillis: 1000, Attempts: 5}, topic.From{})), passes)
	emit := `{"steps": [{"emit": {"topic": "notes", "value": "'` + strings.Repeat("x", 600) + `'"}}]}`
	ack := func() string {
		p.receive(ref)
		return `{"steps": [{"ack": {"receipt": "'` + p.take(ref, 1)[0] + `'"}}]}`
	}
	p.expect(p.prepare("a", emit), passes)
	p.expect(p.run(emit), passes)
	p.expect(p.prepare("b", emit), program.CodeTopicFull)
	p.expect(p.prepare("a", ack()), passes)
	for range 10 {
		p.now += 1000
		p.run(cell("count", 0, 0))
	}
	redelivered := ack()
	p.expect(p.run(redelivered), isHeld)
	p.decide("a", true)
	p.expect(p.run(redelivered), program.CodeLeaseLost)
	p.expect(p.run(ack()), passes) // the part's own message
}

func TestPartsNeedTheRightsOfTheirCaller(t *testing.T) {
	p := stillPartGroup(t)
	table := access.Table{On: true, Callers: []access.Caller{{ID: "ann", Name: "ann", Roles: []string{"admin"}}, {ID: "bob", Name: "bob"}}}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	for caller, code := range map[string]string{"ann": passes, "bob": access.Code, "": access.Code} {
		r := p.request("by-"+caller, 0, cell("set", 1, 1))
		r.ID.Caller, r.Token = caller, caller
		p.expect(p.operate(r.Operation()), code)
	}
}

// The new procedure changes the numbers of all others, also within prepares.
func TestPartsAreRehearsed(t *testing.T) {
	p := stillPartGroup(t)
	file, err := os.Open(dir + "parts.recording")
	p.must(err)
	defer file.Close()
	report, err := rehearse.Run(t.Context(), file, rehearse.Options{
		Dir: t.TempDir(), Env: p.env, At: 200, Schema: fmt.Appendf(nil, partsSchema+"  add: {steps: [], return: '1'}\n", ""),
	})
	if p.must(err); !report.Rehearsal.Equal || report.Rehearsal.Transactions < 1000 {
		t.Errorf("%+v", report.Rehearsal)
	}
}
