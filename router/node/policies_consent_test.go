package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

func (m *member) awaitAction(token string, matches func(api.Action) bool) {
	m.t.Helper()
	wait.Until(m.t, "the audit log has the action", func() ([]api.Action, bool) {
		var log struct{ Actions []api.Action }
		decode(m.t, m.answers(token, "GET", "/v1/audit", "", 200), &log)
		return log.Actions, slices.ContainsFunc(log.Actions, matches)
	})
}

// Each of two labels binds the bank. So either may go without consent, but not both.
func TestChangesAtTheSameMomentDoNotEndARequireTogether(t *testing.T) {
	t.Parallel()
	const (
		policy = `{"policy": "p", "task": "copy", "groups": %q, "require": ["node.name == 'n1'"]}`
		rounds = 10
	)
	m := cluster(t, 1, 1)[0]
	for range rounds {
		m.must("PUT", "/v1/groups/bank/labels", `{"labels": {"a": "x", "b": "x"}}`)
		m.must("PUT", "/v1/policies/p", fmt.Sprintf(policy, "has(group.labels.a) || has(group.labels.b)"))
		var ofLabels, ofPolicy int
		var both sync.WaitGroup
		both.Go(func() { ofLabels, _ = m.as("", "PUT", "/v1/groups/bank/labels", `{"labels": {"a": null}}`) })
		both.Go(func() { ofPolicy, _ = m.as("", "PUT", "/v1/policies/p", fmt.Sprintf(policy, "has(group.labels.a)")) })
		both.Wait()
		if min(ofLabels, ofPolicy) != 200 || max(ofLabels, ofPolicy) != 409 {
			t.Fatalf("the labels got %d and the policy %d; want one success and one refusal", ofLabels, ofPolicy)
		}
	}
}

func TestTheConsentToShareNamesAGroupThatDoesNotExist(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.must("PUT", "/v1/policies/p", `{"policy": "p", "task": "copy", "require": ["node.name == 'n1'"]}`)
	m.refuses("PUT", "/v1/groups/bank/labels", `{"labels": {"lockstep_shares_with": "shpo"}}`, 409, "lifts_require", "there is no group shpo")
}

func TestLabelsSayWhatTheyMisplaceAndWhatTheyHide(t *testing.T) {
	t.Parallel()
	const misplaced = `"misplaced":["n1 has a copy of bank, but the policy eu requires`
	m := cluster(t, 1, 1, func(cfg *node.Config) { cfg.Labels = map[string]string{"region": "us"} })[0]
	hides := func() bool {
		return slices.ContainsFunc(m.status().Troubles, func(t api.Trouble) bool { return strings.HasSuffix(t.Do, "lockstep node set n1 --label region-") })
	}
	m.must("PUT", "/v1/policies/eu", `{"policy": "eu", "task": "copy", "groups": "group.labels.home == 'eu'", "require": ["node.labels.region == 'eu'"]}`)
	wantParts(t, m.must("PUT", "/v1/groups/bank/labels", `{"labels": {"home": "eu"}}`), misplaced)
	if answer := m.must("PATCH", "/v1/nodes/n1", `{"labels": {"region": "eu"}}`); strings.Contains(answer, "misplaced") || !hides() {
		t.Errorf("an override that admits the node answers %s, and the status has %v", answer, m.status().Troubles)
	}
	wantParts(t, m.must("PATCH", "/v1/nodes/n1", `{"labels": {"region": null}}`), misplaced)
	if hides() {
		t.Error("the override has ended, but the status names it")
	}
}

func TestAMistypedLabelEscapesNoRequire(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.must("PUT", "/v1/policies/eu", `{"policy": "eu", "task": "copy", "groups": "group.labels.residency == 'eu'", "require": ["node.name == 'n1'"]}`)
	for _, labels := range []string{`{"residency": "EU"}`, `{"residancy": "eu"}`, `{"Residency": "eu "}`} {
		m.refuses("POST", "/v1/groups", `{"name": "shop", "copies": 1, "labels": `+labels+`}`, 409, "policy_forbids", "looks like residency=eu")
		m.refuses("PUT", "/v1/groups/bank/labels", `{"labels": `+labels+`}`, 409, "lifts_require", "looks like residency=eu")
	}
	m.must("PUT", "/v1/groups/bank/labels", `{"labels": {"residency": "us", "team": "EU"}}`)
	m.must("PUT", "/v1/groups/bank/labels?lifts=allow", `{"labels": {"residency": "EU"}}`)
	m.must("PUT", "/v1/groups/bank/labels", `{"labels": {"tier": "gold"}}`)
}

