package engine

import (
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Observer learns what the programs of transactions use. Only the replica that proposed an entry
// reports its programs, so a group reports each once, and a restart repeats none. It affects no result.
type Observer interface {
	// Nanos reads a monotonic clock. Several goroutines may call it at once.
	Nanos() int64
	// Executed must copy what it keeps, and must not block.
	Executed(*Execution)
}

// Execution is one run of a program: as a transaction, as a part, for a timer, or for a row of a run
// over a table. It includes the procedures that the program calls.
type Execution struct {
	Program *program.Program
	Abort   *program.Abort
	ID      entry.ID // of the transaction or the delayed call
	Used    program.Usage
	Nanos   int64

	Revision, Schema uint64
}

// observe says whether the executors note the programs of the next entry.
func (m *Machine) observe(local bool) {
	if m.observer = nil; local {
		m.observer = m.opt.Observer
	}
	for _, e := range m.speculation.workers {
		e.observer = m.observer
	}
}

// observed calls run, and notes what it has used.
func (e *executor) observed(id entry.ID, prog *program.Program, run func() (value.Value, *program.Abort, error)) (value.Value, *program.Abort, error) {
	if e.observer == nil || prog.Operation != nil {
		return run()
	}
	before, began := e.limits.Mark(), e.observer.Nanos()
	result, abort, err := run()
	e.executions = append(e.executions, Execution{
		Program: prog, Abort: abort, ID: id, Used: e.limits.Since(before, e.meter.Used), Nanos: e.observer.Nanos() - began,
	})
	return result, abort, err
}

// forgetSince drops the executions that will be repeated, so that they count once.
func (e *executor) forgetSince(p savepoint) { e.executions = e.executions[:p.executions] }

// report passes on the executions of an item that has got its outcome.
func (m *Machine) report() {
	for i := range m.executions {
		x := &m.executions[i]
		x.Revision, x.Schema = m.revision, m.schema
		m.observer.Executed(x)
	}
	clear(m.executions) // they refer to the entry
}
