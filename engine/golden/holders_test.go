package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// makeHolders returns a group in which present and former holders of a task send the same ids, first
// without authentication and then with it. The entries are large enough for several cores.
func makeHolders(t testing.TB) *primary {
	p := newPrimary(t, 43, 1000)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatGuards}))
	p.schema(`{"tables": {"done": {"key": ["id"], "columns": {"id": {"type": "int"}}}}}`, nil)
	name, seen := access.TaskCaller("work"), map[outcome.Kind]bool{}
	for round := range 40 {
		if round == 20 {
			table := access.Table{On: true, Callers: []access.Caller{{ID: "t0", Name: name, Roles: []string{access.Writer}}}}
			p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
		}
		p.assign([]string{"work", "work#2", "other"}[round%3], uint64(p.rng.IntN(4)))
		b := entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Called: true}
		for range 20 {
			n := 10*round + p.rng.IntN(20)
			it := p.item(fmt.Sprintf(`{"steps": [{"insert": {"table": "done", "row": {"id": "params.n"}}}], "params": {"n": %d}}`, n))
			it.ID = entry.ID{Key: fmt.Sprint("job-", n), Caller: name}
			it.Token = access.HolderID(fmt.Sprint("t", p.rng.IntN(8)/7), p.epoch-min(p.epoch, uint64(p.rng.IntN(4))))
			b.Items = append(b.Items, it)
		}
		for _, v := range p.order(entry.AppendBatch(nil, &b)) {
			if seen[v.Kind] = true; v.Kind != outcome.Fenced && !v.Outcome.Committed {
				t.Errorf("round %d: %+v", round, v)
			}
		}
		if round%10 == 9 {
			p.checkpoint()
		}
	}
	if !seen[outcome.Executed] || !seen[outcome.Duplicate] || !seen[outcome.Fenced] {
		t.Errorf("the replies have only the kinds %v", seen)
	}
	return p
}
