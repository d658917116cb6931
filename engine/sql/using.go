package sql

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
)

// USING and NATURAL compare columns without an expression that we could convert. If one needs it,
// the join gets an ON instead. SQLite then no longer merges its columns, so we spell them out.

// join compares the columns that USING or NATURAL joins, and returns the others.
func (a *analysis) join(ref *ast.TableRef, columns []output, in *scope) (rest []output) {
	natural := ref.Join != nil && ref.Join.Type&ast.JoinNatural != 0
	type pair struct {
		left, right *output
		sides       [2]string
	}
	var pairs []pair
	needsOn := false
	for _, right := range columns {
		at := -1
		if natural && !right.hidden || slices.ContainsFunc(ref.Using, func(name *ast.Ident) bool { return lower(name) == right.name }) {
			at = slices.IndexFunc(in.stars[""], func(c output) bool { return c.name == right.name })
		}
		if at < 0 {
			rest = append(rest, right)
			continue
		}
		p := pair{left: &in.stars[""][at], right: &right}
		a.sources.joined[ref] = append(a.sources.joined[ref], [2]output{*p.left, right})
		p.sides = a.compareColumns(*p.left, right)
		pairs, needsOn = append(pairs, p), needsOn || p.sides != [2]string{"%s", "%s"} || p.left.merged+right.merged != ""
	}
	var conditions []string
	for _, p := range pairs {
		outer := ref.Join.Type&ast.JoinRight != 0
		if needsOn {
			left, right := a.reference(*p.left), a.reference(*p.right)
			conditions = append(conditions, fmt.Sprintf(p.sides[0]+" = "+p.sides[1], left, right))
			if p.left.merged = left; outer && ref.Join.Type&ast.JoinLeft != 0 {
				p.left.merged = "coalesce(" + left + ", " + right + ")"
			} else if outer {
				p.left.merged = right
			}
		} else if outer {
			p.left.from = nil // no single table has its values
		}
		if outer {
			*p.left = unite([]output{*p.left}, []output{*p.right})[0]
		}
		in.columns[columnName{"", p.left.name}] = *p.left
	}
	if on := " on " + strings.Join(conditions, " and ") + " "; needsOn && natural {
		at := a.tokenAt(ref.Join.Pos())
		at += slices.IndexFunc(a.statement.tokens[at:], func(t token) bool { return strings.EqualFold(t.text, "natural") })
		a.edits.replace(a.tokenSpan(at, at), " ")
		a.edits.wrap(ref, "", on)
	} else if needsOn {
		a.edits.replace(a.tokenSpan(a.tokenAt(ref.Using[0].Pos())-2, a.tokenAt(ref.Using[len(ref.Using)-1].End())), on)
	}
	return rest
}

// compareColumns returns the two sides of a join's condition, with %s for the columns.
func (a *analysis) compareColumns(left, right output) [2]string {
	all, sides := left.or(right.form), [2]string{"%s", "%s"}
	switch kind := all.comparedKind(); {
	case left.origin == 0 || right.origin == 0 || kind == lang.KNull || kind == lang.KInt:
	case kind == lang.KTimestamp && all.layout != anyLayout:
	case kind == lang.KTimestamp && !all.has(fromNumber|fromEpoch) && (left.defined != nil || left.only(fromTimestamp)):
		a.collate(left.operand) // SQLite takes the collation of the left column
	default:
		a.compare(false, []operand{{form: left.form, selected: &sides[0]}, {form: right.form, selected: &sides[1]}}, false)
	}
	return sides
}

// reference returns an expression for a column of the FROM clause, whatever other columns there are.
func (a *analysis) reference(c output) string {
	if a.columns > maxColumns {
		return "null"
	}
	text := a.qualified(c)
	a.count([]output{c}, len(text)/8) // a long alias could be repeated for each column of each *
	return text
}

func (a *analysis) qualified(c output) string {
	if c.merged != "" {
		return c.merged
	}
	if c.from == nil { // SQLite still merges it
		return sqlite3.QuoteIdentifier(c.name)
	} else if c.repeated {
		a.fail(invalid("the column %s can't be told from another of that name: rename one with as, or join with on", c.name))
		return "null"
	}
	table := lower(c.from.Alias)
	if c.from.Name != nil {
		table = cmp.Or(table, lower(c.from.Name.Name))
	} else if c.from.Alias == nil {
		if table = fmt.Sprint("subquery at ", c.from.Pos()); !a.named[c.from] {
			a.named[c.from] = true
			end := a.tokenAt(c.from.Select.End())
			a.edits.wrap(a.tokenSpan(end, end), "", " as "+sqlite3.QuoteIdentifier(table)+" ")
		}
	}
	return sqlite3.QuoteIdentifier(table) + "." + sqlite3.QuoteIdentifier(c.name)
}

// spellStar replaces a * that would show both sides of a merged column.
func (a *analysis) spellStar(star *ast.Star, columns []output) {
	if star.Table == nil && slices.ContainsFunc(columns, func(c output) bool { return c.merged != "" }) {
		var list []string
		for _, c := range columns {
			list = append(list, a.reference(c)+" as "+sqlite3.QuoteIdentifier(c.name))
		}
		a.edits.replace(star, " "+strings.Join(list, ", ")+" ")
	}
}

// tokenAt returns the number of the first token that begins at a position of the text, or after it.
func (a *analysis) tokenAt(position int) int {
	at, _ := slices.BinarySearchFunc(a.statement.tokens, position, func(t token, at int) int { return t.start - at })
	return at
}

func (a *analysis) tokenSpan(first, last int) part {
	return part{ast.Span{Start: a.statement.tokens[first].start, Stop: a.statement.tokens[last].end}}
}
