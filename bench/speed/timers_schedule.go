package speed

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

// scheduleSchema has the revision in its key, so that a repeated run would leave a second row.
const scheduleSchema = `
tables:
  runs:
    columns: {due: {type: timestamp}, revision: {type: int}, at: {type: timestamp}}
    key: [due, revision]
procedures:
  note:
    steps:
      - insert: {table: runs, row: {due: tx.due, revision: tx.revision, at: tx.now}}
schedules:
  second: {every: 1s, call: note}
`

// ScheduleRuns describes what a schedule of one second went through.
type ScheduleRuns struct {
	Runs      int     `json:"schedule_runs"`
	Failovers int     `json:"failovers"`
	Forward   float64 `json:"clocks_forward_seconds"`
	Back      float64 `json:"clocks_back_seconds"`
}

// scheduleRun is a row of the table runs.
type scheduleRun struct{ Due, At time.Time }

// schedule kills the primary again and again, and changes the clocks right before two of the kills.
func (cfg *TimersConfig) schedule(ctx context.Context, c *cluster.Cluster, result *Timers) (check.Results, error) {
	var ahead time.Duration
	state, err := awaitRun(ctx, c, time.Now())
	if err != nil {
		return nil, err
	}
	for i := range cfg.Failovers {
		cfg.Progress(fmt.Sprintf("failover %d of %d, after %d runs", i+1, cfg.Failovers, state.Committed))
		for _, change := range []struct {
			before int
			ahead  time.Duration
		}{{cfg.Failovers / 3, cfg.Jump}, {2 * cfg.Failovers / 3, cfg.Jump / 2}} {
			if i != change.before {
				continue
			}
			ahead = change.ahead
			if err := setClocks(c, ahead); err != nil {
				return nil, err
			}
		}
		if err := replacePrimary(ctx, c, ahead); err != nil {
			return nil, err
		}
		// After the clocks went back, the schedule is ahead of them. It must go on all the same.
		goal := time.Now().Add(ahead)
		if goal.Before(lastDue(state)) {
			goal = lastDue(state)
		}
		if state, err = awaitRun(ctx, c, goal); err != nil {
			return nil, err
		}
	}
	var runs []scheduleRun
	_, _, err = cluster.EachRawRow(ctx, c, c.Group, "runs", func(raw json.RawMessage) error {
		runs = append(runs, scheduleRun{})
		return json.Unmarshal(raw, &runs[len(runs)-1])
	})
	if err != nil {
		return nil, err
	}
	result.ScheduleRuns = &ScheduleRuns{len(runs), cfg.Failovers, cfg.Jump.Seconds(), cfg.Jump.Seconds() / 2}
	cfg.Progress("comparing the copies")
	copies, err := c.CheckCopies(ctx, c.Group)
	return append(check.Results{checkRuns(runs, state)}, copies...), err
}

// replacePrimary kills the primary, and restarts it when another node has taken over.
func replacePrimary(ctx context.Context, c *cluster.Cluster, ahead time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	old, err := fault.KillPrimary(ctx, c)
	if err != nil {
		return err
	}
	if _, err := harness.AwaitFailover(ctx, c, cluster.StartTime, old.Name); err != nil {
		return err
	}
	if err := c.Start(old); err != nil {
		return err
	}
	if err := setClocks(c, ahead); err != nil { // a new process has the real time
		return err
	}
	return c.WaitReady(ctx)
}

// awaitRun waits until the schedule has passed a time.
func awaitRun(ctx context.Context, c *cluster.Cluster, after time.Time) (state client.ScheduleInfo, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	for {
		all, err := readTimers(ctx, c)
		if err != nil {
			return state, err
		}
		if len(all.Schedules) != 1 {
			return state, fmt.Errorf("the group has %d schedules, but must have one", len(all.Schedules))
		}
		if state = all.Schedules[0]; lastDue(state).After(after) {
			return state, nil
		}
		if !await.Sleep(ctx, timersEvery) {
			return state, fmt.Errorf("waiting for a run after %v: %w: the last was due at %v", after.UTC(), context.Cause(ctx), lastDue(state))
		}
	}
}

// lastDue returns the due time of a schedule's last run; zero if there was none.
func lastDue(s client.ScheduleInfo) time.Time {
	if len(s.Runs) == 0 {
		return time.Time{}
	}
	return s.Runs[0].Due
}

// checkRuns finds missed, repeated and early runs. The rows were read after the state.
func checkRuns(runs []scheduleRun, state client.ScheduleInfo) check.Result {
	var f check.Finding
	for i, r := range runs {
		if i > 0 && r.Due.Sub(runs[i-1].Due) != time.Second {
			f.Add("the run due at %v follows the one due at %v", r.Due, runs[i-1].Due)
		}
		if r.At.Before(r.Due) {
			f.Add("the run due at %v was made at %v", r.Due, r.At)
		}
	}
	if state.Missed > 0 || state.Failed > 0 {
		f.Add("the group counts %d missed and %d failed runs", state.Missed, state.Failed)
	}
	if n := int(state.Committed); n < 1 || n > len(runs) || !runs[n-1].Due.Equal(lastDue(state)) {
		f.Add("the group counts %d runs until %v, but the %d rows don't match that", n, lastDue(state), len(runs))
	}
	return f.Result("every_second_once", "%d runs", len(runs))
}
