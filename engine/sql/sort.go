package sql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
)

// SQLite sorts, groups and removes duplicates by values that it also returns. A conversion would
// change them, so it goes around a copy of the column, or into a query around the whole one.

// sortKey returns the conversion that values need to sort correctly, if a collation isn't enough.
func (f form) sortKey() (c conversion, needed bool) {
	switch kind := f.comparedKind(); {
	case kind == lang.KDecimal:
		c = f.toDecimal("the sorted column")
		c.key, c.anyText = true, true
		return c, !f.hasDecimalOrder()
	case f.has(anyInstant) && f.has(fromEpoch):
		return conversion{kind: lang.KTimestamp, epoch: f.origin & fromEpoch, anyText: true}, true
	case kind == lang.KDouble:
		return conversion{kind: kind, emptyFirst: f.has(fromDigits)}, operand{form: f}.mayDiffer(kind) && !f.has(fromJSON)
	case f.has(fromString), kind != lang.KUint && kind != lang.KDuration && kind != lang.KBytes: // '007' is not 7
		return c, false
	default:
		return conversion{kind: kind, rounded: f.has(fromJSON | fromList)},
			f.has(fromParam|fromList|fromJSON) || kind != lang.KBytes && f.has(fromTextLiteral|fromLongLiteral)
	}
}

func (a *analysis) convertedText(text string, c conversion) string {
	return fmt.Sprintf(" %s(%s, %d) ", convertFunction, text, a.number(c))
}

// collateSorted adapts a sorted value as far as that is possible without changing it.
func (a *analysis) collateSorted(o operand) {
	if o.hasMixedTimes() {
		a.collate(o)
	} else if o.has(fromString) {
		a.restoreCollation(o, binaryCollation)
	}
}

// sort adapts a value in its place. That is the last resort, where we can't compare a copy.
func (a *analysis) sort(o operand) {
	switch c, needed := o.sortKey(); {
	case c.kind == lang.KDecimal:
		a.needOnlyDecimals(output{operand: o})
		a.collateDecimals(o)
	case c.epoch != 0:
		a.fail(invalid("timestamps are sorted together with numbers from unixepoch() or julianday(): use the function for all of them, or for none"))
	case needed && c.kind != lang.KDouble:
		c.returned, c.name = true, "the sorted column"
		a.convert(o, c)
	default:
		a.collateSorted(o)
	}
}

// sortTerm adapts an expression that is sorted or grouped, and not returned.
func (a *analysis) sortTerm(o operand) {
	if c, needed := o.sortKey(); needed {
		a.convert(o, c)
	} else {
		a.collateSorted(o)
	}
}

func (a *analysis) sortAll(columns []output) {
	for _, c := range columns {
		a.sort(c.operand)
	}
}

// distinct adapts columns whose duplicates are removed. A time and its number may both stay.
func (a *analysis) distinct(columns []output) {
	for _, c := range columns {
		if c.has(fromDecimal) {
			a.collateDecimals(c.operand)
		} else if !c.has(fromEpoch) {
			a.collateSorted(c.operand)
		}
	}
}

// sortBy adapts a term that stands for a column of the result. It can't be an argument of a function.
func (a *analysis) sortBy(term ast.Expr, c output) {
	if c.hasMixedTimes() {
		c.operand = operand{form: c.form, node: term}
	}
	a.sort(c.operand)
}

// sortByCopy is sortBy for a single SELECT, where the term may compute the column again.
func (a *analysis) sortByCopy(term ast.Expr, c output, in *scope) {
	key, needed := c.sortKey()
	namesakes := slices.DeleteFunc(slices.Clone(in.stars[""]), func(o output) bool { return o.name != c.name })
	starred := slices.ContainsFunc(namesakes, func(o output) bool { return o.defined == c.defined })
	switch {
	case needed && starred && len(namesakes) == 1 && c.merged == "":
		a.edits.replace(term, a.convertedText(sqlite3.QuoteIdentifier(c.name), key))
	case needed && starred && (c.merged != "" || c.from != nil && !c.repeated):
		a.edits.replace(term, a.convertedText(a.reference(c), key))
	case !needed || starred || c.defined == nil || c.defined.in != in:
		a.sortBy(term, c)
	case a.columns <= maxColumns:
		text := a.edits.copyOf(c.defined.node, a.statement.text)
		a.count([]output{c}, (len(text)+len(a.edits))/8) // each level of subqueries could double the text
		a.edits.replace(term, a.convertedText(text, key))
	}
}

// matchOutside replaces INTERSECT and EXCEPT with a grouping, if a column needs a conversion.
func (a *analysis) matchOutside(s *ast.SelectStmt, columns []output) {
	var names, selected, keys []string
	needed := false
	for i, c := range columns {
		name := fmt.Sprintf(`"compared %d"`, i)
		key := name
		if conversion, ok := c.sortKey(); ok && (!c.has(fromJSON) || c.has(anyTime)) { // "007" in a document is not 7
			key, needed = a.convertedText(name, conversion), true
		} else if c.hasMixedTimes() {
			key += " collate " + timestampCollation
		}
		names, selected, keys = append(names, name), append(selected, name+" as "+sqlite3.QuoteIdentifier(c.name)), append(keys, key)
	}
	for i, op := range s.Ops {
		if op.Op == "UNION" || !needed {
			continue
		}
		end := s.Cores[i+1].End()
		if last, ok := s.Cores[i+1].(*ast.SelectQuery); ok && i == len(s.Ops)-1 {
			end = a.endOfRows(s, last)
		}
		a.count(columns, 1)
		a.edits.replace(part{op.Span}, ` ), "right rows" as ( `)
		a.edits.wrap(part{ast.Span{Start: s.Cores[0].Pos(), Stop: end}},
			fmt.Sprintf(` select %s from (with "left rows"(%s) as (`, strings.Join(selected, ", "), strings.Join(names, ", ")),
			// With min(), the other columns are those of a left row.
			fmt.Sprintf(`) select *, 0 as side from "left rows" union all select *, 1 from "right rows") group by %s having min(side) = 0 and sum(side) %s 0 `,
				strings.Join(keys, ", "), map[string]string{"INTERSECT": ">", "EXCEPT": "="}[op.Op]))
	}
}

