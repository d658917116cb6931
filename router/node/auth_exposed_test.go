package node_test

import (
	"encoding/json"
	"net"
	"strings"
	"testing"

	"lockstep/router/node"
	"lockstep/router/node/catalog"
)

// expose makes a node advertise a name that isn't loopback. It still listens, and is asked, only on loopback.
func (m *member) expose() {
	usual := m.cfg
	_, port, _ := net.SplitHostPort(usual.HTTP)
	m.cfg.HTTP, m.cfg.HTTPListen, m.cfg.Security.Insecure = net.JoinHostPort("node.invalid", port), usual.HTTP, true
	m.start()
	m.cfg = usual
}

// refusesStrangersFromTheStart asks without a token until the node is ready, and once more.
func (m *member) refusesStrangersFromTheStart() {
	m.t.Helper()
	awaits(m.t, "the node is ready", func() bool {
		ready, _ := m.as("", "GET", "/readyz", "")
		status, text := m.as("", "POST", "/v1/auth/tokens", `{"name": "stranger", "roles": ["admin"]}`)
		if status != 401 && status != 503 {
			m.t.Fatalf("a stranger gets %d %s", status, text)
		}
		return ready == 200
	})
}

func TestANewClusterThatOthersReachHasAuthentication(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n1 := newMember(t, "n1")
		n1.expose()
		n1.refusesStrangersFromTheStart()
		n1.answers("", "GET", "/v1/status", "", 401, "recovery.token")
		admin := n1.grant(n1.recoveryToken(), "admin", "admin")

		// The admin's choice outlasts a restart.
		n1.answers(admin, "PUT", "/v1/auth", `{"enabled": false}`, 200)
		n1.stop()
		n1.expose()
		n1.awaitReady()
		n1.answers("", "GET", "/v1/status", "", 200, "authentication is off")
	})
}

func TestALocalClusterGetsAuthenticationWithItsFirstReachableNode(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n1 := cluster(t, 1, 0)[0]
		n1.answers("", "GET", "/v1/auth", "", 200, `"enabled":false`)
		n2 := newMember(t, "n2", n1.cfg.Raft)
		n2.expose()
		n2.refusesStrangersFromTheStart()
		awaits(t, "n1 needs a token too", func() bool {
			_, text := n1.as("", "GET", "/v1/auth", "")
			return strings.Contains(text, `"enabled":true`)
		})
	})
}

func TestAnUpgradedClusterStaysOpen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n1 := cluster(t, 1, 0)[0]
		// No release has written this counter.
		drop := json.RawMessage(`{"delete": {"table": "counters", "key": ["params.row"]}}`)
		if err := node.EditCatalog(t.Context(), n1.Node, catalog.BeganOpenCounter, drop); err != nil {
			t.Fatal(err)
		}
		n1.stop()
		n1.expose()
		n1.awaitReady()
		n1.answers("", "GET", "/v1/auth", "", 200, `"enabled":false`)
	})
}
