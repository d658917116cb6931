package selection

import (
	"errors"

	"lockstep/engine/prose"
	"lockstep/router/client"
)

// KeyVariable has a row's key in the queries with which a group evaluates a condition for that row.
const KeyVariable = "k"

// AdviseRow corrects the error of such a query in place, and returns it. For a bare column of the key,
// the group suggests KeyVariable. But the user's condition knows only row.
func AdviseRow(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return err
	}
	p.Detail = prose.OtherVariable(p.Detail, KeyVariable, "row")
	for i := range p.Errors {
		p.Errors[i].Detail = prose.OtherVariable(p.Errors[i].Detail, KeyVariable, "row")
	}
	return err
}
