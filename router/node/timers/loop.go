package timers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/router/node/catalog"
	"lockstep/router/node/due"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/settings"
	"lockstep/router/timetable"
)

const (
	// stepPause lets work collect between two steps, unless a backlog has the group to itself.
	stepPause = 25 * time.Millisecond
	// rarePause replaces it if the schema has no timers. A client's own steps may still delay a call.
	rarePause = 200 * time.Millisecond
	// tickPause is the time between entries that only move tx.now, when work is nearly due.
	tickPause = 250 * time.Millisecond
	// stepWait limits one step.
	stepWait = 5 * time.Second
	// rowsLateMillis is how long ago a row must have expired to count as a backlog.
	rowsLateMillis = 100
)

// loop is the state of one replica's loop. All of it may be lost.
type loop struct {
	self    *process.Process
	replica *replica.Replica
	catalog *catalog.Store
	pace    pace

	revision uint64    // the last one seen
	revised  time.Time // when it was first seen

	settingsFrom *catalog.Catalog
	perSecond    int
}

// Run keeps a group's timers going whenever this node is the primary, until the replica closes or
// the node stops.
func Run(self *process.Process, store *catalog.Store, c *replica.Replica) {
	l := &loop{self: self, replica: c, catalog: store, perSecond: settings.Defaults().TimersPerSecond}
	due.WhilePrimary(self, c, "timers", l.step)
}

// mayHaveTimers reports whether a group can have timers at all.
func mayHaveTimers(c *replica.Replica) bool {
	return c.State.Position().Format >= engine.FormatTimers && c.State.Compiled() != nil
}

func declaresTimers(c *replica.Replica) bool {
	compiled := c.State.Compiled()
	return compiled != nil && (compiled.MakesCalls() || compiled.ExpiresRows())
}

// groupMillis returns the tx.now that a new entry gets at least.
func groupMillis(self *process.Process, c *replica.Replica) int64 {
	return max(self.Clock.Now().UnixMilli(), c.State.Position().NowMillis)
}

// step does the work that is due, or waits until it must look again.
func (l *loop) step() error {
	state := l.replica.State
	if revision := state.Position().Revision; revision != l.revision {
		l.revision, l.revised = revision, time.Now()
	}
	if !mayHaveTimers(l.replica) {
		due.Await(l.self, l.replica, l.revision, rarePause, due.MaxSleep)
		return nil
	}
	now := groupMillis(l.self, l.replica)
	agenda, arrivals, err := state.Agenda(now, 0)
	if err != nil {
		return err
	}
	clusterPaused := l.replica.ClusterPaused()
	if clusterPaused { // rows still expire, as when the group's timers are paused
		agenda.Schedules, agenda.NextCallMillis = nil, 0
	}
	if o := l.replica.Orderer(); o != nil {
		requests := o.Stats()
		l.pace.sample(requests.UnderWay+requests.Foreign > 0)
	}
	l.pace.observe(time.Now(), l.revision, arrivals, l.readPerSecond())
	allowed := l.pace.allowed()
	if at := agenda.NextCallMillis; at != 0 && at <= now && allowed.calls > 0 {
		if agenda, _, err = state.Agenda(now, allowed.calls); err != nil {
			return err
		}
	}
	// The survey reports the schedules that the plan can't read.
	work := timetable.Plan(agenda, now, timetable.Limits{Runs: allowed.runs, Rows: allowed.rows})
	if len(work.Operations) == 0 {
		return l.wait(work.NextMillis, now, clusterPaused)
	}
	calls := l.pace.callsBeside(work.Runs, work.Calls)
	work.Operations, work.Calls = slices.Delete(work.Operations, work.Runs+calls, work.Runs+work.Calls), calls
	progressed, err := l.perform(&work)
	backlog := work.NextMillis != 0 && work.NextMillis <= now ||
		slices.ContainsFunc(agenda.Expiries, func(e timer.Expiry) bool { return e.AtMillis < now-rowsLateMillis })
	if !progressed || !backlog || l.pace.hasClients(time.Now()) {
		process.Sleep(l.self.Ctx, stepPause)
	}
	return err
}

// fullPerSecond limits a group that has reached its quota. Each call that waits for room is tried through the log again and again.
const fullPerSecond = 100

func (l *loop) readPerSecond() int {
	if cat := l.catalog.Current(); cat != l.settingsFrom {
		if row, ok := cat.Group(l.replica.Group); ok {
			l.perSecond = row.Settings().TimersPerSecond
		}
		l.settingsFrom = cat
	}
	if l.replica.State.Position().Quota.Full() {
		return min(l.perSecond, fullPerSecond)
	}
	return l.perSecond
}

// wait waits for the next work, which is at 0 if there is none, or for a change of the group.
func (l *loop) wait(nextMillis, nowMillis int64, clusterPaused bool) error {
	pause, sleep := stepPause, due.MaxSleep
	clock := l.self.Clock.Now().UnixMilli()
	if clusterPaused { // its end changes no revision of the group
		sleep = rarePause
	}
	switch {
	case nextMillis == 0:
		if !declaresTimers(l.replica) {
			pause = rarePause
		}
	case nextMillis > nowMillis && l.replica.State.Position().NowMillis > clock:
		// The clock was set back. Until it catches up, only entries move tx.now.
		every := max(sleepFor((nextMillis-nowMillis)/2), tickPause)
		if sleep = every - time.Since(l.revised); sleep <= 0 {
			l.revised = time.Now()
			_, err := l.perform(&timetable.Work{Operations: []program.Typed{timer.Tick()}})
			return err
		}
	case nextMillis > nowMillis:
		sleep = min(sleep, sleepFor(nextMillis-nowMillis))
	default: // the pace holds it back
		sleep = stepPause
	}
	due.Await(l.self, l.replica, l.revision, pause, sleep)
	return nil
}

func sleepFor(millis int64) time.Duration {
	return time.Duration(min(millis, due.MaxSleep.Milliseconds())) * time.Millisecond
}

// perform orders the operations of a step, and reports whether any of them got work done.
func (l *loop) perform(work *timetable.Work) (progressed bool, err error) {
	ctx, cancel := context.WithTimeout(l.self.Ctx, stepWait)
	defer cancel()
	began := time.Now()
	var (
		done      = amount{runs: work.Runs, calls: work.Calls}
		revisions int
		last      uint64
		swept     bool
	)
	for i, a := range l.replica.OperateAll(ctx, work.Operations) {
		o := &a.Reply.Outcome
		if err = cmp.Or(err, a.Err); a.Err != nil || a.Reply.Kind != outcome.Executed && a.Reply.Kind != outcome.Duplicate {
			continue // the next plan has it again
		}
		revisions, last = revisions+1, max(last, o.Revision)
		switch {
		case !o.Committed && o.Code != timer.CodeStale:
			err = cmp.Or(err, fmt.Errorf("%s aborted with %s: %s", work.Operations[i].Source, o.Code, o.Message))
		case !o.Committed:
		case i < work.Runs+work.Calls:
			progressed = progressed || string(o.Result) != `"`+timer.ResultHeld+`"`
		default:
			if rows, notCount := strconv.Atoi(string(o.Result)); notCount == nil { // a tick has no count
				done.rows, swept = done.rows+rows, true
			}
		}
	}
	l.pace.spend(done, revisions, time.Since(began))
	if swept && done.rows == 0 {
		l.pace.rowsHeldUntil = time.Now().Add(heldRowsPause)
	}
	return progressed || done.rows > 0, cmp.Or(err, l.replica.State.WaitRevision(ctx, last))
}
