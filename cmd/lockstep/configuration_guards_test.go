package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/configuration"
)

// applyBehind applies a folder through a proxy. It passes on each request that intercept doesn't answer.
func applyBehind(ctx context.Context, t *testing.T, server, dir string, intercept func(http.ResponseWriter, *http.Request) bool) error {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	proxy := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			node.ServeHTTP(w, r)
		}
	})
	folder, err := configuration.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := configuration.NewPlan(ctx, connect(t, proxy.URL), folder, configuration.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan.Apply(ctx, cli.New(nil, io.Discard, io.Discard), func(*configuration.Change) {})
}

// stores reports whether a request really changes the object at the end of a path.
func stores(r *http.Request, path string) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, path) && r.URL.Query().Get("dry_run") != "true"
}

// securedNode starts a node with authentication. It returns its address, and the flags of its admin.
func securedNode(t *testing.T, schema string) (server string, admin []string) {
	server = addresses(startOneNode(t, "--schema", schemaFile(t, schema)))
	token := strings.TrimSpace(must(t, "auth", "enable", "--server", server))
	return server, []string{"--server=" + server, "--token=" + token}
}

// wantOutcome runs a command, and checks its exit code and a part of its output.
func wantOutcome(t *testing.T, flags []string, code int, part string, args ...string) string {
	t.Helper()
	got, out, errs := outcome(t, append(args, flags...)...)
	if got != code || !strings.Contains(out+errs, part) {
		t.Errorf("%v: exit code %d with\n%s%s\nwant %d with %q", args, got, out, errs, code, part)
	}
	return out + errs
}

func TestSlowApplyUncoversNoRuleOfATokensOtherRole(t *testing.T) {
	t.Parallel()
	const schema = `
tables: {notes: {key: [owner], columns: {owner: {type: string}}}}
procedures: {overview: {body: "scan notes as all\nreturn all"}, version: {return: "%d"}}`
	role := func(name, rows string) string {
		return "{role: " + name + ", group: bank, call: [{procedure: overview, rows: {notes: " + rows + "}}]}"
	}
	const own, ownAgain = "row.owner == caller.name", "caller.name == row.owner"
	folder := func(version int, narrow string) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(schema, version),
			"roles/narrow.yaml", role("narrow", narrow), "roles/wide.yaml", role("wide", "row.owner != 'root'"))
	}
	server, admin := securedNode(t, fmt.Sprintf(schema, 1))
	run := func(args ...string) string { return strings.TrimSpace(must(t, append(args, admin...)...)) }
	run("apply", folder(1, own), "--yes")
	run("sql", "bank", "--write", "insert into notes values ('ann'), ('bob')")
	ann := run("token", "create", "ann", "--role", "narrow", "--role", "wide")

	read, err := configuration.Read(folder(2, ownAgain))
	if err != nil {
		t.Fatal(err)
	}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	proxy := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if _, seen, _ := outcome(t, "query", "bank", "overview", "--server", server, "--token", ann); strings.Contains(seen, "bob") {
			t.Errorf("before %s %s, ann gets %s", r.Method, r.URL.Path, seen)
		}
		r.Header.Set("Authorization", "Bearer "+strings.TrimPrefix(admin[1], "--token="))
		node.ServeHTTP(w, r)
	})
	plan, err := configuration.NewPlan(t.Context(), connect(t, proxy.URL), read, configuration.Options{})
	if err == nil {
		err = plan.Apply(t.Context(), cli.New(nil, io.Discard, io.Discard), func(*configuration.Change) {})
	}
	if err == nil || !strings.Contains(err.Error(), "the token ann") {
		t.Fatalf("the plan should name the token: %v", err)
	}

	// The role is restricted in this group for the sake of another one too.
	everywhere := func(name, rows string) string { return strings.Replace(role(name, rows), "group: bank, ", "", 1) }
	run("apply", configFolder(t, t.TempDir(), "roles/narrow.yaml", everywhere("narrow", own)), "--yes")
	elsewhere := configFolder(t, t.TempDir(), "groups/shop/group.yaml", "copies: 1", "groups/shop/schema.yaml", fmt.Sprintf(schema, 1),
		"roles/narrow.yaml", everywhere("narrow", ownAgain))
	run("token", "revoke", "ann", "--yes")
	run("token", "create", "ann", "--role", "narrow@bank", "--role", "wide")
	wantOutcome(t, admin, 1, "the token ann", "apply", elsewhere, "--dry-run")

	// A rule that the role only gains would come too late for the new schema.
	run("apply", configFolder(t, t.TempDir(), "roles/narrow.yaml", "{role: narrow, group: bank, call: [version]}"), "--yes")
	gains := configFolder(t, folder(2, own), "roles/narrow.yaml", strings.Replace(role("narrow", own), "call: [", "call: [version, ", 1))
	wantOutcome(t, admin, 1, "the token ann", "apply", gains, "--dry-run")

	// Each of the two changes is safe by itself, and so are both if the wider role comes first anyway.
	run("apply", folder(1, ownAgain), "--yes")
	run("apply", folder(2, ownAgain), "--yes")
	run("token", "revoke", "ann", "--yes")
	run("token", "create", "bob", "--role", "wide", "--role", "narrow")
	run("apply", folder(3, own), "--yes")
}

