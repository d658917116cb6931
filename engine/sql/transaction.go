package sql

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"

	"lockstep/engine/program"
)

// maxTransactionStatements is far above what fits into a transaction's budget in usual statements.
const maxTransactionStatements = 10_000

// Transaction is a list of statements that take effect together or not at all.
type Transaction struct {
	ID         string
	Statements []Statement
	Batches    *Batches // nil unless its only statement runs in batches

	Function *Function // nil unless a transaction function has sent it
}

// Statement is a statement of a Transaction.
type Statement struct {
	*Request       // nil if it rolls back a part of a function
	Expect   int64 // the number of rows that it must change, or -1

	rollBackTo int // the first statement that it undoes
}

// Batches asks for the next batch of a statement's run.
type Batches struct {
	Run        int64 `json:"run"`  // counts the runs of the statement, from 1
	Rows       int   `json:"rows"` // 0: only report the progress
	SkipFailed bool  `json:"skip_failed"`
	// Abandon is the id of a run to give up. Such a transaction has no statement.
	Abandon string `json:"abandon"`

	joined bool // an earlier attempt of this request has found the run unfinished
}

// ParseTransaction reads {"id": …, "statements": […], "batches": …}. Its error is a *program.Refusal.
func ParseTransaction(raw []byte) (*Transaction, error) {
	if tx := parsePlain(raw); tx != nil {
		return tx, nil
	}
	return parseGeneral(raw)
}

// ParseEvaluation reads the statements that a function has sent so far, before its commit. Its error is a *program.Refusal.
func ParseEvaluation(raw []byte) (*Transaction, error) {
	var doc transactionDocument
	if err := decodeBody(raw, &doc, evaluationForm); err != nil {
		return nil, err
	}
	if doc.Attempt != nil || doc.RollBack {
		return nil, malformed("attempt and rollback end a function: send them to the group's /execute")
	}
	if len(doc.Statements) == 0 {
		return nil, malformed("/statements is empty: %s", evaluationForm)
	}
	return doc.function()
}

const (
	transactionForm = `send {"id": "…", "statements": [{"sql": "update …", "params": […], "expect_changes": 1}]}`
	evaluationForm  = `send {"id": "…", "ticket": "…", "statements": [{"sql": "select …", "params": […]}]}`
)

type transactionDocument struct {
	ID         *string       `json:"id"`
	Statements statementList `json:"statements"`
	Batches    *Batches      `json:"batches"`

	Ticket   string  `json:"ticket"`
	Attempt  *string `json:"attempt"`
	RollBack bool    `json:"rollback"`
}

type statementDocument struct {
	SQL        string         `json:"sql"`
	Params     jsontext.Value `json:"params"`
	Types      jsontext.Value `json:"text_types"`
	Expect     *int64         `json:"expect_changes"`
	RollBackTo *int           `json:"rollback_to"`
}

func parseGeneral(raw []byte) (*Transaction, error) {
	var doc transactionDocument
	if err := decodeBody(raw, &doc, transactionForm); err != nil {
		return nil, err
	}
	if doc.Ticket != "" || doc.Attempt != nil || doc.RollBack {
		return doc.endOfFunction()
	}
	abandons := doc.Batches != nil && doc.Batches.Abandon != ""
	switch n, b := len(doc.Statements), doc.Batches; {
	case abandons && (n > 0 || *b != Batches{Abandon: b.Abandon}):
		return nil, malformed(`/batches/abandon stands alone: send {"statements": [], "batches": {"abandon": "ID"}}`)
	case n == 0 && !abandons:
		return nil, malformed("/statements has 0 items, and needs 1 to %d: %s", maxTransactionStatements, transactionForm)
	case b != nil && !abandons && (n > 1 || doc.Statements[0].Expect != nil):
		return nil, malformed("/batches takes one statement, without expect_changes, because a run isn't atomic")
	case b != nil && (b.Rows < 0 || b.Rows > program.MaxBatchRows || b.Run < 0 || b.Rows > 0 && b.Run == 0):
		return nil, malformed(`/batches is {} to ask for the progress, or like {"run": 1, "rows": 500} with at most %d rows`, program.MaxBatchRows)
	}
	return doc.transaction(nil)
}

