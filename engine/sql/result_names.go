package sql

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/schema"
)

func hasSQLNames(t *schema.Table) bool {
	return slices.ContainsFunc(t.Columns, func(c schema.Column) bool { return c.SQLName != "" })
}

// useSQLNames gives the columns of a result their sql_name, where SQLite would give the declared name: for
// a *, and for a column that is written like that in any case. Aliases and other spellings stay as written.
func (c *conn) useSQLNames(s *statement) {
	q, ok := s.tree.Cores[0].(*ast.SelectQuery)
	if !ok || !slices.ContainsFunc(s.tables, hasSQLNames) {
		return
	}
	innerAliases := map[string]bool{} // a subquery passes them on
	for _, column := range nodesIn[*ast.ResultColumn](s.tree) {
		if column.Alias != nil && !slices.Contains(q.Columns, column) {
			innerAliases[lower(column.Alias)] = true
		}
	}
	for i, name := range s.columns {
		origin, written := c.originOf(s, i), writtenAt(q.Columns, i, len(s.columns))
		switch {
		case origin == nil || origin.SQLName == "" || innerAliases[foldCase(name)]:
		case written != nil && written.Alias != nil:
		case strings.EqualFold(name, origin.SQLName), written == nil && name == origin.Name:
			s.columns[i] = origin.SQLName
		}
	}
}

// originOf returns the column of a table that column i of a result shows, or nil.
func (c *conn) originOf(s *statement, i int) *schema.Column {
	t := c.table(s.ColumnTableName(i))
	if t == nil {
		return nil
	}
	at, ok := t.Column(s.ColumnOriginName(i))
	if !ok {
		return nil
	}
	return &t.Columns[at]
}

// writtenAt returns the item of a SELECT's list that gives column i of count. It returns nil from the first * to the last.
func writtenAt(list []*ast.ResultColumn, i, count int) *ast.ResultColumn {
	isStar := func(c *ast.ResultColumn) bool {
		_, ok := c.Expr.(*ast.Star)
		return ok
	}
	if i < len(list) && !slices.ContainsFunc(list[:i+1], isStar) {
		return list[i]
	}
	fromEnd := len(list) - (count - i)
	if fromEnd >= 0 && !slices.ContainsFunc(list[fromEnd:], isStar) {
		return list[fromEnd]
	}
	return nil
}

// returnedName is the name of an item of RETURNING, by the rule of useSQLNames.
func (w *writer) returnedName(c *ast.ResultColumn) string {
	name := nameOf(c, w.source)
	if c.Alias != nil || columnIn(bare(c.Expr)) == "" {
		return name
	}
	for _, column := range w.table.Columns {
		if column.SQLName != "" && strings.EqualFold(name, column.SQLName) {
			return column.SQLName
		}
	}
	return name
}

// isHidden reports whether * leaves out a field of a table's rows.
func isHidden(t *schema.Table, field int) bool {
	return field == t.RevisionIndex() || t.Columns[field].SQLHidden
}
