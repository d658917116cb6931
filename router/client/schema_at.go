package client

import "context"

// SchemaWithRetired returns the schema with the old names that have stopped working, under derived.retired.
func (c *Client) SchemaWithRetired(ctx context.Context, group string) (*Schema, error) {
	return c.schema(ctx, group, nil, "retired")
}

// SchemaAt returns the schema document that a group had at a revision.
func (c *Client) SchemaAt(ctx context.Context, group string, revision uint64) (*Schema, error) {
	query := ReadOptions{AtRevision: revision}.values()
	query.Set("types", "false")
	return c.schema(ctx, group, query)
}
