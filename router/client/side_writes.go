package client

import (
	"bytes"
	"context"
	"regexp"
	"runtime"
	"runtime/pprof"
	"strconv"
	"sync"
	"sync/atomic"
)

// A function that may run again must write only through its Tx or Attempt. Any other write would happen once for each attempt.
//
// Such a function uses its caller's context, so no context can mark its calls. A profiler label does: goroutines inherit it,
// and the first line of a stack trace shows it. That is the only way in which Go lets us read it.

const (
	guardLabel = "lockstep_attempt"
	// traceHeadBytes has room for many labels of the program beside ours.
	traceHeadBytes = 4096
)

var guardInTrace = regexp.MustCompile(`[{ ]` + guardLabel + `: (\d+)`)

// guards has those of the functions that are running in this process. Any client can write, so no client owns them.
var guards struct {
	byNumber sync.Map     // of *writeGuard
	running  atomic.Int64 // a stack trace takes microseconds, so writes skip it while this is 0
	made     atomic.Uint64
}

// writeGuard refuses the writes that one call of a function makes beside its transaction, also in goroutines that it starts.
type writeGuard struct {
	inside, outside context.Context // the labels with and without it
	hasRefused      atomic.Bool
}

// guarded calls f. A refused write is the error even if f has ignored it, because the rest must not commit.
func guarded(ctx context.Context, f func() error) error {
	afterwards := ctx
	if outer := presentGuard(); outer != nil {
		afterwards = outer.inside
	}
	number := strconv.FormatUint(guards.made.Add(1), 10)
	g := &writeGuard{inside: pprof.WithLabels(ctx, pprof.Labels(guardLabel, number)), outside: ctx}
	guards.byNumber.Store(number, g)
	guards.running.Add(1)
	pprof.SetGoroutineLabels(g.inside)
	defer func() {
		pprof.SetGoroutineLabels(afterwards)
		guards.running.Add(-1)
		guards.byNumber.Delete(number)
	}()
	err := f()
	if g.hasRefused.Load() {
		return sideWriteProblem()
	}
	return err
}

// presentGuard returns that of the running function which this goroutine belongs to, or nil.
func presentGuard() *writeGuard {
	if guards.running.Load() == 0 {
		return nil
	}
	trace := make([]byte, traceHeadBytes)
	head, _, _ := bytes.Cut(trace[:runtime.Stack(trace, false)], []byte("\n"))
	found := guardInTrace.FindSubmatch(head)
	if found == nil {
		return nil
	}
	stored, _ := guards.byNumber.Load(string(found[1]))
	g, _ := stored.(*writeGuard)
	return g
}

// refuseSideWrite comes before every write, in the goroutine of its caller.
func refuseSideWrite() error {
	g := presentGuard()
	if g == nil {
		return nil
	}
	g.hasRefused.Store(true)
	return sideWriteProblem()
}

func sideWriteProblem() *Problem {
	return &Problem{Code: "outside_transaction", Outcome: NotApplied,
		Detail: "a function that may run again has written beside its transaction: write through its Tx or Attempt, or after it has returned; " +
			"put a write that may happen several times into client.OutsideTransaction"}
}

// OutsideTransaction calls f, and lets it write although it is a part of the function of InTransaction or Certify.
// Such writes happen in each attempt, and stay if the transaction fails.
func OutsideTransaction(f func()) {
	if g := presentGuard(); g != nil {
		pprof.SetGoroutineLabels(g.outside)
		defer pprof.SetGoroutineLabels(g.inside)
	}
	f()
}
