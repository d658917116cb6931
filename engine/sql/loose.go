package sql

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
)

// A decimal from a column or from decimal() is strict: what would round it is an error. One that a
// cast has made of another type is loose, because people write such casts in order to divide. It is
// exact where an exact form exists, and a double elsewhere. So is a calculation with a parameter
// that text_types marks as a decimal.

// traits pass from the operands of an expression to its result.
type traits uint8

const (
	strict   traits = 1 << iota
	floating        // SQLite may read a value as a double
	marked          // a value may be the text of a marked parameter
	loosened        // a double may stand for a decimal
)

func (t traits) is(some traits) bool { return t&some != 0 }

func (f form) isLoose() bool { return f.has(fromDecimal) && !f.is(strict) }

var wholeFunctions = strings.Fields("count sign length octet_length instr unicode row_number rank dense_rank ntile json_array_length")

// expr returns the form of an expression, and adapts the comparisons in it.
func (a *analysis) expr(e ast.Expr, in *scope) form {
	siblings := a.operands
	a.operands = 0
	f := a.formOfExpr(e, in)
	switch f.traits |= inherited(e, a.operands); {
	case f.has(fromDecimal):
		f.traits &= strict
	case f.is(marked) && f.has(fromParam) && f.only(fromParam|plainNumber):
		f.traits &^= strict
	case f.has(fromString | fromJSON | anyGiven&^fromNumberLiteral):
		f.traits = floating | f.traits&loosened
	default:
		f.traits &= floating | loosened
	}
	a.operands = siblings | f.traits
	return f
}

// inherited returns the traits of an expression, given those of its operands.
func inherited(e ast.Expr, operands traits) traits {
	switch e := e.(type) {
	case *ast.Literal:
		if e.Kind == ast.LitFloat {
			return floating
		}
	case *ast.UnaryExpr, *ast.CaseExpr:
		return operands
	case *ast.BinaryExpr:
		if exactOperators[e.Op] != "" || e.Op == ast.OpDiv || e.Op == ast.OpMod {
			return operands
		}
	case *ast.CastExpr:
		if e.Type == nil || !strings.Contains(unquoted(e.Type.Name), "int") {
			return operands | floating
		}
	case *ast.FuncCall:
		switch name := lower(e.Name); {
		case name == "decimal", name == "div", name == "round" && len(e.Args) == 3:
			return strict
		case slices.Contains(wholeFunctions, name):
		case name == "sum", name != "round" && exactFunctions[name] != nil, slices.Contains(keepingFunctions, name):
			return operands
		default:
			return operands | floating
		}
	}
	return 0
}

// mayBeDouble reports whether an operand may have a double even after exact.
func (a *analysis) mayBeDouble(o operand) bool {
	switch o.node.(type) {
	case *ast.Literal, *ast.BindParam:
		return false
	}
	_, isCast := o.node.(*ast.CastExpr) // only a strict decimal makes that exact
	if terms := a.terms[o.node]; terms != nil && !isCast {
		return slices.ContainsFunc(terms, a.mayBeDouble)
	}
	return o.has(fromJSON|fromList) || o.is(floating) && !o.only(fromString|fromTextLiteral)
}

// exactForParam reports whether a marked parameter makes a calculation exact.
func (a *analysis) exactForParam(list []operand) bool {
	f := union(list)
	return !a.noLoose && f.is(marked) && f.only(fromParam|plainNumber|fromUint|fromAmount) && !slices.ContainsFunc(list, a.mayBeDouble)
}

// remainder replaces %, for which SQLite would drop the fractions of both terms.
func (a *analysis) remainder(e *ast.BinaryExpr, terms []operand) (exact bool) {
	if a.loosenBesideDoubles(terms); union(terms).isLoose() || a.exactForParam(terms) {
		a.asDecimals(terms...)
		a.asCall(e, exactName("%"))
		return true
	}
	a.operands |= floating | loosened
	a.asCall(e, " mod")
	return false
}

// loosen casts the decimals in a list to a type of SQLite, unless one is strict.
func (a *analysis) loosen(list []operand, typ string) {
	if union(list).is(strict) {
		return
	}
	for i, o := range list {
		if o.has(fromDecimal) || o.is(marked) && typ == "real" {
			if at, plain := a.plainCasts[o.node]; plain { // a double keeps all its digits
				a.edits[at].before = " ("
			}
			a.wrap(o, " cast(", " as "+typ+") ", true)
			list[i].form = form{origin: fromNumber, traits: floating | loosened, layout: anyLayout}
			a.operands |= floating | loosened
		}
	}
}

// loosenBesideColumn makes decimals SQLite's numbers in a comparison with a column, so that its index serves.
func (a *analysis) loosenBesideColumn(list []operand) {
	at := slices.IndexFunc(list, func(o operand) bool { return o.origin == fromNumber && o.column != "" })
	switch {
	case at < 0 || union(list).is(strict):
	case list[at].is(floating):
		a.loosen(list, "numeric")
	case at == 0 || union(list[1:]).only(fromNumber|fromNumberLiteral): // two decimals need all their digits
		for i, o := range list {
			if o.has(fromDecimal) || o.is(marked) {
				a.convert(o, conversion{kind: lang.KDecimal, amongInts: true, toward: o.toward})
				list[i].form = form{origin: fromNumber, traits: floating, layout: anyLayout}
			}
		}
	}
}

// markedBranches makes marked parameters numbers in those columns of a union that have other numbers.
func (a *analysis) markedBranches(rows [][]output, own []*scope) {
	columns := formsOfColumns(rows)
	for _, row := range rows {
		for i, c := range row {
			switch f, d := columns[i], c.defined; {
			case len(rows) == 1 || !c.is(marked) || !f.has(plainNumber) || !f.only(fromParam|plainNumber|fromTextLiteral):
			case !a.noLoose && !(f.has(fromNumber) && f.is(floating)):
				row[i].form = formOf(fromDecimal | c.origin)
			case d != nil && slices.Contains(own, d.in):
				list := []operand{{form: c.form, node: d.node}}
				a.loosen(list, "real")
				a.keepName(d)
				row[i].form = list[0].form
			default:
				a.fail(invalid("the column %.60s has a decimal parameter, and its union needs doubles: write cast(? as real)", c.name))
			}
		}
	}
}

func (a *analysis) loosenBesideDoubles(list []operand) {
	if union(list).isLoose() && slices.ContainsFunc(list, a.mayBeDouble) {
		a.loosen(list, "real")
	}
}
