package router

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"lockstep/engine"
	"lockstep/engine/keys"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/sql"
	"lockstep/engine/value"
	"lockstep/router/api"
)

// tablePollRows is the number of rows between two checks of a table stream's limits.
const tablePollRows = 128

// wantsTable reports whether a request asks for a complete table. That runs like a streamed statement.
func (rq *Request) wantsTable() bool {
	accept := rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept)
	if rq.selectsPage() && (bytes.Contains(accept, typeJSON) || bytes.Contains(accept, []byte("*/*"))) {
		accept = nil
	}
	return acceptedFormat(accept) != sqlJSON || rq.HTTP.QueryArgs().Has("raw")
}

func (rq *Request) streamsTable() bool { return rq.streamsSQL() && rq.sql.table }

func (rq *Request) selectsPage() bool {
	args := rq.HTTP.QueryArgs()
	return args.Has("key") || args.Has("limit") || args.Has("after")
}

// checkFormat refuses what the accepted format can't do.
func (q *sqlRequest) checkFormat() *api.Problem {
	switch rq := q.rq; {
	case q.format != sqlCSV && rq.HTTP.QueryArgs().Has("raw"):
		return &api.Problem{Code: "malformed", Detail: "raw: it is for CSV, with Accept: text/csv"}
	case rq.selectsPage():
		return &api.Problem{Code: "malformed", Detail: "key, limit and after need Accept: application/json; CSV and NDJSON have all rows, or those with a prefix"}
	case q.format != sqlJSON && rq.Forwarded && rq.HTTP.UserValue(relayKey{}) == nil:
		return &api.Problem{Code: "not_implemented", Detail: "the node that you asked runs an earlier version that can't stream rows: upgrade it, or ask another node"}
	}
	return nil
}

// tableRows reads the rows of a table that the caller may see.
type tableRows struct {
	table  *schema.Table
	cursor *engine.Cursor
	memory value.Arena // of the present row
	poll   func(cost uint64) error

	// keyPrefix is the part of the prefix that follows a unique index's columns. No range can express it.
	keyPrefix []value.Value

	fields  []int // by column: its position in a row
	columns []sql.Column
	values  []value.Value
	read    uint64
	begun   bool
	err     error
}

func (st *statement) openTable() (resultRows, error) {
	view, args := st.view.Unguarded(), st.rq.HTTP.QueryArgs()
	if view.Compiled() == nil || view.Compiled().Table(st.rq.Arg) == nil {
		return nil, &program.Refusal{Status: fasthttp.StatusNotFound, Code: program.CodeUnknownTable, Detail: fmt.Sprintf("the schema has no table %q", st.rq.Arg)}
	}
	t := view.Compiled().Table(st.rq.Arg)
	visible, err := st.access(t)
	if err != nil {
		return nil, err
	}
	span, err := engine.SpanOf(t, string(args.Peek("index")), texts(args, "prefix"))
	if err != nil {
		return nil, &program.Refusal{Status: fasthttp.StatusBadRequest, Code: program.CodeMalformed, Detail: err.Error()}
	}
	r := &tableRows{table: t, poll: st.poll}
	r.selectColumns(t, st.format == tableLines)
	if x := span.Index; x != nil && x.Unique && len(span.Prefix) > len(x.Columns) {
		span.Prefix, r.keyPrefix = span.Prefix[:len(x.Columns)], span.Prefix[len(x.Columns):]
	}
	r.cursor = view.Cursor(t, span.Index, visible, r.countRow)
	r.cursor.ReadAhead(st.isIdle)
	r.err = r.cursor.Start(&engine.Range{Equal: span.Prefix}, false)
	return r, nil
}

// selectColumns puts the key before the other columns. The revision comes first, so that clients can
// tell a row from a problem document by its start. Only JSON has the revision and, last, the old names.
func (r *tableRows) selectColumns(t *schema.Table, asJSON bool) {
	r.fields = slices.Clone(t.Key)
	for i := range t.Columns {
		if !t.IsKey(i) {
			r.fields = append(r.fields, i)
		}
	}
	for _, i := range r.fields {
		r.columns = append(r.columns, sql.Column{Name: t.Columns[i].Name, Type: t.Columns[i].Type.Kind.String()})
	}
	if asJSON {
		for _, a := range t.RowType.Shape.Aliases {
			r.fields = append(r.fields, a.Field)
			r.columns = append(r.columns, sql.Column{Name: a.Name, Type: t.Columns[a.Field].Type.Kind.String()})
		}
		r.fields = slices.Insert(r.fields, 0, t.RevisionIndex())
		r.columns = slices.Insert(r.columns, 0, sql.Column{Name: schema.RevisionField, Type: "int"})
	}
	r.values = make([]value.Value, len(r.fields))
}

func (r *tableRows) countRow() error {
	if r.read++; r.read%tablePollRows != 0 {
		return nil
	}
	return r.poll(r.Cost())
}

func (r *tableRows) Next() bool {
	for r.advance() {
		var row value.Value
		r.memory.Reset()
		if row, r.err = r.cursor.Row(&r.memory); r.err == nil && r.hasKeyPrefix(row) {
			for i, field := range r.fields {
				r.values[i] = row.Field(field)
			}
			return true
		}
	}
	return false
}

func (r *tableRows) advance() bool {
	if r.err == nil && r.begun && r.cursor.Valid() {
		r.err = r.cursor.Next()
	}
	r.begun = true
	return r.err == nil && r.cursor.Valid()
}

func (r *tableRows) hasKeyPrefix(row value.Value) bool {
	return r.keyPrefix == nil ||
		bytes.HasPrefix(keys.AppendTuple(nil, r.table.KeyOf(nil, row)), keys.AppendTuple(nil, r.keyPrefix))
}

func (r *tableRows) Values() []value.Value { return r.values }
func (r *tableRows) Columns() []sql.Column { return r.columns }
func (r *tableRows) Cost() uint64          { return pageCost + rowCost*r.read }
func (r *tableRows) Err() error            { return r.err }
func (r *tableRows) Close()                { _ = r.cursor.Close() } // Next has returned its error
