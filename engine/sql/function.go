package sql

import (
	"crypto/sha256"
	"encoding/binary"

	"lockstep/engine"
)

const (
	// MaxFunctionStatements limits a transaction function. Each request evaluates all statements so far, so its time grows with their square.
	MaxFunctionStatements = 1000
	// maxAttemptBytes limits the name of an attempt, which its outcome keeps.
	maxAttemptBytes = 64
)

// Function has the members of a request that belongs to a transaction function.
type Function struct {
	Ticket   string // of the last answer; empty before the first statement
	Attempt  string // names the call of the function that commits
	RollBack bool   // it only takes the id
}

// EvaluateFunction runs the statements of a function on a draft. caught says which ones the function has seen fail.
// It stops at any other that is found to fail. With an error, at is the statement that has it.
func (p *Pool) EvaluateFunction(d *engine.Draft, tx *Transaction, caught func(statement int) bool, o Options) (at int, cost uint64, err error) {
	e := &evaluation{Options: o, pool: p, draft: d, usage: new(StatementUsage)}
	for i := range tx.Statements {
		e.random = &randomSource{seed: sha256.Sum256(binary.AppendUvarint(d.Seed[:], uint64(i)))}
		failed := e.runInFunction(&tx.Statements[i])
		e.reportUsage(failed)
		goesOn, err := d.Settle(i, failed, caught(i))
		if !goesOn {
			return i, e.cost, inStatement(i, err)
		}
		if err := e.charge(d.UndoCost()); err != nil {
			return i, e.cost, err
		}
	}
	return len(tx.Statements), e.cost, nil
}

func (e *evaluation) runInFunction(s *Statement) error {
	if s.Request == nil {
		e.draft.RollBack(s.rollBackTo)
		return nil
	}
	if err := e.begin(s, false); err != nil {
		return err
	}
	if e.table == nil {
		return e.query(s.Request)
	}
	return e.change()
}
