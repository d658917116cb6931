package replay

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

// conclude runs an item as the only part of a transaction across groups.
func (n *node) conclude(key string, it entry.Item) entry.Item {
	r := coordinator.Record{ID: entry.ID{Key: key}, Attempt: key, Parts: make([]coordinator.Part, 1)}
	op := coordinator.Conclude(participant.Prepare{
		Attempt: key, ID: r.ID, Note: r.Encode(), Program: program.Typed{Proc: int(it.Proc), Params: it.Params, Source: it.Source},
	})
	return entry.Item{ID: it.ID, Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
}

func TestARehearsalShowsHowAnOwnPartEnds(t *testing.T) {
	n := newNode(t)
	n.raise(engine.NewestFormat)
	n.schema(bank)
	n.batch(n.open("alice", 100), n.open("bob", 0))
	n.record(true)
	n.batch(n.conclude("pay", n.transfer("alice", "bob", 60)))
	n.batch(n.conclude("nobody", n.transfer("carol", "bob", 1))) // aborts alike
	r := replayOf(t, n.done(), Options{Schema: change(t, `amount - 1"`, `amount - 50"`)}).Rehearsal
	if r.Transactions != 2 || r.Different != 1 || r.Outcomes[0].Kind != "committed → aborted: overdraft" {
		t.Fatalf("%d of %d differ: %+v", r.Different, r.Transactions, r.Outcomes)
	}
	if e := r.Outcomes[0].Examples[0]; string(e.Before.Result) != "60" || e.After.Status != "aborted" || e.After.Code != "overdraft" {
		t.Errorf("%+v", e)
	}
}
