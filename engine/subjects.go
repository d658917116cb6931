package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// subjects has a row for each kind of replicated state. It is read-only. The digest depends on the
// order of their writes, so a new row goes last. A subject that needs only its records has a row
// of one line, with onRecords. router/docs/contributing.md has the recipe.
var subjects = subjectTable{
	partSubject(),
	lossSubject(),
	coordinatorSubject(),
	topicSubject(),
	timerSubject(),
	fileSubject(),
	eraseSubject(),
	quotaSubject(),
}

// subject is a kind of replicated state that changes through operations. Its row says what it does
// at each event of its group, so that no event has to know the subjects.
type subject struct {
	name       string // "topic", as in "topic.append"
	since      uint32 // the first format with its operations
	spaces     []byte // first bytes of the keys that only this subject has
	operations program.Operations
	run        func(*Machine, *opCall) (value.Value, *program.Abort, error)
	// passesMarks selects the operations that no barrier holds; nil: none.
	passesMarks func(operation string) bool

	// These may be nil.
	load      func(*Machine) error
	newSchema func(m *Machine, old *program.Compiled) error // old is nil at first
	forked    func(*Machine) error                          // the state becomes that of another group; nil: paused
	paused    func(*Machine) error                          // the state continues elsewhere, and must cause nothing by itself
	newFormat func(*Machine) error                          // an entry has raised or repeated the format
	skipped   func(*Machine) error                          // an operator had one of its operations skipped
	// dependants returns what a successor of the view's schema would destroy or break.
	dependants func(v *View, next *program.Compiled, stop <-chan struct{}) ([]schema.Dependant, error)
	bulk       *bulkSpace
}

// onRecords returns run for a subject that needs nothing but its records. f returns the result
// and its cost. An error that is a *program.Abort is the outcome and undoes the writes. Any other
// stops the replica.
func onRecords(f func(record.Store, *program.Invocation) (result value.Value, cost uint64, err error)) func(*Machine, *opCall) (value.Value, *program.Abort, error) {
	return func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
		return m.endOperation(f(overlayRecords{&m.executor}, &c.Invocation))
	}
}

// bulkSpace is a key space with large values that are written in key order, such as the content of files.
type bulkSpace struct {
	space byte
	// tableEnd is TableEnd for a key of the space.
	tableEnd func(first []byte) []byte
	// digested checks a value and returns the part that stands for all of it in the content digest.
	digested func(key, value []byte) ([]byte, error)
}

// bulkSpaces returns those of all subjects, in key order.
func bulkSpaces() (all []*bulkSpace) {
	for _, s := range subjects {
		if s.bulk != nil {
			all = append(all, s.bulk)
		}
	}
	return all
}

// endsBarriers is passesMarks for the subjects that prepare and decide parts.
func endsBarriers(string) bool { return true }

// opCall is an operation in its entry.
type opCall struct {
	program.Invocation
	entry    *entry.Batch
	item     *entry.Item
	judgedAt int64 // the time by which tokens expire
}

type subjectTable []subject

// of returns the subject of an operation, or nil for any other program.
func (t subjectTable) of(prog *program.Program) *subject {
	if prog.Operation == nil {
		return nil
	}
	name := prog.Operation.Subject()
	for i := range t {
		if t[i].name == name {
			return &t[i]
		}
	}
	return nil
}

// operation returns the declaration of an operation.
func (t subjectTable) operation(name string) (program.OperationType, bool) {
	for i := range t {
		if declared, ok := t[i].operations[name]; ok {
			return declared, true
		}
	}
	return program.OperationType{}, false
}

func (t subjectTable) compile(c *program.Compiled, source []byte) (*program.Program, *program.Refusal) {
	if program.IsOperation(source) {
		return c.CompileOperation(source, t.operation)
	}
	return c.Inline(source)
}

// CompileSource compiles the source of an item, which may be that of an operation.
func CompileSource(c *program.Compiled, source []byte) (*program.Program, *program.Refusal) {
	return subjects.compile(c, source)
}

// FormatFor returns the first format that can execute a program.
func FormatFor(prog *program.Program) uint32 { return subjects.formatFor(prog) }

func (t subjectTable) formatFor(prog *program.Program) uint32 {
	switch s := t.of(prog); {
	case s != nil:
		return max(s.since, prog.Operation.Since)
	case prog.IsDirect():
		return FormatTenants
	case prog.IsSQL():
		return FormatUpkeep
	case prog.UsesTimers:
		return FormatTimers
	case prog.ImportsInto() != nil, prog.Over != nil:
		return FormatImports
	}
	return FirstFormat
}

// runOperation passes the present item's operation to its subject.
func (e *executor) runOperation(prog *program.Program) (value.Value, *program.Abort, error) {
	s := e.subjects.of(prog)
	if s == nil {
		return value.Value{}, nil, fmt.Errorf("%w: operation %s has no subject", ErrInternal, prog.Operation.Name)
	}
	if (s.passesMarks == nil || !s.passesMarks(prog.Operation.Name)) && e.meetsBarrier() {
		return value.Value{}, partAbort(outcome.CodeHeld, "a barrier holds the group"), nil // admit undoes the item
	}
	return s.run(e.machine, &e.call)
}

// endOperation separates aborts from errors. Operations limit their own work, so their cost only
// counts towards that of the entry.
func (e *executor) endOperation(result value.Value, cost uint64, err error) (value.Value, *program.Abort, error) {
	e.meter.Used += cost
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		abort.Step = program.OperationStep
		return value.Value{}, abort, nil
	}
	return result, nil, err
}

// eachSubject calls one hook of all subjects that have it.
func (m *Machine) eachSubject(hook func(*subject) func(*Machine) error) error {
	for i := range m.subjects {
		if f := hook(&m.subjects[i]); f != nil {
			if err := f(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// adaptSubjects is called when the present schema has replaced old, which is nil at first.
func (m *Machine) adaptSubjects(old *program.Compiled) {
	m.rows.Begin()
	m.watched.forget()
	if old != nil && m.format >= FormatGuards && m.err == nil {
		if m.err = m.moveRuns(old); m.err == nil {
			m.err = moveCounters(&m.rows, old.Schema, m.compiled.Schema)
		}
	}
	for _, s := range m.subjects {
		if s.newSchema != nil && m.err == nil {
			m.err = s.newSchema(m, old)
		}
	}
}

// dependants asks all subjects what a successor of the view's schema would destroy or break.
func (v *View) dependants(next *program.Compiled, stop <-chan struct{}) (all []schema.Dependant, err error) {
	for _, s := range subjects {
		if s.dependants == nil || v.compiled == nil {
			continue
		}
		found, err := s.dependants(v, next, stop)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
