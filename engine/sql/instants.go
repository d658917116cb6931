package sql

import (
	"time"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/value"
)

// Clients send a Date, a datetime or a time.Time as text. SQLite sorts all text after all numbers,
// so beside a number, such a parameter would select every row or none.

// refuseInstantsBesideNumbers checks the parameters that are compared only with numbers.
func (a *analysis) refuseInstantsBesideNumbers(ordered bool, list []operand) {
	all := union(list)
	if !all.has(fromNumber) || !all.only(plainNumber|fromParam) {
		return
	}
	for _, o := range list {
		for _, number := range a.paramsIn(o) {
			// A search may look for one parameter in several columns, but it doesn't ask for their order.
			check := a.number(conversion{noInstant: true, isAlwaysChecked: ordered})
			a.checks = append(a.checks, paramCheck{number, check})
		}
	}
}

// paramsIn returns the numbers of the parameters that an operand may return as they are, as coalesce does.
func (a *analysis) paramsIn(o operand) (numbers []int) {
	if p, isParam := o.node.(*ast.BindParam); isParam {
		return []int{p.Number}
	}
	for _, choice := range a.chosenFrom[o.node] {
		numbers = append(numbers, a.paramsIn(choice)...)
	}
	return numbers
}

// refuseInstant accepts all values but text in the form that clients give a timestamp. A mere date may be a search term.
func refuseInstant(v value.Value) error {
	if v.Kind() != value.String {
		return nil
	}
	if _, err := time.Parse(time.RFC3339, v.Str()); err != nil {
		return nil
	}
	return invalid("the parameter %.40q is a timestamp, and is compared with a number: "+
		"pass the number, or write unixepoch(?) for seconds and unixepoch(?, 'subsec') * 1000 for milliseconds", v.Str())
}
