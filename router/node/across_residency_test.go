package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/node"
)

const euStaysHome = `{"policy": "home", "task": "copy", "groups": "'home' in group.labels", "require": ["node.labels.region == 'eu'"]}`

// inRegions gives the nodes n1, n2 and so on their regions.
func inRegions(regions ...string) func(*node.Config) {
	return func(cfg *node.Config) {
		for i, region := range regions {
			if cfg.Name == fmt.Sprint("n", i+1) {
				cfg.Labels = map[string]string{"region": region}
			}
		}
	}
}

func TestATransactionAcrossGroupsKeepsDataAtHome(t *testing.T) {
	simulate(t, testATransactionAcrossGroupsKeepsDataAtHome)
}

func testATransactionAcrossGroupsKeepsDataAtHome(t *testing.T) {
	m := cluster(t, 2, 0, inRegions("eu", "us"))[0]
	m.createRegions("n1", "n2")
	m.must("POST", "/v1/groups", `{"name": "beside", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/beside/schema", `{"topics": {"jobs": {}}}`)
	expect := m.expecter("")
	expect("POST", euTransactions, bothDeposits(`"id": "early"`, "1"), 200)
	expect("POST", euTransactions, bothDeposits(`"id": "held", "hold": "1m"`, "1"), 202)
	m.must("PUT", "/v1/groups/eu/labels", `{"labels": {"home": "eu"}}`)
	m.must("PUT", "/v1/policies/home", euStaysHome)

	// What has begun can be repeated and finished.
	expect("POST", euTransactions, bothDeposits(`"id": "early"`, "1"), 200, `"status":"committed"`)
	expect("POST", euTransactions, bothDeposits(`"id": "held", "hold": "1m"`, "1"), 202)
	expect("POST", euTransactions+"/held/commit", "", 200, `"status":"committed"`)

	const inEU, barrierInUS = `{"group": "eu", "steps": []}`, `{"group": "us", "barrier": true}`
	const withNeighbor = `{"parts": [` + inEU + `, {"group": "beside", "steps": []}]}`
	late := bothDeposits(`"id": "late"`, "1")
	for _, refused := range [][2]string{
		{euTransactions, late},
		{euTransactions, bothDeposits(`"hold": "1m"`, "1")},
		{euTransactions, `{"parts": [` + inEU + `, ` + barrierInUS + `]}`},
		{euTransactions, withNeighbor}, // nothing keeps it on n1
		{usTransactions, `{"parts": [` + inEU + `]}`},
	} {
		expect("POST", refused[0], refused[1], 409, "policy_forbids", "not_applied", "the policy home requires", "lockstep_shares_with")
	}
	line := `{"key": "line", "transaction": ` + withNeighbor + "}\n"
	_, _, text := m.ask("POST", "/v1/groups/eu/batch", "application/x-ndjson", []byte(line))
	wantParts(t, text, "policy_forbids")
	expect("GET", "/v1/groups/eu/tables/accounts/rows?key=a", "", 200, `"balance":120`)

	// These take nothing out of eu.
	expect("POST", usTransactions, `{"parts": [{"group": "eu", "barrier": true}, `+barrierInUS+`]}`, 200)
	expect("POST", euTransactions, `{"parts": [{"group": "us", "steps": []}]}`, 200)
	m.must("PUT", "/v1/groups/beside/labels", `{"labels": {"home": "eu"}}`)
	expect("POST", euTransactions, withNeighbor, 200)
	expect("PUT", "/v1/groups/beside/labels", `{"labels": {"home": null}}`, 409, "lifts_require", "beside has parts of eu")

	// The policy binds us too, but its copy has yet to move.
	m.must("PUT", "/v1/groups/us/labels", `{"labels": {"home": "eu"}}`)
	expect("POST", euTransactions, late, 409, "policy_forbids", "has a copy on n2")
	m.must("PUT", "/v1/groups/us/labels?lifts=allow", `{"labels": {"home": null}}`)

	m.must("PUT", "/v1/groups/eu/labels?lifts=allow", `{"labels": {"lockstep_shares_with": "asia"}}`)
	expect("POST", euTransactions, late, 409, "policy_forbids")
	expect("PUT", "/v1/groups/eu/labels", `{"labels": {"lockstep_shares_with": "asia,us"}}`, 409, "lifts_require")
	m.must("PUT", "/v1/groups/eu/labels?lifts=allow", `{"labels": {"lockstep_shares_with": "asia,us"}}`)
	expect("POST", euTransactions, late, 200, `"status":"committed"`)
	m.answerHas("", "/v1/audit", "lockstep_shares_with=asia,us")
	m.must("PUT", "/v1/groups/eu/labels", `{"labels": {"lockstep_shares_with": null}}`)

	// An application learns of no policy and no node.
	admin, app := m.grant("", "admin", "admin"), m.grant("", "app", "writer")
	m.enableAuthentication(admin)
	refusal := m.answers(app, "POST", euTransactions, bothDeposits(`"id": "app"`, "1"), 409, "policy_forbids", "lockstep_shares_with")
	if strings.Contains(refusal, "home") || strings.Contains(refusal, "region") {
		t.Errorf("the refusal shows the policy: %s", refusal)
	}
}
