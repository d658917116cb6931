package access

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A transaction pays for each hidden row that it passes, and its own steps can measure what it has paid. If a scan could
// begin or end anywhere among another tenant's rows, a user could find their keys by bisection.

// blur returns a span with the same visible rows, whose ends tell nothing about the keys within a hidden tenant.
// It returns nil if the span's prefix hides all its rows.
//
// The tenant is the shortest start of the span's order that has all columns of the conditions.
func (g *guarded) blur(t *schema.Table, span *program.Span) (*program.Span, error) {
	tenant, inOrder := decidingColumns(t, span.Index, g.pass.gates[t.Name].columns)
	if !inOrder {
		return span, nil
	}
	missing := len(tenant) - len(span.Prefix)
	if missing <= 0 {
		visible, err := g.sees(t, rowWith(t, tenant, span.Prefix))
		if !visible {
			return nil, err
		}
		return span, nil
	}
	blurred := *span
	for _, end := range []*[]value.Value{&blurred.From, &blurred.To} {
		if len(*end) <= missing {
			continue
		}
		visible, err := g.sees(t, rowWith(t, tenant, slices.Concat(span.Prefix, *end)))
		if err != nil {
			return nil, err
		}
		if !visible {
			*end = (*end)[:missing]
		}
	}
	return &blurred, nil
}

// decidingColumns returns the shortest start of an order that has all needed columns. x is nil for the order of the key.
func decidingColumns(t *schema.Table, x *schema.Index, needed []int) (columns []int, found bool) {
	order := t.Key
	if x != nil {
		order = slices.Concat(x.Columns, t.Key)
	}
	length := 0
	for _, column := range needed {
		at := slices.Index(order, column)
		if at < 0 {
			return nil, false
		}
		length = max(length, at+1)
	}
	return order[:length], true
}

// rowWith returns a row in which some columns have the first values, as a stored row would. The others are null.
func rowWith(t *schema.Table, columns []int, values []value.Value) value.Value {
	fields := make([]value.Value, len(t.RowType.Fields))
	for i, column := range columns {
		fields[column] = t.Columns[column].FromKey(values[i]) // a caller may give a decimal another scale
	}
	return value.OfObject(t.RowType.Shape, fields)
}
