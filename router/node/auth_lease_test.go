package node_test

import (
	"strings"
	"testing"
	"time"

	"lockstep/router/node"
)

// Only n1 is left, so it can't know what the others revoke. But the group that it has alone would have to confirm a revocation.
func TestACutOffNodeServesDataOnlyDuringItsLease(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := three(t, func(cfg *node.Config) { cfg.AccessLease = 20 * time.Second })
		n1 := nodes[0]
		n1.must("POST", "/v1/groups", `{"name": "own", "nodes": ["n1"]}`)
		n1.must("PUT", "/v1/groups/own/schema", `{"tables": {"t": {"key": ["id"], "columns": {"id": {"type": "int"}}}}}`)
		admin := n1.grant("", "admin", "admin")
		n1.enableAuthentication(admin)
		const shared = "/v1/groups/bank/tables/accounts/rows?consistency=local"
		awaitRead := func(status int, text string) {
			t.Helper()
			awaits(t, "a read that answers "+text, func() bool {
				got, body := n1.as(admin, "GET", shared, "")
				return got == status && strings.Contains(body, text)
			})
		}
		each(nodes[1:], (*member).crash)
		n1.answers(admin, "GET", shared, "", 200)

		awaitRead(503, "--access-lease 0")
		n1.answers(admin, "GET", "/v1/groups/own/tables/t/rows", "", 200)
		n1.answers(admin, "GET", "/v1/status", "", 200)
		n1.answers(admin, "GET", "/v1/groups/system/recover", "", 200)
		n1.answers(admin, "GET", "/v1/groups/bank/export", "", 503, "--access-lease 0")
		for _, path := range []string{"/v1/tasks", "/v1/tasks/t/logs?group=bank", "/v1/policies", "/v1/salvage", "/v1/cluster/logs/bank"} {
			n1.answers(admin, "GET", path, "", 503, "--access-lease 0")
		}
		n1.answers(admin, "GET", "/metrics", "", 200)
		if _, body := n1.as(admin, "GET", "/v1/tasks/t?group=own", ""); strings.Contains(body, "--access-lease") {
			t.Errorf("the group has a majority, but its task gets %s", body)
		}
		if _, body := n1.as(n1.recoveryToken(), "GET", "/v1/groups/bank/past", ""); strings.Contains(body, "--access-lease") {
			t.Errorf("nobody can revoke the recovery token, but it gets %s", body)
		}

		nodes[1].start()
		awaitRead(200, "rows")
	})
}

// A node that is cut off would stay open.
func TestAuthenticationNeedsEveryNodeOnceTheModeWasChosen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := three(t)
		n1 := nodes[0]
		admin := n1.grant("", "admin", "admin")
		nodes[2].crash()
		awaits(t, "n3 counts as away", func() bool { return strings.Contains(n1.must("GET", "/v1/nodes/n3", ""), `"status":"unavailable"`) })
		n1.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200) // a new cluster has closed each node that others can reach
		awaits(t, "a refusal, once the last report of n3 is old", func() bool {
			n1.answers(admin, "PUT", "/v1/auth", `{"enabled": false}`, 200)
			status, body := n1.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
			return status == 503 && strings.Contains(body, "n3 did not confirm")
		})
		nodes[2].start()
		n1.enableAuthentication(admin)
	})
}

func TestOnlyAnAdminOfTheClusterSendsSecrets(t *testing.T) {
	simulate(t, func(t *testing.T) {
		m := cluster(t, 1, 0)[0]
		m.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/shop/schema", `{"topics": {"orders": {"value": "int"}}}`)
		admin := m.grant("", "admin", "admin")
		others := []string{m.grant("", "ops", "operator", "writer"), m.grant("", "local", "admin@shop*")}
		m.enableAuthentication(admin)
		const consumers = "/v1/groups/shop/topics/orders/consumers/"
		const billing = `"push": {"url": "https://billing.invalid/", "headers": {"Key": "${billing}"}}`
		m.answers(admin, "PUT", consumers+"billing", "{"+billing+"}", 201)
		for _, other := range others {
			m.answers(other, "PUT", consumers+"billing", `{"lease": "5s", `+billing+"}", 200)
			m.answers(other, "PUT", consumers+"billing", "{"+strings.Replace(billing, "//billing", "//mine", 1)+"}", 403, "admin of the whole cluster")
			m.answers(other, "PUT", consumers+"mine", "{"+billing+"}", 403, "admin of the whole cluster")
			m.answers(other, "PUT", consumers+"mine", `{"push": {"url": "https://mine.invalid/", "secret": "billing"}}`, 403, "admin of the whole cluster")
		}
		m.answers(others[0], "PUT", consumers+"mine", `{"push": {"url": "https://mine.invalid/"}}`, 201)

		local, recording := others[1], m.answers(admin, "GET", "/v1/groups/shop/export", "", 200)
		m.answers(local, "POST", "/v1/groups/shop-copy/restore", recording, 403, "orders/billing names a secret")
		m.answers(admin, "POST", "/v1/groups/shop-copy/restore", recording, 201)
		m.answers(local, "POST", "/v1/groups/shop-fork/restore?history=true&from=shop", "", 201)
		m.answers(admin, "DELETE", consumers+"billing", "", 200)
		m.answers(local, "POST", "/v1/groups/shop-plain/restore", m.answers(admin, "GET", "/v1/groups/shop/export", "", 200), 201)
	})
}
