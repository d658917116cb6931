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
	// Plant makes a copy go wrong, and halt has the building of a copy anew stop
	// before a step. Only tests of this package can set them.
	// TaskTimes are those of the runner; zero fields are as in production.
	TaskTimes tasks.Times
	Plant     func(group string, sm txlog.StateMachine) txlog.StateMachine
	Halt      func(step string) bool
	// Trace is partition.Config's: tests plant defects by it.
	Trace func(group string) func(*program.Trace)
	// Disk stands for the system's: tests fill it.
	Disk measure.Disk
	// CatalogSchema is the built-in schema, and SchemaVersion its number; tests have a node be one
	// of another program.
	CatalogSchema  []byte
	CatalogVersion int64
	// NewestFormat is the latest format that the program knows; tests have a node be an earlier one.
	NewestFormat uint32
	// Wall is this machine's clock; tests have it be wrong.
	Wall func() time.Time
	// VoterPatience is after how long without an answer another node votes in the system group in
	// place of one; tests have less of it.
	VoterPatience time.Duration
	// AloneWait is limits.go's; tests have less of it.
	AloneWait time.Duration
	// ElectionTicks is the profile's, where it is not 0; tests have more of them, so that a machine
	// that is busy with other tests brings about no election of its own.
	ElectionTicks uint64
	// SnapshotEntries is txlog.Config's, where 0 is its default; tests have logs shortened early.
	SnapshotEntries uint64
	// Language makes the environment of the language; nil is lang.NewEnv, and tests have a node know a
	// version that no program has.
	Language func() (*lang.Env, error)
}
