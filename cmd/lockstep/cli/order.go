package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/client"
)

// lookupTimeout limits a request that only improves what is shown.
const lookupTimeout = 3 * time.Second

// Order has the columns of each table, or the params of each procedure, as people expect them: in
// the order of the schema's files, and the key first. The nil Order changes nothing.
type Order map[string][]string

// ArrangesData reports whether rows and params on standard output get the schema's order. In a pipe
// they keep the server's, because scripts compare their JSON and count columns.
func (a *App) ArrangesData() bool { return IsInteractive(a.Out) }

// ColumnOrder asks for the tables that the caller may read. It returns nil after an error, because
// a result matters more than its order.
func ColumnOrder(ctx context.Context, cl *client.Client, group string, o client.ReadOptions) Order {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	doc, err := cl.TablesAsWritten(ctx, group, o)
	if client.HasCode(err, "not_found") && o.AtRevision == 0 { // older nodes lack the route
		doc = SchemaAsWritten(ctx, cl, group)
	}
	return ColumnsIn(doc)
}

// ParamOrder is like ColumnOrder for procedures. The caller needs the right to see the schema.
func ParamOrder(ctx context.Context, cl *client.Client, group string) Order {
	return ParamsIn(SchemaAsWritten(ctx, cl, group))
}

// CallOrder returns a function that arranges a delayed call's params. A call that a schedule has set
// aside has its row's key instead.
func CallOrder(ctx context.Context, cl *client.Client, group string) func(*client.DelayedCall) {
	document := SchemaAsWritten(ctx, cl, group)
	var doc struct {
		Schedules map[string]struct{ Over string }
	}
	_ = json.Unmarshal(document, &doc) // without it, the order stays
	columns, params := ColumnsIn(document), ParamsIn(document)
	return func(d *client.DelayedCall) {
		if d.Schedule != "" {
			d.Params = columns.Object(doc.Schedules[d.Schedule].Over, d.Params)
		} else {
			d.Params = params.Object(d.Procedure, d.Params)
		}
	}
}

// SchemaAsWritten returns a group's schema, or nil if that can't be read at once.
func SchemaAsWritten(ctx context.Context, cl *client.Client, group string) json.RawMessage {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	s, err := cl.SchemaAsWritten(ctx, group, false)
	if err != nil {
		return nil
	}
	return s.Document
}

// ColumnsIn returns the order of columns in a schema document.
func ColumnsIn(document json.RawMessage) Order {
	var doc struct {
		Tables map[string]struct {
			Key     []string
			Columns json.RawMessage
		}
	}
	if json.Unmarshal(document, &doc) != nil {
		return nil
	}
	o := Order{}
	for name, t := range doc.Tables {
		o[name] = append(t.Key, slices.DeleteFunc(Keys(t.Columns), func(c string) bool { return slices.Contains(t.Key, c) })...)
	}
	return o
}

// ParamsIn returns the order of params in a schema document.
func ParamsIn(document json.RawMessage) Order {
	var doc struct {
		Procedures map[string]struct{ Params json.RawMessage }
	}
	if json.Unmarshal(document, &doc) != nil {
		return nil
	}
	o := Order{}
	for name, p := range doc.Procedures {
		for _, param := range Keys(p.Params) {
			o[name] = append(o[name], strings.TrimSuffix(param, "?"))
		}
	}
	return o
}

// Names sorts names of a table or procedure. Those that it lacks come last.
func (o Order) Names(of string, names []string) []string {
	ranks := map[string]int{}
	for i, name := range o[of] {
		ranks[name] = i - len(o[of]) // below 0, the rank of the others
	}
	return slices.SortedStableFunc(slices.Values(names), func(a, b string) int { return cmp.Compare(ranks[a], ranks[b]) })
}

// Object sorts the fields of a table's row or a procedure's params. Other values stay as they are.
func (o Order) Object(of string, object json.RawMessage) json.RawMessage {
	names, values := Members(object)
	if len(names) == 0 || o[of] == nil {
		return object
	}
	return o.join(of, names, values)
}

func (o Order) join(of string, names []string, values []json.RawMessage) json.RawMessage {
	byName := make(map[string]json.RawMessage, len(names))
	for i, name := range names {
		byName[name] = values[i]
	}
	out := []byte{'{'}
	for _, name := range o.Names(of, names) {
		out = append(append(append(value.AppendJSONString(out, name), ':'), byName[name]...), ',')
	}
	return append(out[:len(out)-1], '}')
}

// owner returns the table or procedure that has most of the names and no others, or "". A row may
// have more fields than its table has columns: its revision, and old names.
func (o Order) owner(names []string) (best string) {
	for _, of := range slices.Sorted(maps.Keys(o)) {
		if len(o[of]) > len(o[best]) && !slices.ContainsFunc(o[of], func(name string) bool { return !slices.Contains(names, name) }) {
			best = of
		}
	}
	return best
}

// HasRows reports whether a result may contain rows.
func HasRows(result json.RawMessage) bool {
	return bytes.Contains(result, []byte(`"`+schema.RevisionField+`"`))
}

// Rows sorts the fields of all rows in a result, at any depth. A result doesn't name its tables, so
// they are recognized by their columns.
func (o Order) Rows(result json.RawMessage) json.RawMessage {
	return o.rows(result, map[string]string{})
}

// rows remembers the table of each set of fields in owners, because a schema may have a thousand.
func (o Order) rows(v json.RawMessage, owners map[string]string) json.RawMessage {
	if len(o) == 0 || !HasRows(v) {
		return v
	}
	var list []json.RawMessage
	if json.Unmarshal(v, &list) == nil {
		out := []byte{'['}
		for _, item := range list {
			out = append(append(out, o.rows(item, owners)...), ',')
		}
		return append(out[:len(out)-1], ']')
	}
	names, values := Members(v)
	if len(names) == 0 {
		return v
	}
	if !slices.Contains(names, schema.RevisionField) {
		for i := range values {
			values[i] = o.rows(values[i], owners)
		}
		return o.join("", names, values)
	}
	fields := strings.Join(names, ",")
	if _, known := owners[fields]; !known {
		owners[fields] = o.owner(names)
	}
	return o.join(owners[fields], names, values)
}
