package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// ReadableSchema is SchemaAt for callers that may not read the whole schema; revision 0 is the
// present one. Such a caller gets a document with only one table, or with all that it may read if
// table is empty. Never apply the result: that would drop the rest.
func (c *Client) ReadableSchema(ctx context.Context, group, table string, revision uint64) (*Schema, error) {
	ctx = c.withCaller(ctx)
	s, refusal := c.SchemaAt(ctx, group, revision)
	if !HasCode(refusal, "forbidden") {
		return s, refusal
	}
	query := ReadOptions{AtRevision: revision}.values()
	setText(query, "name", table)
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables"), query: query})
	switch {
	case HasCode(err, "not_found"): // older servers lack the route
		return nil, refusal
	case err != nil:
		return nil, err
	}
	return a.schema(), nil
}

// TablesAsWritten returns a document with the tables that the caller may read. Their columns are
// ordered as in SchemaAsWritten.
func (c *Client) TablesAsWritten(ctx context.Context, group string, o ReadOptions) (json.RawMessage, error) {
	return c.doBody(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables"), query: o.values(), header: http.Header{"Prefer": {"order=written"}}})
}
