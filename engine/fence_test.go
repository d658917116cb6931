package engine_test

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// worker is the task work as a caller.
const worker = "task:work"

// assignWork gives the task work to a node, and returns its holder.
func (l *lab) assignWork(node uint64) access.Who { return l.assignSlot("work", node) }

func (l *lab) assignSlot(slot string, node uint64) access.Who {
	l.t.Helper()
	_, epoch := l.machine.Tasks()
	l.must(l.log(entry.Encode(&entry.Assign{Origin: l.origin(), TimeMillis: l.millis, Task: slot, Holder: node, Epoch: epoch + 1, Reason: entry.ReasonNormal})))
	return access.Who{Name: worker, Token: access.HolderID("t-"+worker, epoch+1)}
}

const fenceSchema = `
tables:
  done: {key: [id], columns: {id: {type: int}}}
procedures:
  finish: {params: {id: int}, steps: [{insert: {table: done, row: {id: params.id}}}]}`

func TestOnlyThePresentHolderOfATaskWrites(t *testing.T) {
	for name, c := range map[string]struct {
		holder func(l *lab, first access.Who) access.Who
		want   outcome.Kind
	}{
		"its holder":            {func(_ *lab, first access.Who) access.Who { return first }, outcome.Executed},
		"another slot":          {func(l *lab, _ access.Who) access.Who { return l.assignSlot("work#2", 2) }, outcome.Executed},
		"beside another slot":   {func(l *lab, first access.Who) access.Who { l.assignSlot("work#2", 2); return first }, outcome.Executed},
		"after a restart":       {func(l *lab, first access.Who) access.Who { l.reopen(l.backup()); return first }, outcome.Executed},
		"after a failover":      {func(l *lab, first access.Who) access.Who { l.assignWork(2); return first }, outcome.Fenced},
		"the same node again":   {func(l *lab, first access.Who) access.Who { l.assignWork(1); return first }, outcome.Fenced},
		"the epoch of nobody":   {func(l *lab, _ access.Who) access.Who { return l.assignWork(0) }, outcome.Fenced},
		"another task's epoch":  {func(l *lab, _ access.Who) access.Who { return l.assignSlot("other", 1) }, outcome.Fenced},
		"no epoch":              {func(*lab, access.Who) access.Who { return access.Who{Name: worker, Token: "t-" + worker} }, outcome.Fenced},
		"a role that it lost":   {func(*lab, access.Who) access.Who { return access.Who{Name: worker, Token: "t-former@1"} }, outcome.Fenced},
		"in a fork":             {func(l *lab, first access.Who) access.Who { l.restore(l.backup(), false); return first }, outcome.Fenced},
		"in the restored group": {func(l *lab, first access.Who) access.Who { l.restore(l.backup(), true); return first }, outcome.Fenced},
		"after a recovery":      {func(l *lab, first access.Who) access.Who { l.recoverFrom(l.backup()); return first }, outcome.Fenced},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, engine.FormatGuards, fenceSchema)
			who := c.holder(l, l.assignWork(1))
			before := l.machine.Position().Revision
			v := l.runKeyed(who, "k", l.typed(`{"procedure": "finish", "params": {"id": 1}}`))
			if executed := c.want == outcome.Executed; v.Kind != c.want || v.Outcome.Committed != executed || (l.machine.Position().Revision > before) != executed {
				t.Errorf("got %+v, want the reply %d", v, c.want)
			}
		})
	}
}

func TestWorkThatWasAcceptedInTimeCompletesAfterAFailover(t *testing.T) {
	l := newLab(t, engine.FormatGuards, fenceSchema)
	former := l.assignWork(1)
	l.must(l.runKeyed(former, "later", l.typed(`{"steps": [{"later": {"id": "'x'", "in": "1s", "call": "finish", "params": {"id": 1}}}]}`)))
	part := participant.Prepare{Attempt: "a", ID: entry.ID{Key: "a", Caller: worker}, Token: former.Token, Program: l.typed(`{"procedure": "finish", "params": {"id": 2}}`)}
	l.must(l.runKeyed(former, "prepare", part.Operation()))
	l.assignWork(2) // the prepared part doesn't hold it up
	l.decide("a", true)
	l.wait(2000)
	if rows := l.scan("done"); len(rows) != 2 {
		t.Errorf("got the rows %v, want those of the delayed call and of the part", rows)
	}
}
