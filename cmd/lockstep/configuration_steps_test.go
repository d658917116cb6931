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
	"lockstep/router/client"
)

// cardsFolder returns one of two configurations. The procedure reads a table, and only that one is kept from others.
func cardsFolder(t *testing.T, table string) string {
	const schema = `
tables:
  notes: {key: [owner], columns: {owner: {type: string}}}
  cards: {key: [owner], columns: {owner: {type: string}}}
topics: {events: {value: string}}
procedures:
  overview: {body: "scan %s as all\nreturn ['%[1]s'] + all.map(r, r.owner)"}`
	return configFolder(t, t.TempDir(),
		"groups/bank/schema.yaml", fmt.Sprintf(schema, table),
		"groups/bank/consumers/events/c.yaml", "filter: value != '"+table+"'",
		"mirrors/m.yaml", "{group: bank, role: reader, mirror: {target: warehouse, tables: ["+table+"]}}",
		"roles/member.yaml", "{role: member, group: bank, call: [{procedure: overview, rows: {"+table+": row.owner == caller.name}}]}")
}

// applyUpTo applies a folder through a proxy that passes only some changes. It refuses the next, and
// then the run either ends at once or may clean up.
func applyUpTo(t *testing.T, server, token, dir string, changes int64, ends bool) error {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	var seen atomic.Int64
	proxy := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.URL.Query().Get("dry_run") == "true" || seen.Add(1) != changes+1 {
			if token != "" {
				r.Header.Set("Authorization", "Bearer "+token)
			}
			node.ServeHTTP(w, r)
			return
		}
		if ends {
			cancel()
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnprocessableEntity)
		fmt.Fprint(w, `{"code": "invalid", "status": 422, "detail": "refused"}`)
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

func TestSlowAnInterruptedApplyOpensNothing(t *testing.T) {
	t.Parallel()
	tables := []string{"notes", "cards"}
	warehouse := "LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse=postgres://app@" + freeAddress(t) + "/app"
	_, info := startDevWith(t, []string{warehouse}, "--schema", schemaFile(t, "topics: {events: {value: string}}"),
		"--nodes", "1", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)))
	server := addresses(info)
	admin := strings.TrimSpace(must(t, "auth", "enable", "--server", server))
	run := func(args ...string) string { return must(t, append(args, "--server", server, "--token", admin)...) }
	run("apply", cardsFolder(t, "notes"), "--yes")
	for _, table := range tables {
		run("sql", "bank", "--write", "insert into "+table+" values ('ann'), ('bob')")
	}
	ann := strings.TrimSpace(run("token", "create", "ann", "--role", "member"))
	ask := func(token, method, path, body string) string {
		_, answer := request(t, method, server+"/v1/"+path, body, "Authorization", "Bearer "+token, "Content-Type", "application/json")
		return answer
	}
	overview := func(token string) string { return ask(token, "POST", "groups/bank/query", `{"procedure": "overview"}`) }
	check := func(when string, finished bool) {
		t.Helper()
		var present struct{ Result []string }
		decode(t, overview(admin), &present)
		if seen := overview(ann); strings.Contains(seen, "bob") || finished && !strings.Contains(seen, `"ann"]`) {
			t.Errorf("%s: ann gets %s", when, seen)
		}
		for _, path := range []string{"groups/bank/topics/events/consumers/c", "tasks/m"} {
			state := ask(admin, "GET", path, "")
			paused := strings.Contains(state, `"paused":true`)
			if paused && finished || !paused && !strings.Contains(state, present.Result[0]) {
				t.Errorf("%s: the schema for %s meets %s", when, present.Result[0], state)
			}
		}
	}

	const guardSteps, all = 5, 100
	if err := applyUpTo(t, server, admin, cardsFolder(t, "cards"), guardSteps, false); !client.HasCode(err, "invalid") || !strings.Contains(err.Error(), "schema.yaml") {
		t.Errorf("the schema should be refused: %v", err)
	}
	check("after a refused schema", true)
	run("apply", cardsFolder(t, "notes"), "--check")

	for steps := int64(1); ; steps++ {
		dir := cardsFolder(t, tables[steps%2])
		interrupted := applyUpTo(t, server, admin, dir, steps, true) != nil
		check(fmt.Sprint("after step ", steps), !interrupted)
		if err := applyUpTo(t, server, admin, dir, all, true); err != nil {
			t.Fatal(err)
		}
		check(fmt.Sprint("repeated after step ", steps), true)
		run("apply", dir, "--check")
		if !interrupted {
			return
		}
	}
}

func TestSlowApplyNeedsOnlyTheGroupsOfItsFolder(t *testing.T) {
	t.Parallel()
	_, info := startDev(t, "--nodes", "3", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 3)))
	server, _, _ := strings.Cut(addresses(info), ",")
	must(t, "group", "create", "scratch", "--nodes", "n3", "--server", server)
	kill(t, info.Nodes[2].PID)
	must(t, "group", "create", "shop", "--nodes", "n1", "--server", server, "--timeout", "60s")
	dir := configFolder(t, t.TempDir(), "groups/shop/schema.yaml", jobsSchema, "roles/r.yaml", "{role: r, group: shop, append: [jobs]}", "tasks/t.yaml", "group: shop")
	out := must(t, "apply", dir, "--yes", "--server", server)
	if !strings.Contains(out, "scratch doesn't answer") || !strings.HasSuffix(out, "created role r\ncreated task t\n") {
		t.Error(out)
	}
}

func TestSlowARightThatMovesIsNeverInBothRoles(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, jobsSchema)))
	folder := func(a, b string) string {
		return configFolder(t, t.TempDir(), "roles/a.yaml", "{role: a, emit: [log, "+a+"]}", "roles/b.yaml", "{role: b, emit: [log, "+b+"]}")
	}
	for steps := range int64(4) {
		must(t, "apply", folder("order", "approve"), "--yes", "--server", server)
		_ = applyUpTo(t, server, "", folder("approve", "order"), steps, true)
		roles := must(t, "role", "list", "-o", "json", "--server", server)
		if strings.Count(roles, `"approve"`) > 1 || strings.Count(roles, `"order"`) > 1 || strings.Count(roles, `"log"`) != 2 {
			t.Errorf("after step %d: %s", steps, roles)
		}
	}
}
