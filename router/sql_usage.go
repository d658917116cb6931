package router

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/txlog/sleep"
)

const (
	// tableDutyCycle replaces sqlDutyCycle for table streams, so that large exports finish.
	tableDutyCycle = 0.5
	// sqlDutyCycle is the share of the time in which a heavy statement runs while the node is busy
	// with transactions. It pauses after each sqlSlice of work.
	sqlDutyCycle = 0.1
	sqlSlice     = 2 * time.Millisecond
	// sqlPausePerTransaction limits the pauses, so that a few transactions hardly slow it down.
	sqlPausePerTransaction = 2 * time.Millisecond
	// sqlHeavyAfter makes a statement heavy whatever its cost, which omits the work of functions.
	sqlHeavyAfter = 250 * time.Millisecond
	// sqlIdleAfter is the time without transactions after which a scan may use a second core.
	sqlIdleAfter = 50 * time.Millisecond
	// sqlTurn is how long a stream keeps a heavy slot before it queues again.
	sqlTurn = time.Second
	// These are the sizes of sqlSlots. Nodes with many processors have more.
	shortStatements = 16
	longStatements  = 32
	sqlStreams      = 8
)

// sqlSlots limit a node's statements, because each may use much memory. A statement starts as
// short. It becomes long if it is heavy or its answer has several pieces. So long statements never
// keep short ones waiting.
type sqlSlots struct {
	short, long chan struct{}
	// streams is for the long statements that are streams. They take turns at the heavyGate, so
	// that alone doesn't limit the memory for their sorts.
	streams chan struct{}
}

func newSQLSlots(heavy int) sqlSlots {
	return sqlSlots{
		short:   make(chan struct{}, max(shortStatements, 4*heavy)),
		long:    make(chan struct{}, max(longStatements, 4*heavy)),
		streams: make(chan struct{}, max(sqlStreams, 2*heavy)),
	}
}

// statementUsage is a statement's share of the node.
type statementUsage struct {
	slot      chan struct{} // sqlSlots.short or sqlSlots.long, once it has a place there
	streaming bool          // it has a place in sqlSlots.streams
	spent     uint64        // cost already charged to the caller

	firstPoll time.Time
	heavy     bool
	turn      time.Time // when it got its slot of the heavyGate; zero while it has none

	slice   time.Time // start of its work since the last pause
	applied uint64    // Config.Applied before that pause
	busy    time.Time // when it last had to pause
}

// admit waits for a place among the short statements.
func (st *statement) admit() error {
	short := st.srv.sqlSlots.short
	if err := st.await(st.srv.ctx, short, "statements"); err != nil {
		return err
	}
	st.slot = short
	return nil
}

// await takes a slot. Even a stream waits only for the default timeout.
func (st *statement) await(ctx context.Context, slots chan struct{}, what string) error {
	select {
	case slots <- struct{}{}:
		return nil
	default:
	}
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(time.Until(st.rq.Deadline)):
		return noSlot(slots, what)
	}
}

func noSlot(slots chan struct{}, what string) *api.Problem {
	return &api.Problem{Code: "overloaded", Heavy: true,
		Detail: fmt.Sprintf("this node has reached its limit of %d %s at once: wait for one to end, or try another node", cap(slots), what)}
}

func (st *statement) becomeLong() error {
	slots := &st.srv.sqlSlots
	if st.slot == slots.long {
		return nil
	}
	select {
	case slots.long <- struct{}{}:
	default:
		return noSlot(slots.long, "heavy or streamed statements")
	}
	<-st.slot
	st.slot = slots.long
	ctx := st.watch()
	if st.format == sqlJSON {
		return nil
	}
	err := st.await(ctx, slots.streams, "streamed statements")
	st.streaming = err == nil
	return err
}

