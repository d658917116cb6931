package sql

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// In standard SQL, DEFAULT among the VALUES of an INSERT leaves out one cell. SQLite's grammar lacks that, so the parser
// gets null there. An ORM needs it for a list of rows of which only some give a column.

const onlyInValues = "DEFAULT can only be a whole value in the VALUES of an INSERT: write the value that lockstep schema show has for it"

// withoutDefaults replaces each DEFAULT that is an item of a list, and returns their positions. The others stay the same.
func withoutDefaults(text string, list []token) (changed string, positions []int) {
	var out strings.Builder
	copied := 0
	for i := 1; i < len(list)-1; i++ {
		isItem := strings.Contains("(,", list[i-1].text) && strings.Contains(",)", list[i+1].text)
		if t := list[i]; isItem && strings.EqualFold(t.text, "default") {
			start := t.end - len(t.text)
			positions = append(positions, start)
			out.WriteString(text[copied:start] + "null   ")
			copied = t.end
		}
	}
	return out.String() + text[copied:], positions
}

// placeDefaults notes the cells that were DEFAULT, and refuses one at another place.
func (w *writer) placeDefaults(positions []int) error {
	if len(positions) == 0 {
		return nil
	}
	cells := map[int]cell{}
	for i, row := range insertedValues(w.tree) {
		for j, e := range row {
			cells[e.Pos()] = cell{i, j}
		}
	}
	w.omitted = map[cell]bool{}
	for _, at := range positions {
		c, isCell := cells[at]
		if !isCell {
			return placed(onlyInValues, w.written, at)
		}
		w.omitted[c] = true
	}
	return nil
}

// cell is a place in the VALUES of an INSERT.
type cell struct{ row, column int }

// insertedValues returns nil unless a statement inserts just a list of rows.
func insertedValues(tree ast.Node) [][]ast.Expr {
	s, isInsert := tree.(*ast.InsertStmt)
	if !isInsert || s.Select == nil || len(s.Select.Cores) > 1 {
		return nil
	}
	if values, isList := s.Select.Cores[0].(*ast.ValuesClause); isList {
		return values.Rows
	}
	return nil
}

// givenIn returns those of a row's items that aren't DEFAULT. A column without a default keeps its null.
func givenIn[T any](w *write, row int, items []T) []T {
	if w.omitted == nil {
		return items
	}
	given := slices.Clone(items)
	for column, to := range slices.Backward(w.rows.into) {
		if w.omitted[cell{row, column}] && !w.table.Columns[to.column].MustBeGiven() {
			given = slices.Delete(given, column, column+1)
		}
	}
	return given
}
