package admin

import (
	"context"
	"testing"

	"lockstep/router/api"
)

// Changes respond once they are complete, or with ?wait=false immediately, with 202 and a Location.
func TestPartitionsOverHTTP(t *testing.T) {
	checkExchanges(t, []exchange{
		{"GET /v1/groups/bank/partitions", "", 200, `"partitions":[{"node":"n1"`},
		{"GET /v1/groups/bank/partitions/n1", "", 200, `{"node":"n1"`},
		{"GET /v1/groups/bank/partitions/n2", "", 404, `"code":"not_found"`},
		{"POST /v1/groups/bank/partitions", `{"node": "n4"}`, 201, `"node":"n4"`},
		{"POST /v1/groups/bank/partitions", `{"node": "n1"}`, 200, `"node":"n1"`},
		{"POST /v1/groups/bank/partitions?wait=false", `{"node": "n4"}`, 202, `"node":"n4"`},
		{"POST /v1/groups/bank/partitions?wait=maybe", `{"node": "n4"}`, 400, `wait: write true or false`},
		{"POST /v1/groups/bank/partitions", `{"node": "n9"}`, 409, `"code":"node_draining"`},
		{"POST /v1/groups/bank/partitions", `{}`, 422, `/node: name the node`},
		{"POST /v1/groups/bank/partitions", `{"node": "n4", "from": "a", "replaces": "n1"}`, 422, `not both`},
		{"POST /v1/groups/bank/partitions", `{"knot": "n4"}`, 400, `unknown field`},
		{"POST /v1/groups/bank/partitions", `{"node": "n4", "kind": "standby"}`, 201, `"kind":"standby"`},
		{"POST /v1/groups/bank/partitions", `{"node": "n4", "kind": "witness"}`, 422, `/kind: give data`},
		{"PATCH /v1/groups/bank/partitions/n2", `{"kind": "standby"}`, 200, `"kind":"standby"`},
		{"PATCH /v1/groups/bank/partitions/n2?wait=false", `{"kind": "data"}`, 202, `"kind":"data"`},
		{"PATCH /v1/groups/bank/partitions/n2", `{}`, 422, `/kind: give data`},
		{"PATCH /v1/groups/nobody/partitions/n2", `{"kind": "data"}`, 404, `"code":"unknown_group"`},
		{"DELETE /v1/groups/bank/partitions/n2", "", 200, `"status":"removed"`},
		{"DELETE /v1/groups/bank/partitions/n1", "", 409, `"code":"last_copy"`},
		{"DELETE /v1/groups/bank?wait=false", "", 202, `"status":"removed"`},
		{"DELETE /v1/groups/nobody", "", 404, `"code":"unknown_group"`},
		{"PUT /v1/groups/bank/partitions", "", 405, `GET, HEAD, POST`},
	})
}

func (c *fakeCluster) Partitions(group string) ([]api.PartitionStatus, error) {
	return []api.PartitionStatus{{Node: "n1", Role: "primary", Status: "available", Kind: "data"}}, nil
}

func (c *fakeCluster) AddPartition(_ context.Context, group string, spec api.PartitionSpec, wait bool) (api.PartitionStatus, bool, error) {
	switch spec.Node {
	case "n1":
		return api.PartitionStatus{Node: "n1", Role: "primary", Status: "available"}, false, nil
	case "n9":
		return api.PartitionStatus{}, false, &api.Problem{Code: "node_draining", Group: group, Detail: "node n9 is drained"}
	}
	return api.PartitionStatus{Node: spec.Node, Role: "joining", Replaces: spec.Replaces, Kind: spec.Kind}, true, nil
}

func (c *fakeCluster) SetPartitionKind(_ context.Context, _, node, kind string, _ bool) (api.PartitionStatus, error) {
	return api.PartitionStatus{Node: node, Kind: kind}, nil
}

func (c *fakeCluster) RemovePartition(_ context.Context, group, node string, wait bool) (api.Removal, error) {
	if node == "n1" {
		return api.Removal{}, &api.Problem{Code: "last_copy", Group: group, Detail: "it is the last"}
	}
	return api.Removal{Group: group, Node: node, Status: "removed"}, nil
}
