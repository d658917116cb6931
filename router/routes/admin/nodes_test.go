package admin

import (
	"context"
	"testing"
	"time"

	"lockstep/router/api"
)

func TestAListHasWhatAnotherNodeChanged(t *testing.T) {
	checkExchanges(t, []exchange{{"GET /v1/tokens", "", 200, `"required":true`}})
}

// The routes for nodes and join tokens.
func TestNodesOverHTTP(t *testing.T) {
	checkExchanges(t, []exchange{
		{"GET /v1/nodes", "", 200, `"nodes":[{"name":"n1"`},
		{"GET /v1/nodes/n1", "", 200, `{"name":"n1"`},
		{"GET /v1/nodes/n2", "", 404, `"code":"not_found"`},
		{"POST /v1/nodes/n1/drain", "", 200, `"status":"draining"`},
		{"POST /v1/nodes/n1/drain?wait=false", `{"partitions": true}`, 202, `"evacuating":true`},
		{"POST /v1/nodes/n1/drain", `{"partition": true}`, 400, `unknown field`},
		{"POST /v1/nodes/n2/drain", "", 404, `"code":"not_found"`},
		{"POST /v1/nodes/n1/undrain", "", 200, `"status":"available"`},
		{"POST /v1/nodes/n1/replace", `{"with": "n6"}`, 200, `"successor":"n6"`},
		{"POST /v1/nodes/n1/replace", "", 422, `/with: name the node`},
		{"POST /v1/nodes/n1/explode", "", 404, `nothing at this path`},
		{"DELETE /v1/nodes/n1", "", 409, `"code":"node_in_use"`},
		{"DELETE /v1/nodes/n1?force=true", "", 200, `"status":"removed"`},
		{"PATCH /v1/nodes/n1", `{"dedicated": "orders", "labels": {"zone": "eu-1", "old": null}}`, 200, `"dedicated":"orders"`},
		{"PUT /v1/nodes/n1", "", 405, `GET, HEAD, DELETE, PATCH`},
		{"PUT /v1/tokens", `{"required": false}`, 200, `"tokens":[]`},
		{"PUT /v1/tokens", "", 422, `/required`},
		{"POST /v1/tokens", `{"ttl": "24h"}`, 201, `"token":"secret for 24h0m0s"`},
		{"POST /v1/tokens", `{"ttl": "soon"}`, 422, `/ttl`},
		{"DELETE /v1/tokens/t1", "", 200, `"status":"removed"`},
		{"DELETE /v1/tokens/t2", "", 404, `"code":"not_found"`},
	})
}

func (c *fakeCluster) Nodes() []api.NodeDetail {
	return []api.NodeDetail{{Name: "n1", ID: "1", Status: "available", Primaries: []string{"bank"}, Partitions: []string{"bank"}}}
}

func (c *fakeCluster) detail(node, status string) (api.NodeDetail, error) {
	if node != "n1" {
		return api.NodeDetail{}, &api.Problem{Code: "not_found", Detail: "the cluster has no node " + node}
	}
	return api.NodeDetail{Name: node, Status: status}, nil
}

func (c *fakeCluster) DrainNode(_ context.Context, node string, partitions, wait bool) (api.NodeDetail, error) {
	d, err := c.detail(node, "draining")
	d.Evacuating = partitions
	return d, err
}

func (c *fakeCluster) UndrainNode(_ context.Context, node string) (api.NodeDetail, error) {
	return c.detail(node, "available")
}

func (c *fakeCluster) RemoveNode(_ context.Context, node string, force, wait bool) (api.NodeDetail, error) {
	if !force {
		return api.NodeDetail{}, &api.Problem{Code: "node_in_use", Detail: "node n1 has copies of bank"}
	}
	return c.detail(node, "removed")
}

func (c *fakeCluster) ReplaceNode(_ context.Context, node, with string, wait bool) (api.NodeDetail, error) {
	d, err := c.detail(node, "draining")
	d.Successor = with
	return d, err
}

func (c *fakeCluster) SetNode(_ context.Context, node string, change api.NodeChange) (api.NodeDetail, error) {
	d, err := c.detail(node, "available")
	if change.Dedicated != nil {
		d.Dedicated = *change.Dedicated
	}
	d.Labels = map[string]string{}
	for name, v := range change.Labels {
		if v != nil {
			d.Labels[name] = *v
		}
	}
	return d, err
}

// Tokens says that they are required once the node has caught up, because another node has set that.
func (c *fakeCluster) Tokens() api.TokenList {
	return api.TokenList{Required: c.caughtUp.Load(), Tokens: []api.TokenStatus{}}
}

func (c *fakeCluster) CreateToken(_ context.Context, ttl time.Duration) (api.Token, error) {
	return api.Token{Token: "secret for " + ttl.String(), TokenStatus: api.TokenStatus{ID: "t1"}}, nil
}

func (c *fakeCluster) DeleteToken(_ context.Context, id string) error {
	if id != "t1" {
		return &api.Problem{Code: "not_found", Detail: "there is no join token " + id}
	}
	return nil
}

func (c *fakeCluster) RequireToken(context.Context, bool) error { return nil }
