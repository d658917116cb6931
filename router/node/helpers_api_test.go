package node_test

import (
	"encoding/json"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

func (m *member) status() (s api.ClusterStatus) {
	m.t.Helper()
	decode(m.t, m.must("GET", "/v1/status", ""), &s)
	return s
}

func (m *member) group() api.GroupStatus {
	m.t.Helper()
	s := m.status()
	if len(s.Groups) == 0 {
		return api.GroupStatus{} // it has just started and knows of none yet
	}
	return s.Groups[0]
}

func (m *member) node(name string) api.NodeDetail {
	m.t.Helper()
	var d api.NodeDetail
	status, _, text := m.ask("GET", "/v1/nodes/"+name, "application/json", nil)
	if status == 404 {
		return api.NodeDetail{Name: name, Status: "removed"}
	}
	decode(m.t, text, &d)
	return d
}

func (m *member) copies(group string) []string {
	m.t.Helper()
	var list struct{ Partitions []api.PartitionStatus }
	decode(m.t, m.must("GET", "/v1/groups/"+group+"/partitions", ""), &list)
	var names []string
	for _, p := range list.Partitions {
		names = append(names, p.Node)
	}
	return names
}

func (m *member) format() (f api.FormatStatus) {
	m.t.Helper()
	decode(m.t, m.must("GET", "/v1/format", ""), &f)
	return f
}

func (m *member) task(path string) (s api.TaskStatus) {
	m.t.Helper()
	decode(m.t, m.must("GET", path, ""), &s)
	return s
}

func (m *member) verify() api.VerifyReport {
	m.t.Helper()
	var r api.VerifyReport
	decode(m.t, m.must("POST", m.bankPath()+"/verify?timeout=60", ""), &r)
	return r
}

// grant creates a token.
func (m *member) grant(by, name string, roles ...string) string {
	m.t.Helper()
	body, err := json.Marshal(map[string]any{"name": name, "roles": roles})
	if err != nil {
		m.t.Fatal(err)
	}
	status, text := m.as(by, "POST", "/v1/auth/tokens", string(body))
	var made struct{ Token string }
	if err := json.Unmarshal([]byte(text), &made); err != nil || status != 201 || made.Token == "" {
		m.t.Fatalf("no token for %s: %d %s", name, status, text)
	}
	return made.Token
}

// session issues a session token.
func (m *member) session(by, spec string) string {
	m.t.Helper()
	status, text := m.as(by, "POST", "/v1/auth/session", spec)
	var s api.Session
	if err := json.Unmarshal([]byte(text), &s); err != nil || status != 200 || s.Token == "" {
		m.t.Fatalf("no session for %s: %d %s", spec, status, text)
	}
	return s.Token
}

// enableAuthentication repeats the request until the node accepts it, and returns the answer.
func (m *member) enableAuthentication(admin string) string {
	m.t.Helper()
	return wait.Until(m.t, "authentication is on", func() (string, bool) {
		status, text := m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return text, status == 200
	})
}
