package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
)

// Partition describes a copy to create.
type Partition struct {
	Node     string `json:"node"`
	Replaces string `json:"replaces,omitempty"` // the node whose copy of the group it replaces
	From     string `json:"from,omitempty"`     // the group whose copy on this node it replaces
	Kind     string `json:"kind,omitempty"`     // standby for a copy without a vote
	// OverrulePolicy admits a node that the policy for copy excludes. The audit log records it.
	OverrulePolicy bool `json:"overrule_policy,omitempty"`
}

// Partitions returns the server's list of a group's copies.
func (c *Client) Partitions(ctx context.Context, group string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, groupPath(group, "partitions"), nil, nil)
}

// Partition returns one copy of a group.
func (c *Client) Partition(ctx context.Context, group, node string) (*PartitionStatus, error) {
	doc, err := c.administer(ctx, http.MethodGet, groupPath(group, "partitions", node), nil, nil)
	if err != nil {
		return nil, err
	}
	p := &PartitionStatus{}
	if err := json.Unmarshal(doc, p); err != nil {
		return nil, fmt.Errorf("client: the answer is no copy of a group: %w", err)
	}
	return p, nil
}

// AddPartition creates a copy of a group on a node. With wait it returns when the copy is complete,
// otherwise at once.
func (c *Client) AddPartition(ctx context.Context, group string, p Partition, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, groupPath(group, "partitions"), waiting(wait), p)
}

// SetPartitionKind gives a copy its vote (kind data) or takes it (kind standby).
func (c *Client) SetPartitionKind(ctx context.Context, group, node, kind string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPatch, groupPath(group, "partitions", node), waiting(wait), map[string]string{"kind": kind})
}

// RemovePartition removes a node's copy from its group and deletes its data.
func (c *Client) RemovePartition(ctx context.Context, group, node string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodDelete, groupPath(group, "partitions", node), waiting(wait), nil)
}

// DeleteGroup deletes a group with all its copies and data. If the cluster has a backup that can't get the
// group's last writes, it fails with the code drops_data.
func (c *Client) DeleteGroup(ctx context.Context, group string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodDelete, groupPath(group), waiting(wait), nil)
}

// DeleteGroupWithoutBackup is like DeleteGroup, but goes on if the backup can't get the last writes. The answer then has lost.
func (c *Client) DeleteGroupWithoutBackup(ctx context.Context, group string, wait bool) (json.RawMessage, error) {
	query := url.Values{"drops": {"allow"}}
	maps.Copy(query, waiting(wait))
	return c.withConsent(ctx, &call{method: http.MethodDelete, path: groupPath(group), query: query, write: true, long: true})
}

// DeleteGroupLosingUpTo is like DeleteGroupWithoutBackup, but still fails if a write after a revision would be lost.
// The refusal of DeleteGroup has the group's revision in dropping.
func (c *Client) DeleteGroupLosingUpTo(ctx context.Context, group string, revision uint64, wait bool) (json.RawMessage, error) {
	query := url.Values{"drops": {"allow"}, "drops_up_to": {fmt.Sprint(revision)}}
	maps.Copy(query, waiting(wait))
	return c.administer(ctx, http.MethodDelete, groupPath(group), query, nil)
}

func waiting(wait bool) url.Values {
	if wait {
		return nil
	}
	return url.Values{"wait": {"false"}}
}

// administer reads a document, or makes an idempotent change of the cluster.
func (c *Client) administer(ctx context.Context, method, path string, query url.Values, body any) (json.RawMessage, error) {
	r := &call{method: method, path: path, query: query}
	if method != http.MethodGet {
		r.write, r.long = true, true
	}
	if body != nil {
		var err error
		if r.body, err = Marshal(body); err != nil {
			return nil, fmt.Errorf("client: writing the request: %w", err)
		}
		r.contentType = typeJSON
	}
	return c.doBody(ctx, r)
}

// NodeChange is a change of a node; nil fields stay.
type NodeChange struct {
	Dedicated *string            `json:"dedicated,omitempty"` // the only group that may have copies here; "": any
	Labels    map[string]*string `json:"labels,omitempty"`    // nil removes a label
}

func nodePath(node string, rest ...string) string {
	return joinPath("/v1/nodes", node, rest)
}

// Nodes returns the server's list of nodes.
func (c *Client) Nodes(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/nodes", nil, nil)
}

// Node returns the document of one node.
func (c *Client) Node(ctx context.Context, node string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, nodePath(node), nil, nil)
}

// DrainNode takes a node out of service. With partitions its copies move to other nodes.
func (c *Client) DrainNode(ctx context.Context, node string, partitions, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, nodePath(node, "drain"), waiting(wait), map[string]bool{"partitions": partitions})
}

// UndrainNode puts a node back into service.
func (c *Client) UndrainNode(ctx context.Context, node string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, nodePath(node, "undrain"), nil, nil)
}

// RemoveNode removes a node permanently. Its copies of groups that heal move first.
// With force none moves, and the node may still be in use.
func (c *Client) RemoveNode(ctx context.Context, node string, force, wait bool) (json.RawMessage, error) {
	q := url.Values{}
	setFlag(q, "force", force)
	if !wait {
		q.Set("wait", "false")
	}
	return c.administer(ctx, http.MethodDelete, nodePath(node), q, nil)
}

// ReplaceNode moves all copies of a node to another one and removes the node.
func (c *Client) ReplaceNode(ctx context.Context, node, with string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, nodePath(node, "replace"), waiting(wait), map[string]string{"with": with})
}

// SetNode changes a node's labels and dedication.
func (c *Client) SetNode(ctx context.Context, node string, change NodeChange) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPatch, nodePath(node), nil, change)
}

// NodeDetail is a node, as Nodes and Node return it.
type NodeDetail struct {
	Name       string            `json:"name"`
	ID         string            `json:"id"`
	Status     string            `json:"status"` // available, unavailable, draining, drained or removed
	HTTP       string            `json:"http"`
	Raft       string            `json:"raft"`
	Version    string            `json:"version"`
	OS         string            `json:"os"`
	Arch       string            `json:"arch"`
	Labels     map[string]string `json:"labels"`
	Dedicated  string            `json:"dedicated"`
	Evacuating bool              `json:"evacuating"`
	Removing   bool              `json:"removing"`
	Successor  string            `json:"successor"`
	Catalog    string            `json:"catalog"` // leader, voter or follower
	Primaries  []string          `json:"primaries"`
	Partitions []string          `json:"partitions"`
	Blocked    []string          `json:"blocked"` // why draining makes no progress
}

// Progress is the progress of a copy that is joining its group.
type Progress struct {
	Revision uint64 `json:"revision"` // the copy's revision
	Of       uint64 `json:"of"`       // the primary's revision
	// ReceivedBytes is how much of the group's state has arrived. Revision moves once all has.
	ReceivedBytes int64 `json:"received_bytes,omitempty"`
}
