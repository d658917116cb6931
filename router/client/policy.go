package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Policy is a placement policy in a list.
type Policy struct {
	Policy  string   `json:"policy"`
	Task    string   `json:"task"`
	Groups  string   `json:"groups"`
	Require []string `json:"require"`
	Prefer  []struct {
		Expr   string  `json:"expr"`
		Weight float64 `json:"weight"`
	} `json:"prefer"`
	Spread       string   `json:"spread,omitempty"`
	Hold         string   `json:"hold"`
	Margin       float64  `json:"margin"`
	Priority     int      `json:"priority"`
	Count        int      `json:"count"`
	Schedule     string   `json:"schedule"`
	Enabled      bool     `json:"enabled"`
	FutureLabels []string `json:"future_labels,omitempty"`
	Version      uint64   `json:"version"`
	Warnings     []string `json:"warnings"` // things that are allowed but probably not intended
	Problem      string   `json:"problem"`  // why the policy isn't used; empty: it is
}

// PolicyDocument is a stored policy. It can be passed to PutPolicy.
type PolicyDocument struct {
	Document json.RawMessage
	ETag     string // for PolicyOptions.IfMatch
}

// PolicyApplied is the result of PutPolicy.
type PolicyApplied struct {
	Policy   string          `json:"policy"`
	Version  uint64          `json:"version"`
	Created  bool            `json:"created"`
	Changed  bool            `json:"changed"`
	DryRun   bool            `json:"dry_run"`
	Warnings []string        `json:"warnings"`
	Lifts    []string        `json:"lifts"` // the requires that end for existing groups
	Document json.RawMessage `json:"document"`

	Raw json.RawMessage `json:"-"`
}

// PolicyOptions are the options of changing a policy.
type PolicyOptions struct {
	DryRun  bool   // check, and change nothing
	IfMatch string // ETag that the policy must have, "*" for any; empty: the policy need not exist
	// IfAbsent only creates the policy.
	IfAbsent bool
	// AllowLifts accepts that a require for a group's copies ends. Otherwise that fails with the code lifts_require.
	AllowLifts bool
}

func policyPath(name string) string { return "/v1/policies/" + url.PathEscape(name) }

func (o *PolicyOptions) header() http.Header {
	return (&TaskOptions{IfMatch: o.IfMatch, IfAbsent: o.IfAbsent}).header()
}

// Policies returns the users' policies in the order in which they decide.
func (c *Client) Policies(ctx context.Context) ([]Policy, json.RawMessage, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: "/v1/policies"})
	if err != nil {
		return nil, nil, err
	}
	var list struct {
		Policies []Policy `json:"policies"`
	}
	return list.Policies, a.body, a.decode(&list)
}

// Policy returns the document of one policy.
func (c *Client) Policy(ctx context.Context, name string) (*PolicyDocument, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: policyPath(name)})
	if err != nil {
		return nil, err
	}
	return &PolicyDocument{Document: a.body, ETag: a.header.Get("ETag")}, nil
}

// PutPolicy stores a policy from a YAML or JSON document, which must have the same name. If it is
// stored already, nothing changes.
func (c *Client) PutPolicy(ctx context.Context, name string, doc []byte, o PolicyOptions) (*PolicyApplied, error) {
	r := &call{method: http.MethodPut, path: policyPath(name), query: url.Values{}, header: o.header(), body: doc, contentType: documentType(doc), write: !o.DryRun}
	setFlag(r.query, "dry_run", o.DryRun)
	setConsent(r.query, "lifts", o.AllowLifts, false)
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	p := &PolicyApplied{Raw: a.body}
	return p, a.decode(p)
}

// DeletePolicy deletes a policy.
func (c *Client) DeletePolicy(ctx context.Context, name string, o PolicyOptions) error {
	r := &call{method: http.MethodDelete, path: policyPath(name), query: url.Values{}, header: o.header(), write: true}
	setConsent(r.query, "lifts", o.AllowLifts, false)
	_, err := c.do(ctx, r)
	return err
}

// Explain returns who would hold a task and why. The question is YAML or JSON with group and task,
// and optionally hypothetical nodes and a policy. It returns the server's document.
func (c *Client) Explain(ctx context.Context, question []byte) (json.RawMessage, error) {
	return c.doBody(ctx, &call{method: http.MethodPost, path: "/v1/placements/explain", body: question, contentType: documentType(question)})
}

// History is the recorded history of a group.
type History struct {
	Lines   []byte   // one JSON object per line
	Missing []string // nodes that didn't answer, whose records are missing
}

// History returns the recorded states and assignments of a group from a time on (zero: everything).
func (c *Client) History(ctx context.Context, group string, since time.Time) (*History, error) {
	r := &call{method: http.MethodGet, path: groupPath(group, "history"), query: url.Values{}}
	if !since.IsZero() {
		r.query.Set("since", since.UTC().Format(time.RFC3339Nano))
	}
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	h := &History{Lines: a.body}
	if nodes := a.header.Get("Lockstep-Missing"); nodes != "" {
		h.Missing = strings.Split(nodes, ",")
	}
	return h, nil
}
