package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// LabelOptions are the options of ChangeGroupLabels.
type LabelOptions struct {
	DryRun bool // check, and change nothing
	// AllowLifts accepts that a require for the group's copies ends. Otherwise that fails with the code lifts_require.
	AllowLifts bool
}

// GroupLabels is the result of ChangeGroupLabels.
type GroupLabels struct {
	Group   string            `json:"group"`
	Labels  map[string]string `json:"labels"`
	Changed bool              `json:"changed"`
	DryRun  bool              `json:"dry_run"`
	Lifts   []string          `json:"lifts"` // the requires that end
	// Misplaced describes the copies that the new labels forbid.
	Misplaced []string `json:"misplaced"`

	Raw json.RawMessage `json:"-"`
}

// ChangeGroupLabels sets labels of a group, and removes those whose value is nil. It needs an admin of the whole cluster.
func (c *Client) ChangeGroupLabels(ctx context.Context, group string, labels map[string]*string, o LabelOptions) (*GroupLabels, error) {
	body, err := Marshal(map[string]any{"labels": labels})
	if err != nil {
		return nil, err
	}
	r := &call{method: http.MethodPut, path: groupPath(group, "labels"), query: url.Values{}, body: body, contentType: typeJSON, write: !o.DryRun}
	setFlag(r.query, "dry_run", o.DryRun)
	setConsent(r.query, "lifts", o.AllowLifts, false)
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	result := &GroupLabels{Raw: a.body}
	return result, a.decode(result)
}
