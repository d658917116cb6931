package sqlitefile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"
)

// maxConditionBytes keeps a condition within the cost that the where of an index may have.
const maxConditionBytes = 1000

// condition translates the condition of a check or of a partial index to CEL. It knows comparisons, IN,
// BETWEEN and IS NULL, and only for values that both languages compare alike.
//
// NOT is pushed down to the comparisons. A comparison with null can then count as true in a check and
// as false in an index, which gives the results of SQL's three values.
type condition struct {
	table      *Table
	nullPasses bool
	failed     bool
}

// translate returns "" if it can't keep the meaning of a condition.
func (t *Table) translate(e ast.Expr, nullPasses bool) string {
	c := &condition{table: t, nullPasses: nullPasses}
	text := c.expression(e, false).text
	if c.failed || len(text) > maxConditionBytes {
		return ""
	}
	return text
}

// clause is a part of a condition. operator is the && or || at its top, if it has one.
type clause struct{ text, operator string }

func join(operator string, parts ...clause) clause {
	if len(parts) == 1 {
		return parts[0]
	}
	var texts []string
	for _, part := range parts {
		if part.operator != "" && part.operator != operator {
			part.text = "(" + part.text + ")"
		}
		texts = append(texts, part.text)
	}
	return clause{strings.Join(texts, " "+operator+" "), operator}
}

// junction returns the operator for AND, or for OR if isAnd is false.
func junction(isAnd bool) string {
	if isAnd {
		return "&&"
	}
	return "||"
}

func (c *condition) fail() clause {
	c.failed = true
	return clause{}
}

func withoutParentheses(e ast.Expr) ast.Expr {
	if p, ok := e.(*ast.ParenExpr); ok {
		return withoutParentheses(p.X)
	}
	return e
}

func (c *condition) expression(e ast.Expr, negated bool) clause {
	switch e := withoutParentheses(e).(type) {
	case *ast.UnaryExpr:
		if e.Op == ast.OpNot {
			return c.expression(e.X, !negated)
		}
	case *ast.BinaryExpr:
		if e.Op == ast.OpAnd || e.Op == ast.OpOr {
			return join(junction((e.Op == ast.OpAnd) != negated), c.expression(e.X, negated), c.expression(e.Y, negated))
		}
		return c.comparison(e.X, e.Op, e.Y, negated)
	case *ast.BetweenExpr:
		negated = negated != e.Not
		return join(junction(!negated), c.comparison(e.X, ast.OpGe, e.Lo, negated), c.comparison(e.X, ast.OpLe, e.Hi, negated))
	case *ast.InExpr:
		return c.list(e, negated != e.Not)
	case *ast.NullCheckExpr:
		return c.isNull(e.X, negated != (e.Test != ast.TestIsNull))
	case *ast.IsExpr:
		if l, ok := e.Y.(*ast.Literal); ok && l.Kind == ast.LitNull && !e.Distinct {
			return c.isNull(e.X, negated != e.Not)
		}
	case *ast.Ident, *ast.QualifiedRef:
		return c.comparison(e, ast.OpNe, &ast.Literal{Kind: ast.LitInteger, Value: "0"}, negated)
	}
	return c.fail()
}

func (c *condition) list(e *ast.InExpr, negated bool) clause {
	if len(e.List) == 0 {
		return c.fail()
	}
	var parts []clause
	for _, item := range e.List {
		parts = append(parts, c.comparison(e.X, ast.OpEq, item, negated))
	}
	return join(junction(negated), parts...)
}

func (c *condition) isNull(e ast.Expr, negated bool) clause {
	column := c.column(e)
	switch {
	case column == nil:
		return c.fail()
	case !c.table.isOptional(column):
		return clause{text: strconv.FormatBool(negated)}
	case negated:
		return clause{text: "row." + column.Name + " != null"}
	}
	return clause{text: "row." + column.Name + " == null"}
}

// column returns the column that an expression names, or nil.
func (c *condition) column(e ast.Expr) *Column {
	switch e := withoutParentheses(e).(type) {
	case *ast.Ident:
		return c.table.column(e.Name)
	case *ast.QualifiedRef:
		return c.table.column(e.Parts[len(e.Parts)-1].Name)
	}
	return nil
}

