package node_test

import (
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
)

func TestARequireIsReportedAndEndsOnlyWithConsent(t *testing.T) {
	t.Parallel()
	const (
		policy = "/v1/policies/eu"
		labels = "/v1/groups/bank/labels"
		inEU   = `{"policy": "eu", "task": "copy", "groups": "group.labels.home == 'eu'", "require": ["node.labels.zone == 'eu'"]}`
	)
	n1 := zoned(t)[0]
	reports := func(s *api.ClusterStatus) bool {
		return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool {
			return t.Severity == api.Warning && t.Node == "n3" && strings.Contains(t.What, "the policy eu requires")
		})
	}
	n1.refuses("PUT", policy, strings.Replace(inEU, ".zone", ".znoe", 1), 422, "invalid", "no node has the label znoe")
	n1.must("PUT", policy, inEU)
	n1.must("PUT", labels, `{"labels": {"home": "eu", "tier": "gold"}}`)
	n1.untilStatus("the copy in the US is reported", reports)
	wantParts(t, n1.must("GET", "/metrics", ""), `lockstep_group_copies_forbidden{group="bank"} 1`)

	n1.refuses("PUT", labels, `{"labels": {"lockstep_access": "admins"}}`, 422, "invalid", "never changes")
	n1.refuses("PUT", labels, `{"labels": {"home": null}}`, 409, "lifts_require", "the data of bank")
	n1.refuses("PUT", policy, strings.Replace(inEU, `"task"`, `"enabled": false, "task"`, 1), 409, "lifts_require", "lifts=allow")
	n1.refuses("DELETE", policy, "", 409, "lifts_require", "node.labels.zone == 'eu'")
	wantParts(t, n1.must("PUT", labels+"?dry_run=true", `{"labels": {"home": null}}`), `"lifts":["the data of bank`)
	wantParts(t, n1.must("PUT", labels, `{"labels": {"tier": null}}`), `"labels":{"home":"eu"}`)

	n1.must("PUT", labels+"?lifts=allow", `{"labels": {"home": null}}`)
	n1.untilStatus("no copy is reported", func(s *api.ClusterStatus) bool { return !reports(s) })
	n1.must("DELETE", policy, "")
}
