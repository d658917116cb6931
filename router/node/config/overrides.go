package config

import (
	"time"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/node/measure"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

// Overrides let tests inject faults, shorten waits and imitate other versions of the program.
type Overrides struct {
	// TaskTimes shortens the waits of the task runner; zero fields keep their defaults. Plant wraps a
	// state machine to make a replica diverge. Halt stops a procedure before the named step.
	TaskTimes tasks.Times
	Plant     func(group string, sm txlog.StateMachine) txlog.StateMachine
	Halt      func(step string) bool
	// Trace becomes partition.Config.Trace, through which tests inject defects.
	Trace func(group string) func(*program.Trace)
	// Disk replaces the measurement of the disk.
	Disk measure.Disk
	// CPU replaces the measurement of the processors.
	CPU func() float64
	// CatalogSchema and CatalogVersion replace the built-in schema and its version.
	CatalogSchema  []byte
	CatalogVersion int64
	// NewestFormat is the newest format that this node supports.
	NewestFormat uint32
	// Wall replaces the machine's clock.
	Wall func() time.Time
	// DropsAfter replaces time.After in the watch for drops, which ignores Wall on purpose.
	DropsAfter func(time.Duration) <-chan time.Time
	// TickSpeed makes the monotonic clock of ticks and erasures so many times faster; 0: it is not.
	// TickGroup limits the faster ticks to one group, unless it is empty.
	TickSpeed int
	TickGroup string
	// VoterPatience is how long a voter of the system group may be silent before another node gets
	// its vote.
	//
	// Deprecated: Run the test in simulated time, with testing/synctest and Config.Sockets.
	VoterPatience time.Duration
	// MajorityWait replaces timing.MajorityWait unless it is 0, where a recovery checks that the majority is gone.
	//
	// Deprecated: Run the test in simulated time, with testing/synctest and Config.Sockets.
	MajorityWait time.Duration
	// GreetWait lengthens the wait for the nodes that are asked at a start, so that a busy machine misses no answer.
	//
	// Deprecated: Run the test in simulated time, with testing/synctest and Config.Sockets.
	GreetWait time.Duration
	// Headroom replaces the number of revisions that a group may make without its standby, unless it is 0.
	Headroom uint64
	// MaxSleep shortens due.MaxSleep unless it is 0, so that a node soon notices a jump of Wall.
	MaxSleep time.Duration
	// NoSuccessor reports that the whole cluster is stopping. A node then hands over neither groups nor
	// tasks, for which the last nodes would wait in vain.
	NoSuccessor func() bool
	// NoSpreading leaves primaries where they are, for tests that depend on that.
	NoSpreading bool
	// ElectionTicks replaces the profile's value unless it is 0. Tests raise it so that a busy
	// machine causes no elections.
	ElectionTicks uint64
	// SnapshotEntries becomes txlog.Config.SnapshotEntries. Tests lower it to compact logs early.
	SnapshotEntries uint64
	// Language replaces lang.NewEnv, so that a node can support a language version that doesn't
	// exist.
	Language func() (*lang.Env, error)
}

// SpeedOf returns how many times faster a group's ticks and erasures are. It is 1, except in tests.
func (o *Overrides) SpeedOf(group string) time.Duration {
	if o.TickGroup != "" && o.TickGroup != group {
		return 1
	}
	return time.Duration(max(o.TickSpeed, 1))
}
