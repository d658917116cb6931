package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
)

func TestAQuotaStopsEveryRouteUntilDataIsDeleted(t *testing.T) { simulate(t, testAQuota) }

func testAQuota(t *testing.T) {
	const group = "/v1/groups/shop"
	nodes := cluster(t, 3, 0)
	m := nodes[0]
	m.createOnce("shop", `"n1", "n2", "n3"`)
	m.createOnce("other", `"n1"`)
	m.must("PUT", group+"/files/large", strings.Repeat("x", 9000))
	hasTrouble := func(severity, what string) {
		t.Helper()
		nodes[1].untilStatus(what, func(s *api.ClusterStatus) bool {
			return slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool { return x.Severity == severity && strings.Contains(x.What, what) })
		})
	}
	wantParts(t, m.must("PUT", group+"/settings", `{"quota": "10KiB"}`), `"quota":"10KiB"`)
	hasTrouble(api.Warning, "of its quota")
	m.must("PUT", group+"/settings", `{"quota": "8KiB"}`)
	hasTrouble(api.Critical, "of its quota")
	m.awaitMetric(`lockstep_quota_limit_bytes{group="shop"} 8192`)

	requests := []struct{ id, method, path, body string }{
		{"procedure", "POST", "/transactions", `{"procedure": "bill"}`},
		{"sql", "POST", "/execute", `{"statements": [{"sql": "insert into bills (nr) values (100)"}]}`},
		{"own-part", "POST", "/transactions", `{"parts": [{"group": "other", "procedure": "bill"}, {"group": "shop", "procedure": "bill"}]}`},
		{"message", "POST", "/topics/mail", `{"value": 1}`},
		{"file", "PUT", "/files/small", `{}`},
	}
	sendAll := func(check func(reply)) {
		for i, r := range requests {
			check(nodes[i%3].send(r.method, group+r.path, r.body, "Content-Type: application/json", "Idempotency-Key: "+r.id))
		}
	}
	sendAll(func(a reply) { a.is(409, `"code":"group_full"`, `"outcome":"not_applied"`) })
	m.refuses("POST", "/v1/groups/other/transactions", requests[2].body, 409, "group_full", "quota")

	m.must("DELETE", group+"/files/large", "")
	sendAll(func(a reply) {
		if a.status/100 != 2 {
			t.Errorf("with room, the same id got %d %s", a.status, a.body)
		}
	})
	for name, bills := range map[string]int{"shop": 3, "other": 1} {
		wantParts(t, m.must("POST", "/v1/groups/"+name+"/sql", `{"sql": "select count(*) from bills"}`), fmt.Sprintf("[[%d]]", bills))
	}
	m.must("PUT", group+"/settings", `{"quota": "none"}`)
	m.untilStatus("no group has a quota", func(s *api.ClusterStatus) bool {
		return !slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool { return g.Quota != nil })
	})
}
