package sqlitefile

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

// Rows streams a table's rows in their stored order.
type Rows struct {
	Number int64 // of the current row, from 1

	table *Table
	stmt  *sqlite3.Stmt
	cells []cell // one for each column
	done  bool
}

// Rows starts reading an inspected table.
func (t *Table) Rows() (_ *Rows, err error) {
	defer catch(&err)
	var list []string
	for _, c := range t.Columns {
		list = append(list, cmp.Or(c.expression, "NULL"))
	}
	stmt, _, err := t.db.conn.Prepare("SELECT " + strings.Join(list, ", ") + " FROM " + sqlite3.QuoteIdentifier(t.Source) + " NOT INDEXED")
	if err != nil {
		return nil, err
	}
	return &Rows{table: t, stmt: stmt, cells: make([]cell, len(list))}, nil
}

// Next moves to the next row, or returns io.EOF.
func (r *Rows) Next() (err error) {
	defer catch(&err)
	if r.done = r.done || !r.stmt.Step(); r.done {
		if err := r.stmt.Err(); err != nil {
			return fmt.Errorf("row %d: %w", r.Number+1, explain(err))
		}
		return io.EOF
	}
	r.Number++
	for i := range r.cells {
		r.cells[i].read(r.stmt, i)
	}
	if r.table.Columns[0].expression == "" {
		r.cells[0] = cell{class: sqlite3.INTEGER, integer: r.Number}
	}
	return nil
}

// AppendJSON appends the value of column i as the API's JSON for a type. It never fails for the
// proposed type. An error has only the reason.
func (r *Rows) AppendJSON(dst []byte, i int, typ string) ([]byte, error) {
	return r.table.Columns[i].appendJSON(dst, &r.cells[i], typ)
}

// Close ends the reading.
func (r *Rows) Close() (err error) {
	defer catch(&err)
	return r.stmt.Close()
}
