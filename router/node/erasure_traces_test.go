package node_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

func TestADeletedGroupsErasureListsMirrorsAndSharingGroups(t *testing.T) {
	t.Parallel()
	target := httptest.NewServer(http.NotFoundHandler()) // the mirror need not work
	t.Cleanup(target.Close)
	all := cluster(t, 2, 1, func(cfg *node.Config) {
		cfg.MirrorTargets = map[string]string{"warehouse": fmt.Sprintf("postgres://me@%s/db", target.Listener.Addr())}
	})
	n1, withoutCopy := all[0], all[1]
	n1.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/shop/schema", bank.Schema)
	n1.must("POST", "/v1/groups/shop/transactions", `{"id": "both", "parts": [{"group": "shop", "steps": []}, {"group": "bank", "steps": []}]}`)
	n1.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, ""))
	withoutCopy.must("DELETE", "/v1/groups/bank", "")

	e := n1.beginErasure()
	isListed := listsPlace(e, api.RemainsInMirror, "reports") && listsPlace(e, api.RemainsInSharingGroup, "shop")
	if !isListed || listsPlace(e, api.RemainsUnnamed, "") {
		t.Errorf("the mirror and shop remain, but the status lists %+v", e.Remains)
	}
}
