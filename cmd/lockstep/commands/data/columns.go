package data

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/schema"
	"lockstep/router/client"
)

// columnOrder returns the columns as the schema lists them, if a result is a row or a list of rows.
// It returns nil if the tables can't be read, because the result matters more than its order.
func columnOrder(ctx context.Context, cl *client.Client, group string, o client.ReadOptions, result json.RawMessage) []string {
	fields, _ := cli.Members(bytes.TrimPrefix(result, []byte("[")))
	if !slices.Contains(fields, schema.RevisionField) {
		return nil
	}
	var doc struct{ Tables json.RawMessage }
	if raw, err := cl.TablesAsWritten(ctx, group, o); err != nil || json.Unmarshal(raw, &doc) != nil {
		return nil
	}
	slices.Sort(fields)
	_, tables := cli.Members(doc.Tables)
	for _, raw := range tables {
		columns := append(cli.Keys(raw, "columns"), schema.RevisionField)
		if slices.Equal(slices.Sorted(slices.Values(columns)), fields) {
			return columns
		}
	}
	return nil
}
