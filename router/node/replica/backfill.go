package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/order"
)

const (
	// changePoll is how often a replica checks during a change whether it has become primary.
	changePoll = 50 * time.Millisecond
	// changeStepWait limits one step.
	changeStepWait = 5 * time.Second
	// changeRetry is the pause after a failed step.
	changeRetry = 50 * time.Millisecond
	// minChangePause and maxChangePause limit the pause between steps. A step is applied in a few
	// milliseconds. If it took longer, it was waiting for other transactions.
	minChangePause = time.Millisecond
	maxChangePause = 20 * time.Millisecond
)

// driveChanges proposes the steps of schema changes while this node is the primary. The progress is
// part of the group's state. So a new primary continues where the last one stopped, and a step that
// both propose runs once.
func (rs *Set) driveChanges(c *Replica) {
	var pace changePace
	for {
		change, moved := c.State.Change()
		var pause time.Duration
		switch {
		case change == nil:
			pace = changePace{}
			pause = -1 // until there is one
		case !c.Log.IsLeader(), rs.Self.Halted("change the schema of " + c.Group):
			pause = changePoll
		default:
			rs.countRows(c, change)
			pace.update(rs.paceFacts(c, change))
			pause = rs.changeStep(c, change, pace.hurries)
			moved = nil // the step itself has closed it
		}
		if !rs.sleep(c, pause, moved) {
			return
		}
	}
}

// sleep waits for the pause, or until moved is closed. A negative pause never ends. It returns false
// if the replica or the node stops.
func (rs *Set) sleep(c *Replica, pause time.Duration, moved <-chan struct{}) bool {
	var over <-chan time.Time
	if pause >= 0 {
		timer := time.NewTimer(pause)
		defer timer.Stop()
		over = timer.C
	}
	select {
	case <-over:
	case <-moved:
	case <-rs.Self.Ctx.Done():
		return false
	case <-c.State.Closed():
		return false
	}
	return true
}

// changeStep proposes the next step and waits for it. It returns a pause as long as the step took,
// so that a change uses at most about half of the group's capacity. One that hurries makes no pause.
func (rs *Set) changeStep(c *Replica, change *engine.ChangeStatus, hurries bool) time.Duration {
	ctx, cancel := context.WithTimeout(rs.Self.Ctx, changeStepWait)
	defer cancel()
	building := change.Phase == engine.PhaseBuilding
	r := &order.Request{Command: &entry.Finish{Change: change.ID}}
	if building {
		r.Command = &entry.Backfill{Change: change.ID, Step: change.Step}
	}
	began := time.Now()
	v, err := c.Order(ctx, r)
	if err != nil {
		if rs.Self.Ctx.Err() == nil {
			rs.Self.Log.Info("retrying a step of a schema change", "group", c.Group, "change", change.ID, "step", change.Step, "reason", err)
		}
		return changeRetry
	}
	if !building && v.Outcome.Committed {
		rs.logEnd(c, change)
	}
	if hurries && v.Outcome.Committed { // otherwise the step waits for something
		return 0
	}
	_ = c.State.Settle() // the step's commit takes time too; the partition reports its failure
	return min(max(time.Since(began), minChangePause), maxChangePause)
}

func (rs *Set) logEnd(c *Replica, change *engine.ChangeStatus) {
	end, err := c.State.WaitChangeEnd(rs.Self.Ctx, change.ID)
	if err != nil || end == nil {
		return
	}
	if end.Version == 0 {
		rs.Self.Log.Info("a schema change was abandoned", "group", c.Group, "change", end.ID, "rows", end.Rows, "broken", end.Broken)
		return
	}
	rs.Self.Log.Info("a schema change is complete", "group", c.Group, "change", end.ID, "version", end.Version, "rows", end.Rows)
}

// rowCount is the number of rows that a change must scan, counted when this node first saw it as
// primary.
type rowCount struct {
	change uint64
	rows   uint64
}

// countRows counts the rows of a change's tables once, in the background. Only the status shows the
// count, so it is not replicated.
func (rs *Set) countRows(c *Replica, change *engine.ChangeStatus) {
	if was := c.counted.Load(); was != nil && was.change == change.ID {
		return
	}
	c.counted.Store(&rowCount{change: change.ID})
	tables := change.Tables
	rs.Self.Go(func() {
		rows, err := c.State.CountRows(tables, rs.Self.Ctx.Done())
		switch {
		case err == nil:
			c.counted.Store(&rowCount{change: change.ID, rows: rows})
		case !errors.Is(err, partition.ErrClosed) && rs.Self.Ctx.Err() == nil:
			rs.Self.Log.Warn("the rows of a schema change can't be counted", "group", c.Group, "error", err)
		}
	})
}

// SchemaChange returns the status of the change in progress, or nil.
func (c *Replica) SchemaChange() *api.SchemaChange {
	change, _ := c.State.Change()
	if change == nil {
		return nil
	}
	return c.changeOf(change)
}

func (c *Replica) changeOf(change *engine.ChangeStatus) *api.SchemaChange {
	s := &api.SchemaChange{
		Change: change.ID, Version: change.Base, State: change.Phase.String(),
		Started:  string(outcome.AppendTime(nil, change.BeganMillis)),
		RowsDone: change.Rows,
	}
	if count := c.counted.Load(); count != nil && count.change == change.ID {
		s.RowsTotal = max(count.rows, change.Rows)
		if count.rows == 0 {
			s.RowsTotal = 0
		}
	}
	return s
}

// rowsText describes the progress of a change.
func rowsText(s *api.SchemaChange) string {
	if s.RowsTotal == 0 {
		return fmt.Sprintf("%d rows have been checked", s.RowsDone)
	}
	return fmt.Sprintf("%d of about %d rows have been checked", s.RowsDone, s.RowsTotal)
}