// endOfFunction returns the commit or the rollback of a function.
func (doc *transactionDocument) endOfFunction() (*Transaction, error) {
	switch {
	case doc.RollBack && (doc.Ticket != "" || doc.Attempt != nil || len(doc.Statements) > 0):
		return nil, malformed(`/rollback stands alone: send {"id": "…", "rollback": true}`)
	case !doc.RollBack && (doc.Attempt == nil || *doc.Attempt == "" || len(*doc.Attempt) > maxAttemptBytes):
		return nil, malformed("/attempt needs 1 to %d bytes: give each call of the function a random name", maxAttemptBytes)
	}
	return doc.function()
}

func (doc *transactionDocument) function() (*Transaction, error) {
	if doc.Batches != nil {
		return nil, malformed("/batches has no place in a transaction function, because a run isn't atomic: send it by itself")
	}
	if len(doc.Statements) > MaxFunctionStatements {
		return nil, overLimit("a transaction function has at most %d statements: write many rows with one statement, or write a procedure", MaxFunctionStatements)
	}
	return doc.transaction(&Function{Ticket: doc.Ticket, Attempt: *cmp.Or(doc.Attempt, new("")), RollBack: doc.RollBack})
}

func (doc *transactionDocument) transaction(f *Function) (*Transaction, error) {
	if doc.ID != nil && *doc.ID == "" {
		return nil, malformed("/id is empty: leave it out, or give it 1 to 255 printable characters")
	}
	if doc.Statements.params() > maxTransactionParams {
		return nil, malformed("/statements have more than %d params in all: pass many rows as one, with select … from json_each(?)", maxTransactionParams)
	}
	tx := &Transaction{ID: *cmp.Or(doc.ID, new("")), Batches: doc.Batches, Function: f}
	for i := range doc.Statements {
		s, err := doc.Statements[i].statement(i, f != nil)
		if wrong, ok := errors.AsType[*program.Refusal](err); ok { // it begins with a pointer
			return nil, malformed("/statements/%d%s", i, wrong.Detail)
		} else if err != nil {
			return nil, err
		}
		tx.Statements = append(tx.Statements, s)
	}
	return tx, nil
}

func (s *statementDocument) statement(i int, inFunction bool) (Statement, error) {
	if s.RollBackTo != nil {
		return s.rollBack(i, inFunction)
	}
	r, err := newRequest(s.SQL, s.Params, s.Types)
	if err != nil {
		return Statement{}, err
	}
	if s.Expect != nil && *s.Expect < 0 {
		return Statement{}, malformed("/expect_changes is negative: give the number of rows, or leave it out")
	}
	r.SchemaOrder = true
	return Statement{Request: r, Expect: *cmp.Or(s.Expect, new(int64(-1)))}, nil
}

func (s *statementDocument) rollBack(i int, inFunction bool) (Statement, error) {
	switch to := *s.RollBackTo; {
	case !inFunction:
		return Statement{}, malformed("/rollback_to is only for transaction functions: leave out the statements that it would undo")
	case s.SQL != "" || s.Params != nil || s.Types != nil || s.Expect != nil:
		return Statement{}, malformed("/rollback_to stands alone: give the statement its own item")
	case to < 0 || to > i:
		return Statement{}, malformed("/rollback_to must be from 0 to %d: give the position of the first statement to undo", i)
	default:
		return Statement{Expect: -1, rollBackTo: to}, nil
	}
}

// inStatement gives a refusal the place of its statement.
func inStatement(i int, err error) error {
	r, ok := errors.AsType[*program.Refusal](err)
	if !ok {
		return err
	}
	at := fmt.Sprintf("/statements/%d", i)
	placed, place := refusal(r.Status, r.Code, "%s: %s", at, r.Detail), program.PointerDetail{Detail: r.Detail}
	if len(r.Errors) > 0 {
		place = r.Errors[0]
	}
	place.Pointer = at + place.Pointer
	placed.Errors = []program.PointerDetail{place}
	return placed
}
