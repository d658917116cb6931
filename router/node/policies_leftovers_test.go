package node_test

import (
	"testing"

	"lockstep/testdata/bank"
)

func TestSlowACopyLeavesNothingOnAnExcludedNode(t *testing.T) {
	simulate(t, testACopyLeavesNothingOnAnExcludedNode)
}

func testACopyLeavesNothingOnAnExcludedNode(t *testing.T) {
	all := cluster(t, 2, 0, inRegions("eu", "us"))
	eu, us := all[0], all[1]
	for _, group := range []string{"first", "second"} {
		path, secret := "/v1/groups/"+group, "secret-of-the-"+group+"-group"
		eu.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1", "n2"]}`)
		eu.must("PUT", path+"/schema", bank.Schema)
		eu.must("POST", path+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "`+secret+`", "balance": 1}}`)
		if len(us.filesWith(secret)) == 0 {
			t.Fatal("the search doesn't find the value in a copy")
		}
		// The first group gets its policy after its copy has left, and the second before.
		if group == "second" {
			eu.must("PUT", path+"/labels", `{"labels": {"home": "eu"}}`)
		}
		eu.must("DELETE", path+"/partitions/n2", "")
		eu.must("PUT", path+"/labels", `{"labels": {"home": "eu"}}`)
		eu.must("PUT", "/v1/policies/home", euStaysHome)
		awaits(t, "no file of n2 has data of "+group, func() bool { return len(us.filesWith(secret)) == 0 })
	}
}
