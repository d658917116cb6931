package sql

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/schema"
)

// A join can only filter early, or look up a row, by a condition that its statement spells out. So we
// add two kinds of conditions that follow from the written ones.
//
//   - An equality with a key: from a.x = b.y and b.y = c.id follows a.x = c.id. SQLite finds these
//     only for its own tables.
//   - The values of a column that every branch of an OR restricts.

// maxImplied limits the equalities and the values that one SELECT gains, and those that we compare.
const maxImplied = 64

// joined is a column of a stored table with numbers or strings. SQLite compares those without our help.
type joined struct {
	from *ast.TableRef
	name string
	origin
}

// allowed has all the values that a column may have.
type allowed struct {
	column joined
	values []ast.Expr
}

// implier finds the implied conditions of one SELECT.
type implier struct {
	*analysis
	in    *scope
	texts map[joined]string // as the statement names each column
}

// imply adds the implied conditions to the last of a SELECT's conditions.
func (a *analysis) imply(from []*ast.TableRef, conditions []ast.Expr, in *scope) {
	if len(from) < 2 || slices.ContainsFunc(from, func(ref *ast.TableRef) bool {
		return ref.List != nil || ref.Join != nil && ref.Join.Type&(ast.JoinLeft|ast.JoinRight) != 0 // such an ON removes no rows
	}) {
		return
	}
	var last ast.Expr
	var terms []*ast.BinaryExpr
	for _, e := range conditions {
		if e != nil {
			last, terms = e, appendTerms(terms, e)
		}
	}
	m := implier{a, in, map[joined]string{}}
	// They go to the end, because an earlier copy of a parameter would change the numbers of others.
	if added := append(m.equalities(terms), m.lists(terms)...); len(added) > 0 {
		a.edits.wrap(last, " (", ") and ("+strings.Join(added, " and ")+") ")
	}
}

// appendTerms appends the operations that AND joins.
func appendTerms(terms []*ast.BinaryExpr, e ast.Expr) []*ast.BinaryExpr {
	switch b, ok := bare(e).(*ast.BinaryExpr); {
	case !ok:
		return terms
	case b.Op == ast.OpAnd:
		return appendTerms(appendTerms(terms, b.X), b.Y)
	default:
		return append(terms, b)
	}
}

// equalities joins each key with the columns that equal its partners.
func (m implier) equalities(terms []*ast.BinaryExpr) (added []string) {
	var written [][2]joined // in both directions
	for _, e := range terms {
		x, ok := m.column(e.X)
		if y, both := m.column(e.Y); e.Op == ast.OpEq && ok && both && x.origin == y.origin && len(written) < maxImplied {
			written = append(written, [2]joined{x, y}, [2]joined{y, x})
		}
	}
	known := slices.Clone(written)
	for _, first := range written {
		for _, second := range written {
			key, other := first[0], second[1]
			if first[1] == second[0] && key.from != other.from && len(added) < maxImplied && m.isKey(key) && !slices.Contains(known, [2]joined{key, other}) {
				known = append(known, [2]joined{key, other}, [2]joined{other, key})
				added = append(added, m.texts[key]+" = "+m.texts[other])
			}
		}
	}
	return added
}

func (m implier) isKey(j joined) bool {
	t := m.stored(j.from)
	return len(t.Key) == 1 && t.Columns[t.Key[0]].Name == j.name
}

// stored returns the schema's table, or nil for a query or a function. Those may hide
// generate_series, which gives a row twice for "value in (1, '1')".
func (m implier) stored(ref *ast.TableRef) *schema.Table {
	if ref == nil || ref.Name == nil {
		return nil
	}
	name := lower(ref.Name.Name)
	for s := m.in; s != nil; s = s.outer {
		if s.with[name] != nil {
			return nil
		}
	}
	return m.conn.table(name)
}

// lists returns an IN for each column whose values an OR restricts.
func (m implier) lists(terms []*ast.BinaryExpr) (added []string) {
	room := maxImplied
	for _, e := range terms {
		if e.Op != ast.OpOr {
			continue
		}
		for _, a := range m.allowed(e) {
			if room -= len(a.values); room < 0 {
				return added
			}
			// Each copy passes over all edits, and perhaps over the text.
			if err := m.conn.run.charge(uint64(len(a.values) * (len(m.edits) + len(m.statement.text)/copiedPerCost))); err != nil {
				m.fail(err)
				return nil
			}
			var list []string
			for _, v := range a.values {
				if text := m.edits.copyOf(v, m.statement.text); !slices.Contains(list, text) {
					list = append(list, text)
				}
			}
			added = append(added, m.texts[a.column]+" in ("+strings.Join(list, ", ")+")")
		}
	}
	return added
}

// allowed returns the columns whose values a condition restricts.
func (m implier) allowed(e ast.Expr) (all []allowed) {
	switch e := bare(e).(type) {
	case *ast.InExpr:
		if !e.Not && len(e.List) > 0 {
			return m.oneOf(e.X, e.List...)
		}
	case *ast.BinaryExpr:
		switch e.Op {
		case ast.OpEq:
			return append(m.oneOf(e.X, e.Y), m.oneOf(e.Y, e.X)...)
		case ast.OpAnd:
			all = append(m.allowed(e.X), m.allowed(e.Y)...)
		case ast.OpOr:
			right := m.allowed(e.Y)
			for _, left := range m.allowed(e.X) {
				at := slices.IndexFunc(right, func(a allowed) bool { return a.column == left.column })
				if at >= 0 && len(left.values)+len(right[at].values) <= maxImplied {
					all = append(all, allowed{left.column, slices.Concat(left.values, right[at].values)})
				}
			}
		}
	}
	return all[:min(len(all), maxImplied)]
}

func (m implier) oneOf(e ast.Expr, values ...ast.Expr) []allowed {
	column, ok := m.column(e)
	for _, v := range values {
		_, literal := v.(*ast.Literal)
		_, param := v.(*ast.BindParam)
		ok = ok && (literal || param)
	}
	if !ok {
		return nil
	}
	return []allowed{{column, values}}
}

func (m implier) column(e ast.Expr) (j joined, ok bool) {
	var name columnName
	switch e := bare(e).(type) {
	case *ast.Ident:
		name.column = lower(e)
	case *ast.QualifiedRef:
		name = columnName{lower(e.Parts[len(e.Parts)-2]), lower(e.Parts[len(e.Parts)-1])}
	}
	c := m.in.columns[name]
	if m.stored(c.from) == nil || c.defined != nil || c.merged != "" || c.origin != fromNumber && c.origin != fromString {
		return j, false
	}
	j = joined{c.from, c.name, c.origin}
	m.texts[j] = m.statement.text[e.Pos():e.End()]
	return j, true
}
