package node_test

import (
	"encoding/json"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/node"
)

func TestOnlyAdminsDefinePrivilegedTasks(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	const (
		path    = "/v1/tasks/mailer"
		plain   = `{"group": "bank", "run": ["mail"]}`
		role    = `{"group": "bank", "run": ["mail"], "role": "writer"}`
		env     = `{"group": "bank", "run": ["mail"], "env": {"A": "b"}}`
		secrets = `{"group": "bank", "run": ["mail"], "secrets": {"A": "smtp"}}`
	)
	program := `{"group": "bank", "run": ["mail"], "program": {"sha256": "` + strings.Repeat("a", 64) + `"}}`
	admin := m.grant("", "admin", "admin")
	for _, doc := range []string{env, program} {
		m.answers(admin, "PUT", path, doc, 403, "lockstep auth enable")
	}
	m.answers("", "PUT", path, role, 201, `"role":"writer"`)
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)

	for _, token := range []string{m.grant(admin, "operator", "operator"), m.grant(admin, "owner", "operator", "admin@bank")} {
		for _, doc := range []string{role, env, secrets, program} {
			m.answers(token, "PUT", "/v1/tasks/other", doc, 403, "an admin of the whole cluster")
		}
		m.answers(token, "PUT", path, plain, 403, "an admin of the whole cluster")
		m.answers(token, "DELETE", path, "", 403, "an admin of the whole cluster")
	}
	audited := func(caller string) int {
		return strings.Count(m.answers(admin, "GET", "/v1/audit", "", 200), `"caller":"`+caller+`"`)
	}
	for _, role := range []string{"writer", "admin@bank", "metrics"} {
		name := strings.Replace(role, "@", "-of-", 1)
		token := m.grant(admin, name, role)
		m.answers(token, "PUT", path, program, 403, "an admin of the whole cluster")
		for _, doc := range []string{plain, "[]"} {
			m.answers(token, "PUT", path, doc, 403, "or admin if the task has")
		}
		m.answers(token, "DELETE", path, "", 403, "or admin if the task has")
		if n := audited(name); n != 4 {
			t.Errorf("the audit log has %d of the 4 refusals of %s", n, role)
		}
	}
	// The audit log is short, so refusals must not push out the rest.
	eager := m.grant(admin, "eager", "writer")
	for range 25 {
		m.answers(eager, "POST", "/v1/tasks/none/release?group=bank", `{"epoch": 1}`, 404)
	}
	if n := audited("eager"); n != 20 {
		t.Errorf("the audit log has %d of 25 refusals, want 20", n)
	}
	m.answers("", "PUT", path, plain, 401)
	m.answers(m.grant(admin, "local", "admin@bank"), "GET", "/v1/audit", "", 403, "the role admin in the whole cluster")
	_, session, _ := strings.Cut(m.answers(admin, "POST", "/v1/auth/session", `{"role": "admin"}`, 200), `"token":"`)
	session, _, _ = strings.Cut(session, `"`)
	m.answers(session, "PUT", path, env, 403, "the caller's own token")
	m.answers(admin, "PUT", path, env, 200, `"env"`)

	// Without authentication such a task stays, but nobody can give it other code.
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": false}`, 200)
	m.answers("", "PUT", path, strings.Replace(env, `"b"`, `"c"`, 1), 403, "lockstep auth enable")
	m.answers("", "GET", path, "", 200, `"A":"b"`)
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)

	operator := m.grant(admin, "night", "operator")
	m.answers(admin, "PUT", path, plain, 200)
	m.answers(operator, "PUT", path, `{"group": "bank"}`, 200)
	m.answers(operator, "DELETE", path, "", 200)
	// Clients can't write the catalog's rows themselves.
	m.answers(admin, "POST", "/v1/groups/system/transactions", `{"steps": [{"delete": {"table": "tasks", "key": ["'mailer'"]}}]}`, 404, "unknown_group")
}

// An older node would run the task without its role and variables.
func TestPrivilegedTasksNeedFormat7(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatGuards-1); cfg.OpenDeploy = true })[0]
	for _, field := range []string{`"role": "writer"`, `"env": {"A": "b"}`, `"secrets": {"A": "smtp"}`} {
		m.answers("", "PUT", "/v1/tasks/mailer", `{"group": "bank", "run": ["mail"], `+field+`}`, 422, "lockstep cluster format 7")
	}
	m.answers("", "PUT", "/v1/tasks/mailer", `{"group": "bank", "run": ["mail"]}`, 201)
}

func TestADefinitionWithoutAccessGetsAWarning(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	admin := m.grant("", "admin", "admin")
	define := func(fields, want string) {
		t.Helper()
		_, text := m.as(admin, "PUT", "/v1/tasks/mailer", `{"group": "bank"`+fields+`}`)
		var s struct {
			Task     string
			Warnings []string
		}
		if err := json.Unmarshal([]byte(text), &s); err != nil || s.Task == "" || (want == "") != (s.Warnings == nil) || !strings.Contains(strings.Join(s.Warnings, ""), want) {
			t.Errorf("%s: want the warning %q: %s", fields, want, text)
		}
	}
	define(`, "run": ["mail"]`, "")
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)
	define(`, "run": ["mail"]`, "give the task a role")
	define(`, "run": ["mail"], "role": "sender"`, "there is no role sender")
	define(`, "run": ["mail"], "role": "writer"`, "")
	define(`, "webhook": "http://127.0.0.1:1/"`, "")
	define("", "")
	m.answers("", "GET", "/v1/groups/bank/tables", "", 401, "if the task has a role")
}
