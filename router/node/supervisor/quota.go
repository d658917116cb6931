package supervisor

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
)

// Measuring reads all of a group's data. The pause after it is a multiple of its duration. It is short in
// a full group, because a purge may have made room that only a measurement finds.
const (
	measureTimeout   = 24 * time.Hour
	measurePauseMin  = time.Second
	measurePause     = 200
	measurePauseFull = 10
	// inheritedTime stands for the duration of a measurement that another primary has made, or still owed.
	inheritedTime = time.Second
)

// quotaJobs is the primary's work for a group's quota.
type quotaJobs struct {
	setting atomic.Bool
	last    atomic.Pointer[measurement]
}

type measurement struct {
	of     engine.Position
	ended  time.Time
	took   time.Duration
	failed bool
}

// propagateQuota copies the quota from the catalog to the group's log, and keeps the group's count of its size right.
func (sup *Supervisor) propagateQuota(c *replica.Replica) {
	has := c.State.Position()
	row, ok := sup.Catalog.Current().Group(c.Group)
	if !ok || row.Shard != c.Shard || has.Format < engine.FormatSafety || has.Schema == 0 {
		return
	}
	jobs := replica.Local[quotaJobs](c)
	if jobs.last.Load() == nil && has.Quota.Measured { // a new primary has better things to do
		jobs.last.Store(&measurement{of: engine.Position{Schema: has.Schema}, ended: time.Now(), took: inheritedTime})
	}
	switch limit := row.Settings().Quota; {
	case limit != has.Quota.Limit:
		sup.startJob(&jobs.setting, timing.AssignWait, func(ctx context.Context) {
			if _, err := c.Operate(ctx, engine.SetQuota(limit)); err != nil {
				sup.Self.Log.Debug("the group's quota is not in its log yet; retrying", "group", c.Group, "reason", err)
				return
			}
			sup.Reassess() // the measurement follows at once
		})
	case limit > 0 && jobs.last.Load().isOutdated(has):
		sup.startJob(&sup.measuring, measureTimeout, func(ctx context.Context) {
			began := time.Now()
			took, err := correctSize(ctx, c)
			if err != nil {
				sup.Self.Log.Debug("the group's size was not measured; retrying", "group", c.Group, "reason", err)
			}
			jobs.last.Store(&measurement{of: has, ended: began.Add(took), took: took, failed: err != nil})
		})
	}
}

func (m *measurement) isOutdated(now engine.Position) bool {
	if m == nil {
		return true
	}
	factor := time.Duration(measurePause)
	switch {
	case !m.failed && (!now.Quota.Measured || now.Schema != m.of.Schema):
		return true
	case !m.failed && now.Index == m.of.Index:
		return false
	case m.failed || now.Quota.Full():
		factor = measurePauseFull
	}
	return time.Since(m.ended) > max(measurePauseMin, factor*m.took)
}

// correctSize returns how long the reading took.
func correctSize(ctx context.Context, c *replica.Replica) (took time.Duration, err error) {
	began := time.Now()
	v, err := c.State.View()
	if err != nil {
		return 0, err
	}
	correction, needed, err := v.MeasureSize(func(int) error {
		if !c.Log.IsLeader() {
			return errors.New("this node is no longer the primary")
		}
		return ctx.Err()
	})
	v.Close()
	took = time.Since(began)
	if needed {
		ctx, cancel := context.WithTimeout(ctx, timing.AssignWait)
		defer cancel()
		_, err = c.Operate(ctx, correction)
	}
	return took, err
}