func TestSlowApplyResumesAConsumerThatAWorkerHasPut(t *testing.T) {
	t.Parallel()
	const schema, path = "{topics: {jobs: {value: int}}, procedures: {version: {return: '%d'}}}", "/v1/groups/bank/topics/jobs/consumers/c"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(schema, 0))))
	folder := func(n int) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(schema, n),
			"groups/bank/consumers/jobs/c.yaml", fmt.Sprint("filter: value > ", n))
	}
	must(t, "apply", folder(0), "--yes", "--server", server)
	for i, c := range []struct {
		worker            string
		offset            int // from the file's number to that of the worker
		interrupted, ends bool
	}{
		{worker: "old", offset: -1, ends: true},
		{worker: "new", ends: true},
		{worker: "other", offset: 100},
		{worker: "new", interrupted: true},
	} {
		dir := folder(i + 1)
		ctx, cancel := context.WithCancel(t.Context())
		err := applyBehind(ctx, t, server, dir, func(_ http.ResponseWriter, r *http.Request) bool {
			if !stores(r, "/schema") {
				return false
			}
			request(t, "PUT", server+path, fmt.Sprintf(`{"filter": "value > %d"}`, i+1+c.offset), "Content-Type", "application/json")
			if c.interrupted {
				cancel()
			}
			return c.interrupted
		})
		cancel()
		if (err == nil) != c.ends {
			t.Errorf("%+v: %v", c, err)
		}
		must(t, "apply", dir, "--yes", "--server", server)
		must(t, "apply", dir, "--check", "--server", server)
		if _, state := request(t, "GET", server+path, ""); strings.Contains(state, `"paused":true`) {
			t.Errorf("%+v: the consumer stays paused", c)
			must(t, "consumer", "resume", "bank", "jobs", "c", "--server", server)
		}
	}
}

func TestSlowApplyNamesARoleThatNeedsRebindBeforeItsFirstChange(t *testing.T) {
	t.Parallel()
	schema := func(tables string) string {
		return "tables: {" + strings.ReplaceAll(tables, "…", "key: [id], columns: {id: {type: int}}") + "}"
	}
	folder := func(tables, read string) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", schema(tables), "roles/r.yaml", "{role: r, group: bank, read: ["+read+"]}")
	}
	flags := []string{"--server", addresses(startOneNode(t, "--schema", schemaFile(t, schema("accounts: {…}"))))}
	wantOutcome(t, flags, 0, "", "apply", folder("accounts: {…}", "accounts"), "--yes")
	wantOutcome(t, flags, 0, "", "apply", folder("savings: {…, renamed_from: accounts}", "savings"), "--yes")
	wantOutcome(t, flags, 0, "", "apply", folder("savings: {…}", "savings"), "--yes")

	// The old name may return to the table that had it.
	wantOutcome(t, flags, 0, "2 to change", "apply", folder("accounts: {…, renamed_from: savings}", "accounts"), "--dry-run")
	reused := folder("savings: {…}, accounts: {…}", "accounts")
	wantOutcome(t, flags, 1, "add --rebind r", "apply", reused, "--dry-run")
	wantOutcome(t, flags, 1, "nothing was changed", "apply", reused, "--yes")
	wantOutcome(t, flags, 1, "has no role q", "apply", reused, "--yes", "--rebind", "q")
	wantOutcome(t, flags, 0, "updated role r", "apply", reused, "--yes", "--rebind", "r")
	wantOutcome(t, flags, 0, "0 to change", "apply", reused, "--check")
	wantOutcome(t, flags, 0, "updated role r", "apply", folder("savings: {…}, accounts: {…}, loans: {…}", "accounts, loans"), "--yes")

	// During an upgrade, an older node may check the role. It doesn't say that the role was rebound.
	err := applyBehind(t.Context(), t, flags[1], folder("savings: {…}, accounts: {…}, loans: {…}, cards: {…}", "accounts"),
		func(w http.ResponseWriter, r *http.Request) bool {
			checksRole := r.URL.Path == "/v1/roles/r" && r.URL.Query().Get("dry_run") == "true"
			if !checksRole && r.URL.Path != "/v1/format" {
				return false
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"version": 8, "newest": 8}`)
			return true
		})
	if err != nil {
		t.Error(err)
	}
}

func TestSlowApplyWaitsUntilAGroupHasTheRestrictedRole(t *testing.T) {
	t.Parallel()
	const schema = "procedures: {version: {return: '%d'}}"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(schema, 0))))
	folder := func(n int) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(schema, n), "roles/r.yaml", fmt.Sprintf("{role: r, emit: [log, t%d]}", n))
	}
	must(t, "apply", folder(0), "--yes", "--server", server)
	lags := func(w http.ResponseWriter) bool {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"roles": [], "version": 1, "pending": ["bank"]}`)
		return true
	}

	var lagging atomic.Int64 // the number of answers for which the group still lags
	err := applyBehind(t.Context(), t, server, folder(1), func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case stores(r, "/roles/r"):
			lagging.Store(3)
		case r.URL.Path == "/v1/roles" && lagging.Load() > 0:
			lagging.Add(-1)
			return lags(w)
		case stores(r, "/schema") && lagging.Load() > 0:
			t.Error("the schema changes while the group has the former role")
		}
		return false
	})
	if err != nil {
		t.Fatal(err)
	}

	// A node that has waited in vain says so when it stores the role.
	err = applyBehind(t.Context(), t, server, folder(2), func(w http.ResponseWriter, r *http.Request) bool {
		if stores(r, "/schema") {
			t.Error("the schema changes although the group hasn't taken the role")
		}
		return stores(r, "/roles/r") && lags(w)
	})
	if cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), "the group bank doesn't take the role") {
		t.Errorf("got %v", err)
	}
}

