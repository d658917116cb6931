package node_test

import (
	"strings"
	"testing"

	"lockstep/engine/timer"
)

const countedSchema = `
tables:
  cells: {key: [id], columns: {id: {type: int}, calls: {type: int, default: 0}}}
  others: {key: [id], columns: {id: {type: int}}}
procedures:
  count:
    private: true
    params: {id: int}
    steps:
      - each: {in: "[1, 2, 3, 4, 5, 6, 7, 8]", as: i, do: [{scan: {table: others, as: costly}}]}
      - require: {expr: "params.id != 7", code: unlucky}
      - update: {table: cells, key: [params.id], set: {calls: "row.calls + 1"}}
schedules:
  all: {every: 36500d, call: count, over: cells, retry: {attempts: 1}}
`

func TestAScheduledRunOverATableThroughAFailover(t *testing.T) {
	t.Parallel()
	const schedule = beatGroup + "/schedules/all"
	nodes := cluster(t, 3, 0)
	m := nodes[0]
	m.must("POST", "/v1/groups", `{"name": "beat", "nodes": ["n1", "n2", "n3"], "settings": {"timers_per_second": 2}}`) // the run would take a minute
	m.must("PUT", beatGroup+"/schema", countedSchema)
	m.handOver("beat", "n3")
	m.must("POST", beatTransactions, `{"steps": [{"each": {"in": "params.all", "as": "x", "index": "i", "do": [{"insert": {"table": "cells", "row": {"id": "i"}}}]}}],
		"types": {"all": ["int"]}, "params": {"all": [`+strings.Repeat("0,", 999)+`0]}}`)
	shows := func(text string) {
		awaits(t, text, func() bool {
			_, got := m.as("", "GET", schedule, "")
			return strings.Contains(got, text)
		})
	}
	m.must("POST", schedule+"/run", "")
	shows(`"last_key"`)
	shows(`"outcome":"running"`)
	m.refuses("POST", schedule+"/run", "", 409, "schedule_not_ready", "has not ended")
	if plan := m.must("PUT", beatGroup+"/schema?dry_run=true", strings.Replace(countedSchema, "over: cells", "over: others", 1)); !strings.Contains(plan, "before the last row") {
		t.Errorf("the plan for another table is %s", plan)
	}
	nodes[2].crash()
	awaits(t, "the full pace", func() bool {
		status, _ := m.as("", "PUT", beatGroup+"/settings", `{"timers_per_second": 10000}`)
		return status == 200
	})
	shows(`"called":999,"waiting":0,"failed":1`)
	if got := m.must("POST", beatTransactions, `{"steps": [{"scan": {"table": "cells", "where": "row.calls != 1", "as": "odd"}}], "return": "odd.map(c, c.id)"}`); !strings.Contains(got, `"result":[7]`) {
		t.Errorf("the rows without exactly one call: %s", got)
	}
	if got := m.must("GET", beatGroup+"/later?failed=true", ""); !strings.Contains(got, `"schedule":"all","params":{"id":7}`) {
		t.Errorf("the failed rows: %s", got)
	}
}

func TestAScheduleReportsFailedRowsOfRunsThatItHasForgotten(t *testing.T) {
	t.Parallel()
	const schedule = beatGroup + "/schedules/all"
	m := cluster(t, 1, 0)[0]
	m.must("POST", "/v1/groups", `{"name": "beat", "nodes": ["n1"]}`)
	m.must("PUT", beatGroup+"/schema", countedSchema)
	run := func() {
		m.must("POST", schedule+"/run", "")
		awaits(t, "the run has ended", func() bool {
			got := m.must("GET", schedule, "")
			return !strings.Contains(got, `"outcome":"running"`) && !strings.Contains(got, `"outcome":"pending"`)
		})
	}
	m.must("POST", beatTransactions, `{"steps": [{"insert": {"table": "cells", "row": {"id": 7}}}]}`)
	run()
	m.must("POST", beatTransactions, `{"steps": [{"delete": {"table": "cells", "key": [7]}}]}`)
	for range timer.KeptRuns {
		run()
	}
	if got := m.must("GET", schedule, ""); strings.Contains(got, `"outcome":"failed"`) || !strings.Contains(got, `"has_failed_rows":true`) {
		t.Errorf("after later runs: %s", got)
	}
	if got := m.must("POST", schedule+"/retry", ""); strings.Contains(got, "has_failed_rows") {
		t.Errorf("after a retry: %s", got)
	}
}
