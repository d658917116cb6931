package program

import (
	"slices"

	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// The codes of refusals.
const (
	CodeMalformed        = "malformed"
	CodeInvalid          = "invalid"
	CodeUnknownProcedure = "unknown_procedure"
	CodeUnknownTable     = "unknown_table"
	CodeTooLarge         = "too_large"
)

// Refusal is the error for a document that was rejected before it was ordered. It has had
// no effect.
type Refusal struct {
	Status int    // HTTP status: 400, 404, 413 or 422
	Code   string // one of the codes above
	Detail string // for people
	Errors []PointerDetail

	Misread bool // the steps compile, but would mean something else than they show

	problems []tree.Problem // one for each of Errors, if they come from the compiler
}

// PointerDetail is one error in a document.
type PointerDetail struct {
	Pointer string // JSON pointer into the document (RFC 6901)
	Detail  string
	Snippet string // in an expression: its line with a caret below it; or empty

	Names *prose.Names `json:"-"` // that Detail offers, or nil
}

// Received gives errors that another node has sent their Names.
func Received(errors []PointerDetail) []PointerDetail {
	for i := range errors {
		errors[i].Names = prose.Received(errors[i].Detail)
	}
	return errors
}

// Error implements error.
func (r *Refusal) Error() string { return r.Code + ": " + r.Detail }

// statusOf returns the HTTP status for a code.
func statusOf(code string) int {
	switch code {
	case CodeMalformed:
		return 400
	case CodeUnknownProcedure, CodeUnknownTable:
		return 404
	case CodeTooLarge:
		return 413
	}
	return 422
}

// refusal returns a refusal for one reason at one place.
func refusal(code, pointer, detail string) *Refusal {
	text := detail
	if pointer != "" {
		text = pointer + ": " + detail
	}
	return &Refusal{Status: statusOf(code), Code: code, Detail: text, Errors: []PointerDetail{{Pointer: pointer, Detail: detail}}}
}

// refusalOffering is refusal for a wrong name. The right ones follow the detail.
func refusalOffering(names *prose.Names, code, pointer, detail string) *Refusal {
	r := refusal(code, pointer, detail+names.String())
	r.Errors[0].Names = names
	return r
}

// refusalOf returns the refusal for the problems of a transaction document.
func refusalOf(problems []tree.Problem) *Refusal {
	var r *Refusal
	switch tree.Worst(problems) {
	case tree.Malformed:
		r = &Refusal{Code: CodeMalformed}
	case tree.UnknownTable:
		r = &Refusal{Code: CodeUnknownTable}
	default:
		r = &Refusal{Code: CodeInvalid}
	}
	r.Status = statusOf(r.Code)
	// List the problems first that decided the code.
	worst := tree.Worst(problems)
	r.problems = slices.Clone(problems)
	slices.SortStableFunc(r.problems, func(a, b tree.Problem) int {
		switch {
		case a.Fault == b.Fault:
			return 0
		case a.Fault == worst:
			return -1
		case b.Fault == worst:
			return 1
		}
		return 0
	})
	for _, p := range r.problems {
		r.Errors = append(r.Errors, PointerDetail{p.JSONPointer, p.Detail, p.Snippet, p.Names})
	}
	r.summarize()
	return r
}

// summarize sets the detail to the first error and says whether there are more.
func (r *Refusal) summarize() {
	first := r.Errors[0]
	r.Detail = first.Detail
	if first.Pointer != "" {
		r.Detail = first.Pointer + ": " + first.Detail
	}
	r.Detail += r.others()
}

// others says whether there are more errors than the first.
func (r *Refusal) others() string {
	switch n := len(r.Errors) - 1; {
	case n == 1:
		return " (and one more problem)"
	case n > 1:
		return " (and more problems)"
	}
	return ""
}

// RefuseSchema returns the refusal for the problems of a schema document. Each detail
// begins with the place in readable form.
func RefuseSchema(problems []tree.Problem) *Refusal {
	r := &Refusal{Code: CodeInvalid}
	if tree.Worst(problems) == tree.Malformed {
		r.Code = CodeMalformed
	}
	r.Status = statusOf(r.Code)
	for _, p := range problems {
		detail := p.Detail
		if where := tree.Where(p.File, p.Line); where != "" {
			detail = where + ": " + detail
		}
		if p.Pointer != "" {
			detail = p.Pointer + ": " + detail
		}
		r.Errors = append(r.Errors, PointerDetail{p.JSONPointer, detail, p.Snippet, p.Names})
	}
	r.Detail = r.Errors[0].Detail + r.others()
	return r
}
