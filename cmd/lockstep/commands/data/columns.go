package data

import (
	"context"
	"encoding/json"
	"slices"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// orderRows gives the rows in a result the schema's order. It asks for that only if there are any.
func orderRows(ctx context.Context, cl *client.Client, group string, o client.ReadOptions, result json.RawMessage) json.RawMessage {
	if !cli.HasRows(result) {
		return result
	}
	return cli.ColumnOrder(ctx, cl, group, o).Rows(result)
}

func orderOutcome(ctx context.Context, cl *client.Client, group string, o *client.Outcome) {
	o.Result = orderRows(ctx, cl, group, client.ReadOptions{}, o.Result)
	for i, p := range o.Parts {
		o.Parts[i].Result = orderRows(ctx, cl, p.Group, client.ReadOptions{}, p.Result)
	}
}

// orderDryRun gives all rows and params of a dry run the schema's order.
func orderDryRun(ctx context.Context, cl *client.Client, group string, d *client.DryRun) {
	columns := cli.ColumnOrder(ctx, cl, group, client.ReadOptions{})
	d.Result = columns.Rows(d.Result)
	for i, r := range d.Rows {
		d.Rows[i].Old, d.Rows[i].New = columns.Object(r.Table, r.Old), columns.Object(r.Table, r.New)
	}
	for _, s := range d.Trace {
		for name, v := range s.Values {
			s.Values[name] = columns.Rows(v)
		}
	}
	if len(d.Calls) > 0 {
		params := cli.ParamOrder(ctx, cl, group)
		for i, c := range d.Calls {
			d.Calls[i].Params = params.Object(c.Procedure, c.Params)
		}
	}
}

// feedOrder keeps the order of columns while a feed is followed.
type feedOrder struct {
	client  *client.Client
	group   string
	columns cli.Order
	asked   map[string]bool // the tables that columns was read for; a dropped one is never in it
}

// arrange gives an event's rows the schema's order.
func (f *feedOrder) arrange(ctx context.Context, e *client.Event) {
	if len(e.Schema) > 0 || f.asked == nil {
		f.columns, f.asked = nil, map[string]bool{}
	}
	if slices.ContainsFunc(e.Changes, func(c client.RowChange) bool { return f.columns[c.Table] == nil && !f.asked[c.Table] }) {
		f.columns = cli.ColumnOrder(ctx, f.client, f.group, client.ReadOptions{Consistency: "local"})
	}
	for i, c := range e.Changes {
		f.asked[c.Table] = true
		e.Changes[i].Old, e.Changes[i].New = f.columns.Object(c.Table, c.Old), f.columns.Object(c.Table, c.New)
	}
}
