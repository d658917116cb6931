package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"
)

// Drop is a dropped table or column that can be restored.
type Drop struct {
	Name      string    `json:"name"`     // TABLE or TABLE.COLUMN
	Revision  uint64    `json:"revision"` // that dropped it
	Time      time.Time `json:"time"`
	KeptUntil time.Time `json:"kept_until"` // at least
	// BecomesOptional means that the column was required and had no default, so that rows
	// inserted after the drop may have no value for it.
	BecomesOptional bool `json:"becomes_optional,omitempty"`
}

// Drops lists the dropped tables and columns that a group still keeps, oldest first.
func (c *Client) Drops(ctx context.Context, group string) ([]Drop, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "schema")})
	if err != nil {
		return nil, err
	}
	var doc struct{ Derived struct{ Dropped []Drop } }
	err = a.decode(&doc)
	return doc.Derived.Dropped, err
}

// RestoreDropOptions are the options of RestoreDrop.
type RestoreDropOptions struct {
	As       string // new name of the table or column; empty: its own
	Revision uint64 // of the drop, if the name was dropped more than once
	// AllowBreaks, RefuseBreaks and IfMatch are as in SchemaOptions.
	AllowBreaks  bool
	RefuseBreaks bool
	IfMatch      string
}

// RestoreDrop brings back a dropped TABLE or TABLE.COLUMN, and returns the server's answer.
func (c *Client) RestoreDrop(ctx context.Context, group, name string, o RestoreDropOptions) (json.RawMessage, error) {
	query := url.Values{"name": {name}}
	setText(query, "as", o.As)
	setConsent(query, "breaks", o.AllowBreaks, o.RefuseBreaks)
	r := &call{path: groupPath(group, "schema", "restore"), query: query, header: http.Header{}}
	if o.IfMatch != "" {
		r.header.Set("If-Match", o.IfMatch)
	}
	return c.changeDrop(ctx, r, o.Revision)
}

// PurgeDrop gives up a dropped TABLE or TABLE.COLUMN for good, and returns the server's answer.
// revision is that of the drop. It may be 0 if the name was dropped only once.
func (c *Client) PurgeDrop(ctx context.Context, group, name string, revision uint64) (json.RawMessage, error) {
	return c.changeDrop(ctx, &call{path: groupPath(group, "schema", "purge"), query: url.Values{"name": {name}}}, revision)
}

func (c *Client) changeDrop(ctx context.Context, r *call, revision uint64) (json.RawMessage, error) {
	setNumber(r.query, "revision", revision)
	r.method, r.write, r.long = http.MethodPost, true, true
	return c.withConsent(ctx, r)
}