// poll enforces the limits of the running statement.
func (st *statement) poll(cost uint64) error {
	st.spend(cost)
	now := time.Now()
	if st.firstPoll.IsZero() {
		st.firstPoll = now
	}
	if st.ctx != nil && st.ctx.Err() != nil {
		return context.Cause(st.ctx)
	}
	if !st.deadline.IsZero() && !now.Before(st.deadline) {
		return st.tooLate()
	}
	if now.Sub(st.checked) >= grantCheckInterval {
		st.checked = now
		if err := st.checkRights(); err != nil {
			return err
		}
	}
	switch {
	case !st.heavy && cost <= program.CostLimit && now.Sub(st.firstPoll) < sqlHeavyAfter:
	case !st.heavy:
		return st.becomeHeavy()
	case st.streaming && now.Sub(st.turn) >= sqlTurn:
		st.leaveHeavy()
		return st.enterHeavy()
	case now.Sub(st.slice) >= sqlSlice:
		st.yieldToTransactions(now.Sub(st.slice))
	}
	return nil
}

func (st *statement) becomeHeavy() error {
	st.rq.parsing.release() // the heavyGate takes over
	if p := st.srv.heavyWindow(st.group.Windows()); p != nil {
		return p
	}
	if err := st.becomeLong(); err != nil {
		return err
	}
	return st.enterHeavy()
}

// enterHeavy waits for a slot of the heavyGate. A full queue doesn't end a stream that has begun.
func (st *statement) enterHeavy() error {
	for {
		p := st.srv.heavy.enter(st.ctx, st.group.name+" "+st.rq.Caller.Who().Name)
		switch {
		case p == nil:
			st.heavy, st.turn, st.slice, st.applied = true, time.Now(), time.Now(), st.srv.cfg.Applied()
			return nil
		case st.ctx.Err() != nil && ProblemOf(context.Cause(st.ctx)).Code != p.Code:
			return context.Cause(st.ctx)
		case st.ctx.Err() != nil || !st.heavy && !st.rq.stream:
			return p
		}
		sleep.For(st.ctx, retryPauseMax)
	}
}

func (st *statement) leaveHeavy() {
	if !st.turn.IsZero() {
		st.srv.heavy.leave(time.Since(st.turn))
		st.turn = time.Time{}
	}
}

// yieldToTransactions pauses after a slice of work if the node is applying transactions.
func (st *statement) yieldToTransactions(worked time.Duration) {
	before := st.applied
	if st.applied = st.srv.cfg.Applied(); st.applied > before {
		sleep.For(st.ctx, min(st.rq.longestPause(worked), time.Duration(st.applied-before)*sqlPausePerTransaction, sqlTurn))
		st.busy = time.Now()
	}
	st.slice = time.Now()
}

// isIdle reports whether the node has applied no transactions lately, as far as a heavy statement has noticed.
func (st *statement) isIdle() bool { return time.Since(st.busy) > sqlIdleAfter }

// longestPause returns the pause that leaves the request its share of the time.
func (rq *Request) longestPause(worked time.Duration) time.Duration {
	share := sqlDutyCycle
	if rq.streamsTable() {
		share = tableDutyCycle
	}
	return time.Duration(float64(worked) * (1 - share) / share)
}

// whileIdle calls wait, whose time doesn't count as work. If the statement's turn ends meanwhile,
// its slot goes to the next heavy query.
func (st *statement) whileIdle(wait func() error) error {
	began := time.Now()
	if !st.turn.IsZero() {
		leave := time.AfterFunc(sqlTurn-began.Sub(st.turn), func() { st.srv.heavy.leave(sqlTurn) })
		defer func() {
			if !leave.Stop() {
				st.turn = time.Time{}
			}
		}()
	}
	err := wait()
	idle := time.Since(began)
	st.began = st.began.Add(idle)
	if st.slice = st.slice.Add(idle); !st.firstPoll.IsZero() {
		st.firstPoll = st.firstPoll.Add(idle)
	}
	return err
}

// spend charges the cost so far to the caller.
func (st *statement) spend(cost uint64) {
	if st.rq.Caller != nil && cost > st.spent { // a statement that fails to compile takes its cost with it
		st.srv.Spent(st.rq.Caller, cost-st.spent)
		st.spent = cost
	}
}

func (st *statement) leaveSlots() {
	st.leaveHeavy()
	if st.streaming {
		<-st.srv.sqlSlots.streams
	}
	if st.slot != nil {
		<-st.slot
	}
}
