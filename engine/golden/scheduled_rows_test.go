package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/timer"
)

const scheduledRowsSchema = `
tables:
  cells: {key: [id], columns: {id: {type: int}, by: {type: string, default: tx.id}}}
procedures:
  add: {steps: [{each: {in: "[0, 1, 2, 3, 4, 5, 6]", as: i, do: [{insert: {table: cells, row: {id: "tx.revision * 8 + i"}}}]}}]}
  touch:
    params: {id: int, late: bool}
    steps:
      - scan: {table: cells, limit: 1, as: first}
      - require: {expr: "params.id % 16 != 0 && (params.id % 16 != 1 || params.late)", code: unlucky}
      - upsert: {table: cells, row: {id: "params.id + 1"}}
schedules:
  add: {every: 1000d, call: add}
  touch: {every: 1000d, call: touch, over: cells, params: {late: "tx.now > tx.due"}, retry: {attempts: 2, after: 1s}}
`

// makeScheduledRows returns a group with extra runs over a growing table. Their cost ends batches,
// and some rows abort once or always.
func makeScheduledRows(t testing.TB) *primary {
	c := &partGroup{courier{primary: newPrimary(t, 47, 1000)}}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatGuards}))
	c.schema(scheduledRowsSchema, nil)
	run := func(name string) (began uint64) {
		c.now += 60_000
		start := c.operateAt(c.now, timer.Start(name))
		for c.operateAt(start.TimeMillis, timer.Continue(name, start.TimeMillis, 0)).Committed {
		}
		return start.Revision + 1
	}
	for range 6 {
		for range 4 {
			run("add")
		}
		began := run("touch")
		c.now += 60_000
		for n := range 4 {
			if o := c.operateAt(c.now, timer.MakeCall(fmt.Sprintf("touch:%d:%d", began, n+1))); !o.Committed {
				t.Errorf("row %d was not set aside: %s", n+1, o.Code)
			}
		}
		c.operateAt(c.now, timer.Rerun("touch"))
		c.checkpoint()
	}
	return c.primary
}
