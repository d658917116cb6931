package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// ReadOptions select the consistency of a read. The zero value is linearizable.
type ReadOptions struct {
	Consistency string        // linearizable, session, bounded or local; empty is linearizable
	MinRevision uint64        // session: the copy must have at least this revision; 0 if none was seen yet
	MaxLag      time.Duration // bounded: in whole milliseconds
	AtRevision  uint64        // if not 0: read the state at this revision
}

func (o ReadOptions) values() url.Values {
	v := url.Values{}
	setText(v, "consistency", o.Consistency)
	if o.MinRevision > 0 || o.Consistency == "session" { // 0: no revision was seen yet
		v.Set("min_revision", strconv.FormatUint(o.MinRevision, 10))
	}
	if o.AtRevision > 0 {
		v.Set("at_revision", strconv.FormatUint(o.AtRevision, 10))
	}
	if o.MaxLag > 0 {
		v.Set("max_lag_ms", strconv.FormatInt(o.MaxLag.Milliseconds(), 10))
	}
	return v
}

// Query executes read-only steps at one revision.
func (c *Client) Query(ctx context.Context, group string, doc []byte, o ReadOptions) (*Result, error) {
	return c.QueryWith(ctx, group, doc, QueryOptions{ReadOptions: o})
}

// QueryOptions are the options of a query.
type QueryOptions struct {
	ReadOptions
	Limit   int    // if positive, a page with at most this many rows of the query's scan
	After   string // Result.Next of the previous page of the same document
	Explain bool   // include an Explanation
	// CommitRevisions makes _revision show when a row was committed. That differs for transactions
	// across groups, and then doesn't pass an expect step.
	CommitRevisions bool
}

// QueryWith is Query with more options. Each page is read at its own revision, unless AtRevision
// is set to that of the first page.
func (c *Client) QueryWith(ctx context.Context, group string, doc []byte, o QueryOptions) (*Result, error) {
	q := o.values()
	if o.Limit > 0 {
		q.Set("limit", strconv.Itoa(o.Limit))
	}
	setText(q, "after", o.After)
	setFlag(q, "explain", o.Explain)
	setFlag(q, "commit_revisions", o.CommitRevisions)
	a, err := c.do(ctx, &call{
		method: http.MethodPost, path: groupPath(group, "query"),
		query: q, body: doc, contentType: typeJSON, readGroup: group,
	})
	if err != nil {
		return nil, err
	}
	r := &Result{Raw: a.body}
	return r, a.decode(r)
}

// Row returns a row as a JSON object, and the revision at which it was read. Key columns are
// written as text: strings unchanged, numbers in decimal, bytes in base64url.
func (c *Client) Row(ctx context.Context, group, table string, key []string, o ReadOptions) ([]byte, uint64, error) {
	q := o.values()
	q["key"] = key
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables", table, "rows"), query: q, readGroup: group, table: table})
	if err != nil {
		return nil, 0, err
	}
	return a.body, a.revision, nil
}

// PageOptions select rows of a table.
type PageOptions struct {
	ReadOptions
	Index  string   // order of the rows; empty: by key
	Prefix []string // values of the leading columns
	Limit  int      // number of rows; 0: the server's default
	After  string   // Page.Next of the previous page
}

// Rows returns a page of a table's rows.
func (c *Client) Rows(ctx context.Context, group, table string, o PageOptions) (*Page, error) {
	q := o.values()
	if len(o.Prefix) > 0 {
		q["prefix"] = o.Prefix
	}
	setText(q, "index", o.Index)
	if o.Limit > 0 {
		q.Set("limit", strconv.Itoa(o.Limit))
	}
	setText(q, "after", o.After)
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "tables", table, "rows"), query: q})
	if err != nil {
		return nil, err
	}
	p := &Page{Raw: a.body}
	return p, a.decode(p)
}
