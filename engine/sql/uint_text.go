package sql

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/value"
)

// A uint above the largest int is text with a fixed number of digits, so that it sorts as a number.
// Its leading zero must not get into other text. So every function loses it, unless it is known to need it.

// unpaddedFunction removes that zero. Only adapted statements may call it.
const unpaddedFunction = "unpadded uint"

// paddedFunctions pass a value on, compare it, or read it as a number.
var paddedFunctions = slices.Concat(sumFunctions, mathFunctions, strings.Fields(`coalesce ifnull if iif nullif min max count
	first_value last_value nth_value lag lead likely unlikely likelihood typeof decimal div try`))

// firstUnpadded has all digits by itself.
const firstUnpadded uint64 = 1e19

func needsPadding(v value.Value) bool {
	return v.Kind() == value.Uint && math.MaxInt64 < v.Uint() && v.Uint() < firstUnpadded
}

// paddedParams names the parameters that SQLite gets with a leading zero, because a statement is adapted to them.
func (r *Request) paddedParams() (names string) {
	for i, v := range r.Positional {
		if needsPadding(v) {
			names += strconv.Itoa(i) + " "
		}
	}
	var named []string
	for name, v := range r.Named {
		if needsPadding(v) {
			named = append(named, strconv.Quote(name))
		}
	}
	slices.Sort(named)
	return names + strings.Join(named, "")
}

func (f form) mayBePadded() bool { return f.has(fromUint) || f.includes(meansPadded) }

// unpad is for operands that become a part of a text.
func (a *analysis) unpad(list ...operand) {
	for _, o := range list {
		if o.mayBePadded() && !a.unpadChoices(o) {
			a.wrap(o, " "+sqlite3.QuoteIdentifier(unpaddedFunction)+"(", ") ", true)
		}
	}
}

// unpadChoices spares the strings in a choice such as coalesce(note, big), which may look like a padded uint.
// It reports whether the operand is such a choice.
func (a *analysis) unpadChoices(o operand) bool {
	list := a.chosenFrom[bare(o.node)]
	if o.node == nil {
		list = o.defined.operands()
	}
	if list == nil || !o.has(fromString|fromParam|fromTextLiteral) {
		return false
	}
	a.unpad(list...)
	return true
}

// operands returns the expressions that compute a column, or nil if one of them isn't written out, or has other uses.
func (d *definition) operands() (list []operand) {
	if d == nil || d.shared || d.reused {
		return nil
	}
	if d.node != nil {
		return []operand{{form: d.form, node: d.node}}
	}
	for _, branch := range d.branches {
		more := branch.operands()
		if more == nil {
			return nil
		}
		list = append(list, more...)
	}
	return list
}

// markSorted notes which columns ORDER BY may name. In a union, that is any of them.
func markSorted(s *ast.SelectStmt, columns []output) {
	last, ok := s.Cores[len(s.Cores)-1].(*ast.SelectQuery)
	if !ok {
		return
	}
	for _, term := range last.OrderBy {
		e := uncollated(term.Expr)
		numbered, _ := byPosition(e, columns)
		for _, c := range columns {
			isNamed := c.defined == numbered.defined || c.name == foldCase(columnIn(e))
			if isNamed || len(s.Cores) > 1 {
				c.defined.share()
			}
		}
	}
}

// onlyPassesOn reports whether a SELECT has a single column or *, and does nothing else with its subquery.
func onlyPassesOn(q *ast.SelectQuery) bool {
	ofSubquery := len(q.From) == 1 && q.From[0].Select != nil
	compares := q.Where != nil || q.Having != nil || len(q.GroupBy)+len(q.OrderBy) > 0
	return ofSubquery && len(q.Columns) == 1 && !compares
}

// share accepts the nil definition of a table's column.
func (d *definition) share() {
	if d != nil {
		d.shared = true
	}
}

// withoutPadding returns the digits of a padded uint, or nil for any other value.
func withoutPadding(v sqlite3.Value) []byte {
	if v.Type() != sqlite3.TEXT || len(v.RawText()) != uintDigits {
		return nil
	}
	digits := v.RawText()[1:]
	if u, err := value.ParseUint(digits); v.RawText()[0] != '0' || err != nil || !needsPadding(u) {
		return nil
	}
	return digits
}

func unpadded(ctx sqlite3.Context, args ...sqlite3.Value) {
	if digits := withoutPadding(args[0]); digits != nil {
		ctx.ResultRawText(digits)
	} else {
		ctx.ResultValue(args[0])
	}
}