func TestSlowAConfigReaderLearnsNothingOfHiddenValues(t *testing.T) {
	t.Parallel()
	server, admin := securedNode(t, jobsSchema)
	hook := startServer(t, func(http.ResponseWriter, *http.Request) {})
	folder := func(variable, pin string) string {
		path := "?pin=" + pin
		if pin == "(hidden)" {
			path = pin
		}
		return configFolder(t, t.TempDir(), "tasks/t.yaml", fmt.Sprintf("{group: bank, run: [idle], env: {%s: '%s'}}", variable, pin),
			"groups/bank/consumers/jobs/c.yaml", fmt.Sprintf("push: {url: '%s/%s', headers: {X-Pin: '%s'}}", hook.URL, path, pin))
	}
	token := strings.TrimSpace(must(t, append([]string{"token", "create", "ci", "--role", "config-reader"}, admin...)...))
	reader := []string{"--server", server, "--token", token}
	seen := func() string {
		var shown struct {
			Env  map[string]string
			Push any
		}
		decode(t, wantOutcome(t, reader, 0, "PIN", "task", "get", "t", "-o", "json"), &shown)
		decode(t, wantOutcome(t, reader, 0, "X-Pin", "consumer", "get", "bank", "jobs", "c", "-o", "json"), &shown)
		return fmt.Sprint(shown)
	}
	wantOutcome(t, admin, 0, "", "apply", folder("PIN", "1111"), "--yes")
	first := seen()
	wantOutcome(t, admin, 0, "", "apply", folder("PIN", "2222"), "--yes")
	if second := seen(); first != second {
		t.Errorf("the answers depend on the value: %s and %s", first, second)
	}

	const unchecked = "can't compare: consumer bank/jobs/c (/push/headers/X-Pin, /push/url), task t (/env/PIN)"
	for _, guess := range []string{"1111", "2222"} {
		wantOutcome(t, reader, 1, unchecked, "apply", folder("PIN", guess), "--check")
		wantOutcome(t, reader, 0, "2 not fully compared", "apply", folder("PIN", guess), "--check", "--skip-hidden")
	}
	wantOutcome(t, reader, 1, "differs from the folder in: task t", "apply", folder("CODE", "2222"), "--check", "--skip-hidden")
	wantOutcome(t, reader, 0, "0 to change, 2 unchanged\n", "apply", folder("PIN", "(hidden)"), "--check")
	wantOutcome(t, admin, 0, "0 to change, 2 unchanged\n", "apply", folder("PIN", "2222"), "--check")
	// What an export would write into a file is compared.
	plain := func(level, path string) string {
		return configFolder(t, t.TempDir(), "tasks/t.yaml", fmt.Sprintf("{group: bank, run: [idle], env: {LEVEL: %s}}", level),
			"groups/bank/consumers/jobs/c.yaml", fmt.Sprintf("push: {url: '%s/%s'}", hook.URL, path))
	}
	wantOutcome(t, admin, 0, "", "apply", plain("debug", "jobs"), "--yes")
	wantOutcome(t, reader, 0, "0 to change, 2 unchanged\n", "apply", plain("debug", "jobs"), "--check")
	wantOutcome(t, reader, 1, "differs from the folder in: consumer bank/jobs/c, task t", "apply", plain("info", "work"), "--check")
	wantOutcome(t, reader, 1, "differs from the folder in: task t", "apply", plain("(hidden)", "jobs"), "--check")
	wantOutcome(t, admin, 2, "needs --check", "apply", folder("PIN", "2222"), "--skip-hidden")
}
