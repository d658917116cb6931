package program

import (
	"bytes"
	"crypto/sha256"

	"lockstep/engine/record"
	"lockstep/engine/value"
)

// A transaction function runs in the application, and sees the result of each statement before it sends the next.
// It may also catch an error or roll back a part, and then decide by what it has seen. So the log executes failed and
// undone statements too, and commits only if each statement ends as it did for the function.

// CodeRolledBack is the code of a function that has ended without a commit, after an earlier attempt got no answer.
const CodeRolledBack = "rolled_back"

// endingDigestBytes is the length of Statement.Seen.
const endingDigestBytes = 16

// Attempt is one call of a transaction function.
type Attempt struct {
	// Name is the transaction's result. All attempts share an id, so only this tells a client which one has committed.
	Name string
}

var attemptShape = value.NewShape("function", []string{"attempt"})

// Result returns the result of the transaction.
func (a *Attempt) Result() value.Value {
	return value.OfObject(attemptShape, []value.Value{value.OfString(a.Name)})
}

func (ev *Evaluation) fieldsOfAttempt(c *record.Codec) {
	record.Optional(c, &ev.Attempt, func(a *Attempt, c *record.Codec) { record.Texts(c, &a.Name) })
	for i := range ev.Statements {
		s := &ev.Statements[i]
		s.Failure.Message = clip(s.Failure.Message)
		record.Flags(c, &s.Caught)
		record.Numbers(c, &s.Undoes)
		record.Texts(c, &s.Seen)
		record.Texts(c, &s.Failure.Code, &s.Failure.Message)
	}
}

// undoesTooMuch reports whether a statement undoes others that don't exist.
func (ev *Evaluation) undoesTooMuch() bool {
	for i, s := range ev.Statements {
		if s.Undoes < 0 || s.Undoes > i {
			return true
		}
	}
	return false
}

// Ending is what the engine has made of one statement of a function.
type Ending struct {
	Returned []value.Value // the rows of a plain RETURNING
	Failure  *Abort
}

// Digest returns what Statement.Seen must be. It is empty for a statement that only succeeds, as most do.
func (e *Ending) Digest() []byte {
	var raw []byte
	switch {
	case e.Failure != nil:
		raw = value.AppendBinary(raw, value.OfString(e.Failure.Code+" "+e.Failure.Message))
	case len(e.Returned) > 0:
		raw = value.AppendBinary(raw, value.OfList(e.Returned))
	default:
		return nil
	}
	sum := sha256.Sum256(raw)
	return sum[:endingDigestBytes]
}

// ResultAfter returns the result of a statement that has ended without a failure.
func (s *Statement) ResultAfter(e Ending) (value.Value, error) {
	rows, err := s.decodeRows()
	return s.result(append(rows, e.Returned...)), err
}

// FunctionRights applies a caller's rights to single statements.
type FunctionRights struct {
	// Denied returns the abort that an error stands for, or nil.
	Denied func(error) *Abort
	// NameValues adds to an abort what the caller may know about its row.
	NameValues func(*Abort)
}

// RunFunction executes the statements of an attempt whose reads are certified. A statement that fails is undone,
// and only a limit aborts the transaction. With trusting, the statements may end in any way, and those after
// a failure that isn't caught are left out. The error may be a *StaleError.
func (r *SQLRun) RunFunction(ev *Evaluation, rights FunctionRights, trusting bool) ([]Ending, *Abort, error) {
	endings := make([]Ending, len(ev.Statements))
	before := make([]Savepoint, len(ev.Statements))
	for i := range ev.Statements {
		s, end := &ev.Statements[i], &endings[i]
		before[i] = r.mark()
		rows, abort, err := r.statement(ev, i)
		if denied := rights.Denied(err); denied != nil {
			abort, err = &Abort{Code: denied.Code, Step: r.at, Message: denied.Message}, nil
		}
		changed := s.changedTable(ev, before[i])
		switch {
		case err != nil:
			return nil, nil, err
		case abort != nil && IsLimit(abort):
			return nil, abort, nil
		case abort != nil:
			rights.NameValues(abort)
			end.Failure = abort
		case changed != nil && !trusting:
			return nil, nil, staleEffects(changed)
		case s.Failure.Code != "":
			end.Failure = &Abort{Code: s.Failure.Code, Step: r.at, Message: s.Failure.Message}
		case s.Partial:
			return nil, nil, staleAbort()
		default:
			end.Returned = rows
		}
		if !trusting && !bytes.Equal(end.Digest(), s.Seen) {
			return nil, nil, staleEnding(r.table)
		}
		if end.Failure != nil && !s.Caught && trusting {
			return endings[:i+1], nil, nil
		}
		if end.Failure != nil || s.Undoes > 0 {
			r.undo(before[i-s.Undoes : i+1])
		}
	}
	return endings, nil, nil
}

// undo returns to the first savepoint. The others then mean that state too, because theirs are gone.
func (r *SQLRun) undo(savepoints []Savepoint) {
	savepoints[0].Undo()
	for i := range savepoints {
		savepoints[i] = savepoints[0]
	}
	r.Abandon()
}

// Abandon forgets the present statement, after its writes have been undone.
func (r *SQLRun) Abandon() { r.early, r.deleted = nil, nil }

// IsLimit reports whether an abort is that of a limit, which holds for the whole transaction.
func IsLimit(a *Abort) bool { return a.Code == CodeCostExceeded || a.Code == CodeLimitExceeded }

func staleEnding(written *SQLTable) *StaleError {
	if written == nil {
		return staleAbort()
	}
	return &StaleError{Key: written.Name, Why: "other transactions kept changing what becomes of the writes to " + written.Name}
}