func TestNewLabelsOfAGroupHaveLimits(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	var many []string
	for i := range 65 {
		many = append(many, fmt.Sprintf(`"l%d": "x"`, i))
	}
	long := strings.Repeat("x", 255)
	for labels, detail := range map[string]string{
		strings.Join(many, ","): "at most 64 labels",
		`"a": "x` + long + `"`:  "255 bytes",
		`"x` + long + `": "a"`:  "255 bytes",
		`"": "a"`:               "255 bytes",
		`"a": "two\nlines"`:     "control characters",
	} {
		m.refuses("PUT", "/v1/groups/bank/labels", `{"labels": {`+labels+`}}`, 422, "invalid", detail)
		m.refuses("POST", "/v1/groups", `{"name": "shop", "copies": 1, "labels": {`+labels+`}}`, 422, "invalid", detail)
	}
	m.must("PUT", "/v1/groups/bank/labels", fmt.Sprintf(`{"labels": {%q: %[1]q, %s}}`, long, strings.Join(many[:63], ",")))
}

func TestOnlyAnAdminOfTheClusterChangesLabelsAndThatIsAudited(t *testing.T) {
	t.Parallel()
	const path, change = "/v1/groups/g/labels?lifts=allow", `{"labels": {"home": "eu", "tier": null}}`
	m, admin := guardedNode(t, engine.NewestFormat, "tables: {notes: {key: [id], columns: {id: {type: int}}}}")
	for i, role := range []string{"admin@g", "operator", "writer"} {
		m.answers(m.grant(admin, fmt.Sprint("caller", i), role), "PUT", path, change, 403)
	}
	if g := m.answers(admin, "GET", "/v1/groups/g", "", 200); strings.Contains(g, `"home"`) {
		t.Errorf("a refused request has changed the labels: %s", g)
	}
	m.answers(admin, "PUT", path, change, 200, `"labels":{"home":"eu"}`)
	m.awaitAction(admin, func(a api.Action) bool {
		return a.Caller == "admin" && a.Group == "g" && a.Target == "home=eu tier- lifts=allow" && a.Status == 200
	})
}

func TestSlowARestartWithOtherLabelsEndsNoBan(t *testing.T) {
	simulate(t, testARestartWithOtherLabelsEndsNoBan)
}

func testARestartWithOtherLabelsEndsNoBan(t *testing.T) {
	nodes := zoned(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == len(nodes) })
	restart := func(m *member, labels map[string]string) {
		m.stop()
		m.cfg.Labels = labels
		m.start()
		m.awaitReady()
	}
	reports := func(s *api.ClusterStatus, node, text string) bool {
		return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool { return t.Node == node && strings.Contains(t.What+t.Do, text) })
	}
	const forbidden, remedy = "the policy near requires", "lockstep node set n3 --label zone="
	n1.must("PUT", "/v1/policies/near", `{"policy": "near", "task": "copy", "require": ["node.labels.zone != 'us'"]}`)

	restart(n3, map[string]string{"znoe": "us"})
	n1.untilStatus("n3 keeps its zone, and gets the new label", func(s *api.ClusterStatus) bool {
		return reports(s, "n3", remedy) && reports(s, "n3", forbidden) && n1.node("n3").Labels["znoe"] == "us"
	})

	restart(n2, map[string]string{"zone": "us"})
	n1.untilStatus("the copy on n2 is reported", func(s *api.ClusterStatus) bool { return reports(s, "n2", forbidden) })
	n1.awaitAction("", func(a api.Action) bool { return a.Target == "n2 zone=us" && strings.Contains(a.Detail, "zone=eu") })

	n1.must("PATCH", "/v1/nodes/n3", `{"labels": {"zone": ""}}`)
	n1.untilStatus("n3 is allowed", func(s *api.ClusterStatus) bool { return !reports(s, "n3", remedy) && !reports(s, "n3", forbidden) })
}
