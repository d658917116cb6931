package sql

import (
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

const (
	gapsSchema = "# ordered\ntables: {t: {key: [id], columns: {id: {type: int}, n: {type: int, optional: true}}}}"
	fillGaps   = "update t set n = (select p.n from t p where p.id < t.id and p.n is not null order by p.id desc limit 1) where n is null"
)

// firstBatchWithin evaluates a first batch, whose cost must not exceed a limit.
func (g *group) firstBatchWithin(text string, limit uint64) (Evaluated, error) {
	o := Options{Now: time.UnixMilli(g.nowMillis), Poll: func(cost uint64) error {
		if cost > limit {
			return errors.New("the check has exceeded its limit")
		}
		return nil
	}}
	return g.pool.Evaluate(g.view.Draft(engine.DraftOptions{ID: entry.ID{Key: "t"}}), must(ParseTransaction(bodyOf(text, firstRow))), o, false)
}

// Allocations stand for time, which depends on the machine.
func TestAForecastCostsWhatItIsCharged(t *testing.T) {
	g := newGroup(t, gapsSchema)
	g.insertSeries("t", "value, iif(value % 5 = 1, value, null)", 150)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	done := must(g.evaluate(bodyOf(fillGaps, firstRow), false))
	runtime.ReadMemStats(&after)
	if allocations := after.Mallocs - before.Mallocs; allocations > done.Cost/7 {
		t.Errorf("%d allocations were charged as %d", allocations, done.Cost)
	}
}

func TestAForecastPaysForTheDeletedRowsThatItPasses(t *testing.T) {
	const owners, notes = 20, 2000
	g := newGroup(t, `# ordered
tables:
  owners: {key: [id], columns: {id: {type: int}}}
  notes: {key: [id], columns: {id: {type: int}, owner: {type: int, references: owners, on_delete: cascade}}}`)
	g.insertSeries("owners", "value", owners)
	// The first owner has nearly all notes. Once those are gone, each subquery passes them.
	g.insertSeries("notes", fmt.Sprintf("value, iif(value <= %d, %[1]d + 1 - value, 1)", owners), notes)
	done := must(g.evaluate(bodyOf("delete from owners where (select n.id from notes n where n.id > -owners.id order by n.id desc limit 1) > 0", firstRow), false))
	if passed := uint64(owners * (owners - 1) / 2 * (notes - owners)); done.Cost < passed*rowCost {
		t.Errorf("passing %d rows was charged as %d", passed, done.Cost)
	}
}

func TestSlowTheCheckOfARunEnds(t *testing.T) {
	for name, c := range map[string]struct {
		rows int
		text string
	}{
		"filling gaps":        {1200, fillGaps},
		"one long evaluation": {200, "update t set n = 0 where (select count(*) from generate_series(1, 1e9 * (select count(*) from t p where p.n = 0))) >= 0"},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, gapsSchema)
			g.insertSeries("t", "value, iif(value % 5 = 1, value, null)", c.rows)
			_, err := g.firstBatchWithin(c.text, 150*program.CostLimit)
			g.wantIn(fmt.Sprint(err), "too many rows to check", " first")
		})
	}
}
