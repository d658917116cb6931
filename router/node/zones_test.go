package node_test

import (
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
	"lockstep/router/zones"
)

// In July 2030, 03:00 in Casablanca is 02:00 UTC by the early rules, and 03:00 UTC by the current ones.
func TestNewRulesForAZoneRepeatNoRun(t *testing.T) {
	t.Parallel()
	var clock wrongClock
	set := func(day, hour int) {
		clock.off.Store(int64(time.Until(time.Date(2030, 7, day, hour, 10, 0, 0, time.UTC))))
	}
	set(15, 1)
	m := cluster(t, 1, 0, func(cfg *node.Config) {
		node.SetClock(cfg, clock.now)
		node.KnowFormat(cfg, engine.FormatGuards-1)
		cfg.Overrides.MaxSleep = 100 * time.Millisecond
	})[0]
	awaits(t, "the cluster has its format", func() bool { return m.format().Version == engine.FormatGuards-1 })
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/g/schema", `
tables: {runs: {key: [due], columns: {due: {type: timestamp}}}}
procedures: {run: {steps: [{insert: {table: runs, row: {due: tx.due}}}]}}
schedules: {s: {cron: "0 3 * * *", time_zone: Africa/Casablanca, call: run}}`)
	m.answerHas("", "/v1/status", "the schedule s of g follows outdated rules for Africa/Casablanca")
	m.answerHas("", "/v1/status", `"time_zones":"2025c"`)
	set(15, 2)
	m.answerHas("", "/v1/groups/g/tables/runs/rows", "07-15T02:00:00Z")

	m.stop()
	node.KnowFormat(&m.cfg, engine.FormatGuards)
	m.start()
	awaits(t, "the format is raised", func() bool { status, _ := m.as("", "PUT", "/v1/format", `{"version": 7}`); return status == 200 })
	m.answerHas("", "/v1/status", `"time_zones":"`+zones.Version())
	m.answerHas("", "/v1/groups/g/timers", "07-16T03:00:00Z")
	set(16, 3)
	m.answerHas("", "/v1/groups/g/tables/runs/rows", "07-16T03:00:00Z")
	if rows := m.must("GET", "/v1/groups/g/tables/runs/rows", ""); strings.Count(rows, `"due"`) != 2 {
		t.Errorf("the runs are %s", rows)
	}
}
