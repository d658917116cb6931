package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Schema returns a group's schema document.
func (c *Client) Schema(ctx context.Context, group string) (*Schema, error) {
	return c.schema(ctx, group, url.Values{"types": {"false"}})
}

// TypedSchema returns a group's schema document with an additional member "derived", which has the
// types of its procedures and the language version. PutSchema accepts the result and ignores that
// member.
func (c *Client) TypedSchema(ctx context.Context, group string) (*Schema, error) {
	return c.schema(ctx, group, nil)
}

// SchemaAsWritten is Schema or TypedSchema with the keys in the order of the schema's files. They are
// sorted if the group has not stored that order.
func (c *Client) SchemaAsWritten(ctx context.Context, group string, types bool) (*Schema, error) {
	return c.schema(ctx, group, url.Values{"types": {strconv.FormatBool(types)}}, "order=written")
}

func (c *Client) schema(ctx context.Context, group string, query url.Values, prefer ...string) (*Schema, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "schema"), query: query, header: http.Header{"Prefer": prefer}})
	if err != nil {
		return nil, err
	}
	return a.schema(), nil
}

func (a *answer) schema() *Schema {
	return &Schema{Document: a.body, ContentType: a.header.Get("Content-Type"), ETag: a.header.Get("ETag")}
}

// SchemaOptions are the options of PutSchema.
type SchemaOptions struct {
	DryRun  bool   // check, and change nothing
	IfMatch string // ETag that the current schema must have; empty: any
	// Language switches the group to a version of the language, which all nodes must know; 0: no
	// change.
	Language uint32
	// AllowDrops accepts a change that drops, deletes or converts data. Without it, the change fails with the code drops_data.
	AllowDrops bool
	// AllowBreaks accepts a change that breaks callers, roles, delayed calls or consumers. Without it, the change
	// fails with the code breaks_dependants.
	AllowBreaks bool
	// RefuseDrops refuses a loss of data in a dry run too. It overrules AllowDrops.
	RefuseDrops bool
	// RefuseBreaks refuses any plan that has dependants, in a dry run too. It overrules AllowBreaks.
	RefuseBreaks bool
	// IfAbsent requires that the group has no schema yet.
	IfAbsent bool
	// File names the document in errors and aborts, such as schema.yaml.
	File string
	// UpdateTimeZones replaces the stored rules of time zones where the node has newer ones.
	UpdateTimeZones bool
}

// PutSchema replaces a group's schema by a YAML or JSON document, and returns the server's answer.
// If it is already the current schema, nothing changes.
func (c *Client) PutSchema(ctx context.Context, group string, doc []byte, o SchemaOptions) (json.RawMessage, error) {
	r := &call{
		method: http.MethodPut, path: groupPath(group, "schema"),
		query: url.Values{}, header: http.Header{},
		body: doc, contentType: documentType(doc), write: !o.DryRun, long: true,
	}
	setFlag(r.query, "dry_run", o.DryRun)
	if o.File != "" {
		r.header.Set("Content-Disposition", mime.FormatMediaType("inline", map[string]string{"filename": o.File}))
	}
	setFlag(r.query, "update_time_zones", o.UpdateTimeZones)
	setNumber(r.query, "language", o.Language)
	setConsent(r.query, "drops", o.AllowDrops, o.RefuseDrops)
	setConsent(r.query, "breaks", o.AllowBreaks, o.RefuseBreaks)
	if o.IfAbsent {
		r.header.Set("If-None-Match", "*")
	}
	if o.IfMatch != "" {
		r.header.Set("If-Match", o.IfMatch)
	}
	return c.withConsent(ctx, r)
}

// documentType distinguishes JSON from YAML by the first character. The document must be a mapping.
func documentType(doc []byte) string {
	if bytes.HasPrefix(bytes.TrimLeft(doc, " \t\r\n"), []byte("{")) {
		return typeJSON
	}
	return typeYAML
}

// Status returns the state of the cluster, as one node sees it.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: "/v1/status"})
	if err != nil {
		return nil, err
	}
	s := &Status{Raw: a.body}
	return s, a.decode(s)
}

// Groups returns the server's list of groups.
func (c *Client) Groups(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/groups", nil, nil)
}

// Group returns the document of one group.
func (c *Client) Group(ctx context.Context, name string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, groupPath(name), nil, nil)
}

// CreateGroup creates a group and returns when its copies are in place. If the same group exists
// already, it returns that.
func (c *Client) CreateGroup(ctx context.Context, g Group) (json.RawMessage, error) {
	body, err := Marshal(g)
	if err != nil {
		return nil, fmt.Errorf("client: writing the group: %w", err)
	}
	return c.doBody(ctx, &call{
		method: http.MethodPost, path: "/v1/groups",
		body: body, contentType: typeJSON, write: true, long: true,
	})
}

// Verify compares a group's copies at one revision. It waits up to timeout for all of them to reach
// it (0: until the call's deadline). If copies differ or can't be reached, that is part of the
// result, not an error.
func (c *Client) Verify(ctx context.Context, group string, timeout time.Duration) (*Verification, error) {
	q := url.Values{}
	if timeout > 0 {
		q.Set("timeout", seconds(timeout))
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout+verifyGrace)
		defer cancel()
	}
	a, err := c.do(ctx, &call{method: http.MethodPost, path: groupPath(group, "verify"), query: q, long: true})
	if err != nil {
		return nil, err
	}
	v := &Verification{Raw: a.body}
	return v, a.decode(v)
}

// Trust declares the copy on a node correct if a group's copies differ and no majority agrees. The
// other copies are then rebuilt from it. It returns the group's document.
func (c *Client) Trust(ctx context.Context, group, node string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, groupPath(group, "trust"), nil, map[string]string{"node": node})
}

// Skip makes a group's copies skip the transaction at which they have stopped because their program
// can't execute it. revision is the one that the transaction would have had. The reason is stored
// with its outcome. It returns the group's document.
func (c *Client) Skip(ctx context.Context, group string, revision uint64, reason string) (json.RawMessage, error) {
	body, err := Marshal(map[string]any{"revision": revision, "reason": reason})
	if err != nil {
		return nil, fmt.Errorf("client: writing what is to be skipped: %w", err)
	}
	return c.doBody(ctx, &call{
		method: http.MethodPost, path: groupPath(group, "skip"),
		body: body, contentType: typeJSON, write: true,
	})
}

// Ready asks a single server once whether it is ready. If not, the *Problem has the reasons.
func (c *Client) Ready(ctx context.Context, server string) error {
	base, err := c.base(server)
	if err != nil {
		return err
	}
	t := c.newTries(ctx)
	_, err = c.attempt(ctx, base, &call{method: http.MethodGet, path: "/readyz"}, &t, 0)
	return err
}

// HasCode reports whether err is a problem with this code.
func HasCode(err error, code string) bool {
	var p *Problem
	return errors.As(err, &p) && p.Code == code
}