// sortOutside moves the ORDER BY of a union or a DISTINCT into a query around it, if a column needs
// a conversion. That query also removes the duplicates among the converted values.
func (a *analysis) sortOutside(s *ast.SelectStmt, columns []output, branches [][]output) bool {
	last, _ := s.Cores[len(s.Cores)-1].(*ast.SelectQuery)
	if last == nil {
		last = &ast.SelectQuery{}
	}
	unique := last.Distinct == ast.DistinctDistinct
	if len(s.Ops) > 0 {
		unique = !s.Ops[len(s.Ops)-1].All
	} else if !unique {
		return false
	}
	var names, selected, groups, keys []string
	needed := false
	for i, c := range columns {
		name := fmt.Sprintf(`"compared %d"`, i)
		group, key := name, name
		if conversion, ok := c.sortKey(); ok {
			key = a.convertedText(name, conversion)
			if needed = needed || len(last.OrderBy) > 0; unique && !c.has(fromJSON|fromEpoch|fromAmount) { // "007" in a document is not 7
				group, needed = key, true
			}
		}
		names, selected = append(names, name), append(selected, name+" as "+sqlite3.QuoteIdentifier(c.name))
		groups, keys = append(groups, group), append(keys, key)
	}
	if !needed || a.isRecursive(s) {
		return false
	}
	var terms []ast.Expr
	var positions []int
	for _, term := range last.OrderBy {
		e := bare(term.Expr)
		if c, ok := e.(*ast.CollateExpr); ok {
			e = c.X
		}
		at := a.position(e, branches, len(s.Ops) > 0)
		if at < 0 || at >= len(columns) {
			return false
		}
		terms, positions = append(terms, e), append(positions, at)
	}
	for i, at := range positions {
		if a.edits.replace(terms[i], " "+keys[at]+" "); keys[at] == names[at] && terms[i] == bare(last.OrderBy[i].Expr) {
			a.sortBy(terms[i], columns[at])
		}
	}
	after := `) select * from "sorted rows") `
	if unique {
		after += "group by " + strings.Join(groups, ", ") + " "
	}
	a.edits.wrap(part{ast.Span{Start: s.Cores[0].Pos(), Stop: a.endOfRows(s, last)}},
		fmt.Sprintf(` select %s from (with "sorted rows"(%s) as (`, strings.Join(selected, ", "), strings.Join(names, ", ")), after)
	return true
}

func (a *analysis) isRecursive(s *ast.SelectStmt) bool {
	for c, recursive := range a.open {
		if recursive && c.Select == s {
			return true
		}
	}
	return false
}

// endOfRows returns the position before a query's ORDER BY and LIMIT.
func (a *analysis) endOfRows(s *ast.SelectStmt, last *ast.SelectQuery) int {
	word, before := "order", 0
	switch {
	case len(last.OrderBy) > 0:
		before = last.OrderBy[0].Expr.Pos()
	case last.Limit != nil:
		word, before = "limit", last.Limit.Count.Pos()
		if last.Limit.Offset != nil {
			before = min(before, last.Limit.Offset.Pos())
		}
	default:
		return s.Cores[len(s.Cores)-1].End()
	}
	list, at := a.statement.tokens, a.tokenAt(before)
	for at--; at > 0 && !strings.EqualFold(list[at].text, word); at-- {
	}
	return list[at].start
}

// words returns the tokens of an expression without the names of tables, and names in one spelling.
func (a *analysis) words(e ast.Expr) (list []string) {
	for _, t := range a.statement.tokens[a.tokenAt(bare(e).Pos()):a.tokenAt(bare(e).End())] {
		switch {
		case t.text == "." && len(list) > 0:
			list = list[:len(list)-1]
		case t.text[0] == '\'':
			list = append(list, t.text)
		default:
			list = append(list, unquoted(t.text))
		}
	}
	return list
}

// position returns the column of the result that a term of ORDER BY stands for, or -1. In a union,
// each term stands for one.
func (a *analysis) position(term ast.Expr, branches [][]output, union bool) int {
	text := func(n ast.Node) string { return a.statement.text[n.Pos():n.End()] }
	name := ""
	switch e := bare(term).(type) {
	case *ast.Literal:
		if n, err := strconv.Atoi(e.Value); err == nil && e.Kind == ast.LitInteger {
			return n - 1
		}
	case *ast.Ident:
		name = lower(e)
	case *ast.QualifiedRef:
		if union {
			name = lower(e.Parts[len(e.Parts)-1])
		}
	}
	repeats := func(c output) bool {
		return c.defined != nil && c.defined.node != nil && text(c.defined.node) == text(term) && !strings.Contains(text(term), "?")
	}
	resembles := func(c output) bool {
		return union && c.defined != nil && c.defined.node != nil && slices.Equal(a.words(c.defined.node), a.words(term))
	}
	named := func(c output) bool { return name != "" && c.name == name }
	tests := []func(output) bool{repeats, named}
	if _, alone := bare(term).(*ast.Ident); alone { // an alias comes first
		slices.Reverse(tests)
	}
	tests = append(tests, resembles)
	for _, columns := range branches {
		for _, test := range tests {
			if at := slices.IndexFunc(columns, test); at >= 0 {
				return at
			}
		}
	}
	return -1
}
