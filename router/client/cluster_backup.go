package client

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// ClusterBackup describes the backups that the nodes make of the whole cluster.
type ClusterBackup struct {
	Node string `json:"node"` // that makes them now
	When string `json:"when"` // continuous, or a schedule
	// Point is the time up to which all groups can be restored. It is zero before the first backup.
	Point      time.Time `json:"point,omitzero"`
	AgeSeconds int64     `json:"age_seconds,omitempty"`
	// Checked is when a node last read all files of the newest point, and found them right.
	Checked time.Time `json:"checked,omitzero"`
	// Full is the time of the oldest full backup that the newest point needs.
	Full time.Time `json:"full,omitzero"`
	// Folder has the newest point. Note says why the backup has recently begun anew. Only operators get these two.
	Folder string `json:"folder,omitempty"`
	Note   string `json:"note,omitempty"`
}

// OrderFullBackup makes the nodes save each group anew whose full backup is older than since. Zero
// means now. It doesn't wait, and returns the same document as FullBackup.
func (c *Client) OrderFullBackup(ctx context.Context, since time.Time) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, "/v1/cluster/backup", sinceQuery(since), nil)
}

// FullBackup returns the server's document on the progress of an order, whose answer has since.
func (c *Client) FullBackup(ctx context.Context, since time.Time) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/cluster/backup", sinceQuery(since), nil)
}

// PurgeBackup removes a group's past from the cluster's backups for good, and all backups of deleted groups with its name.
// If it fails with the code outcome_unknown, the purge goes on: call it again to wait for the end.
func (c *Client) PurgeBackup(ctx context.Context, group string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodDelete, joinPath("/v1/cluster/backup", group, nil), url.Values{"drops": {"allow"}}, nil)
}

func sinceQuery(since time.Time) url.Values {
	if since.IsZero() {
		return nil
	}
	return url.Values{"since": {since.UTC().Format(time.RFC3339Nano)}}
}

// LogEnds returns the server's document on how far the logs of all groups reach.
func (c *Client) LogEnds(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/cluster/logs", nil, nil)
}

// ReadLog is like Export for the entries of a group's log after one index and up to another. If to
// is 0, the recording has the group's present state instead. LogEnds names the shard.
func (c *Client) ReadLog(ctx context.Context, group string, shard, after, to uint64) (io.ReadCloser, error) {
	query := url.Values{}
	for name, n := range map[string]uint64{"after": after, "to": to, "shard": shard} {
		query.Set(name, strconv.FormatUint(n, 10))
	}
	return c.begin(ctx, &call{method: http.MethodGet, path: joinPath("/v1/cluster/logs", group, nil), query: query})
}

// ClusterRestore returns the server's document on the restore of the cluster.
func (c *Client) ClusterRestore(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/cluster/restore", nil, nil)
}

// ContinueRestore takes a step of the cluster's restore, which is sent as JSON.
func (c *Client) ContinueRestore(ctx context.Context, step any) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, "/v1/cluster/restore", nil, step)
}

// ResumeCluster lets a restored cluster run its tasks, push, timers, mirrors and backups.
func (c *Client) ResumeCluster(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, "/v1/cluster/resume", nil, nil)
}
