package sql

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/engine/program"
)

// maxTransactionStatements is far above what fits into a transaction's budget in usual statements.
const maxTransactionStatements = 10_000

// Transaction is a list of statements that take effect together or not at all.
type Transaction struct {
	ID         string
	Statements []Statement
	Batches    *Batches // nil unless its only statement runs in batches
}

// Statement is a statement of a Transaction.
type Statement struct {
	*Request
	Expect int64 // the number of rows that it must change, or -1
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

func parseGeneral(raw []byte) (*Transaction, error) {
	const form = `send {"id": "…", "statements": [{"sql": "update …", "params": […], "expect_changes": 1}]}`
	var doc struct {
		ID         *string `json:"id"`
		Statements []struct {
			SQL    string         `json:"sql"`
			Params jsontext.Value `json:"params"`
			Types  jsontext.Value `json:"text_types"`
			Expect *int64         `json:"expect_changes"`
		} `json:"statements"`
		Batches *Batches `json:"batches"`
	}
	if err := decodeBody(raw, &doc, form); err != nil {
		return nil, err
	}
	tx := &Transaction{Batches: doc.Batches}
	abandons := doc.Batches != nil && doc.Batches.Abandon != ""
	switch n, b := len(doc.Statements), doc.Batches; {
	case doc.ID != nil && *doc.ID == "":
		return nil, malformed("/id is empty: leave it out, or give it 1 to 255 printable characters")
	case abandons && (n > 0 || *b != Batches{Abandon: b.Abandon}):
		return nil, malformed(`/batches/abandon stands alone: send {"statements": [], "batches": {"abandon": "ID"}}`)
	case n == 0 && !abandons, n > maxTransactionStatements:
		return nil, malformed("/statements has %d items, and needs 1 to %d: %s", n, maxTransactionStatements, form)
	case b != nil && !abandons && (n > 1 || doc.Statements[0].Expect != nil):
		return nil, malformed("/batches takes one statement, without expect_changes, because a run isn't atomic")
	case b != nil && (b.Rows < 0 || b.Rows > program.MaxBatchRows || b.Run < 0 || b.Rows > 0 && b.Run == 0):
		return nil, malformed(`/batches is {} to ask for the progress, or like {"run": 1, "rows": 500} with at most %d rows`, program.MaxBatchRows)
	case doc.ID != nil:
		tx.ID = *doc.ID
	}
	for i, s := range doc.Statements {
		r, err := newRequest(s.SQL, s.Params, s.Types)
		if err == nil && s.Expect != nil && *s.Expect < 0 {
			err = malformed("/expect_changes is negative: give the number of rows, or leave it out")
		}
		if wrong, ok := errors.AsType[*program.Refusal](err); ok { // it begins with a pointer
			return nil, malformed("/statements/%d%s", i, wrong.Detail)
		} else if err != nil {
			return nil, err
		}
		r.SchemaOrder = true
		tx.Statements = append(tx.Statements, Statement{r, *cmp.Or(s.Expect, new(int64(-1)))})
	}
	return tx, nil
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
