package node_test

import "testing"

func TestSlowASalvagedForkHasTheLabelsOfItsOwnGroup(t *testing.T) {
	simulate(t, testASalvagedForkHasTheLabelsOfItsOwnGroup)
}

func testASalvagedForkHasTheLabelsOfItsOwnGroup(t *testing.T) {
	nodes := cluster(t, 3, 0, inRegions("us", "eu", "eu"))
	n1, n3 := nodes[0], nodes[2]
	setAsideOnN3(nodes, `{"home": "eu"}`)
	n1.must("PUT", "/v1/policies/home", `{"policy": "home", "task": "copy", "groups": "'home' in group.labels",
		"require": ["node.labels.region == group.labels.home"]}`)
	n1.must("DELETE", "/v1/groups/bank", "")
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"], "labels": {"home": "us"}}`)
	n3.stop() // so that only its folder remembers
	n3.start()
	n1.awaitAside("bank on n3")

	n1.salvage("POST", "bank?as=found")
	cat := n3.Catalog()
	if fork, _ := cat.Group("found"); fork.Labels["home"] != "eu" {
		t.Errorf("the fork has the labels %v", fork.Labels)
	}
	for _, r := range cat.DataReplicas("found") {
		if cat.NodeName(r.Node) == "n1" {
			t.Error("the fork has a copy outside the EU")
		}
	}
}

func TestAFoldersRecordingHasItsGroupsLabels(t *testing.T) {
	simulate(t, testAFoldersRecordingHasItsGroupsLabels)
}

func testAFoldersRecordingHasItsGroupsLabels(t *testing.T) {
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"], "labels": {"home": "eu"}}`)
	n.must("PUT", "/v1/groups/bank/schema", `{"topics": {"jobs": {}}}`)
	n.stop()
	_, file := n.salvageFromFolder("bank")
	n.start()
	n.awaitReady()
	if fork := n.restore("/v1/groups/found/restore", file); fork.Labels["home"] != "eu" {
		t.Errorf("the fork has the labels %v", fork.Labels)
	}
}
