package client

import "context"

// SchemaAt returns the schema document that a group had at a revision.
func (c *Client) SchemaAt(ctx context.Context, group string, revision uint64) (*Schema, error) {
	query := ReadOptions{AtRevision: revision}.values()
	query.Set("types", "false")
	return c.schema(ctx, group, query)
}