// operators has each comparison in CEL, and its negation.
var operators = map[ast.Operator][2]string{
	ast.OpEq: {"==", "!="}, ast.OpNe: {"!=", "=="}, ast.OpLt: {"<", ">="}, ast.OpLe: {"<=", ">"}, ast.OpGt: {">", "<="}, ast.OpGe: {">=", "<"},
}

// operand is a column, or its length.
type operand struct {
	text   string
	column *Column
	like   *Column // has the operand's type
}

func (c *condition) operand(e ast.Expr) *operand {
	if column := c.column(e); column != nil && column.comparesAlike() {
		return &operand{"row." + column.Name, column, column}
	}
	call, ok := withoutParentheses(e).(*ast.FuncCall)
	if !ok || !strings.EqualFold(call.Name.Name, "length") || len(call.Args) != 1 {
		return nil
	}
	if column := c.column(call.Args[0]); column != nil && column.Type == "string" {
		return &operand{"size(row." + column.Name + ")", column, &Column{Type: "int", declared: "INT"}}
	}
	return nil
}

// comparesAlike reports whether the proposed type orders the values as SQLite does.
func (c *Column) comparesAlike() bool {
	switch c.Type {
	case "int", "double", "decimal", "bool":
		return !c.seen.text && c.declaredType() != "string" && c.declared != ""
	case "string":
		return c.declaredType() == "string" && !c.collated
	case "timestamp":
		return !c.seen.offset && !c.seen.otherLayout
	}
	return c.Type == "date"
}

func (c *condition) comparison(x ast.Expr, op ast.Operator, y ast.Expr, negated bool) clause {
	left, right := c.operand(x), c.operand(y)
	var texts [2]string
	switch {
	case left != nil && right != nil && left.like.Type == right.like.Type && left.like.Type != "bool":
		texts = [2]string{left.text, right.text}
	case left != nil && right == nil:
		texts = [2]string{left.text, constantFor(left.like, op, y)}
	case left == nil && right != nil:
		texts = [2]string{constantFor(right.like, op, x), right.text}
	}
	forms, known := operators[op]
	if !known || slices.Contains(texts[:], "") {
		return c.fail()
	}
	form := forms[0]
	if negated {
		form = forms[1]
	}
	var parts []clause
	for _, o := range []*operand{left, right} {
		if o != nil && c.table.isOptional(o.column) {
			parts = append(parts, c.guard(o.column))
		}
	}
	return join(junction(!c.nullPasses), append(parts, clause{text: fmt.Sprint(texts[0], " ", form, " ", texts[1])})...)
}

// guard decides a comparison whose column is null.
func (c *condition) guard(column *Column) clause {
	if c.nullPasses {
		return clause{text: "row." + column.Name + " == null"}
	}
	return clause{text: "row." + column.Name + " != null"}
}

// constantFor returns a constant as a value of a column's type, or "".
func constantFor(column *Column, op ast.Operator, e ast.Expr) string {
	v, ok := constantOf(e)
	isText := column.Type == "string" || column.Type == "date"
	isEquality := op == ast.OpEq || op == ast.OpNe
	switch {
	case !ok || isText == v.isNumber():
		return ""
	case column.Type == "timestamp": // SQLite compares the texts
		return ""
	case column.Type == "date" && len(v.data) != len("2026-03-04"):
		return ""
	case column.Type == "bool" && !isEquality:
		return ""
	}
	literal := column.literal(&v)
	column.comparedTo = append(column.comparedTo, literal)
	return literal
}

func constantOf(e ast.Expr) (v cell, ok bool) {
	var err error
	switch e := withoutParentheses(e).(type) {
	case *ast.UnaryExpr:
		v, ok = constantOf(e.X)
		v.integer, v.real = -v.integer, -v.real
		return v, ok && e.Op == ast.OpMinus && v.isNumber()
	case *ast.Ident:
		truth := slices.Index([]string{"false", "true"}, strings.ToLower(e.Raw))
		return cell{class: sqlite3.INTEGER, integer: int64(truth)}, truth >= 0
	case *ast.Literal:
		switch e.Kind {
		case ast.LitString:
			return cell{class: sqlite3.TEXT, data: []byte(e.Value)}, true
		case ast.LitInteger:
			v.class = sqlite3.INTEGER
			v.integer, err = strconv.ParseInt(e.Value, 10, 64)
			return v, err == nil
		case ast.LitFloat:
			v.class = sqlite3.FLOAT
			v.real, err = strconv.ParseFloat(e.Value, 64)
			return v, err == nil
		}
	}
	return v, false
}
