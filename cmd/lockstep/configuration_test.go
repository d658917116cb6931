package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/configuration"
)

func TestSlowAConfigurationMovesBetweenClusters(t *testing.T) {
	t.Parallel()
	warehouse := "LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse=postgres://app:hunter2@" + freeAddress(t) + "/app"
	_, source := startDevWith(t, []string{warehouse}, "--allow-deploy", "--nodes", "1", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)))
	target := startOneNode(t, "--allow-deploy", "--group", "other")
	hook := startServer(t, func(http.ResponseWriter, *http.Request) {})
	testscript.Run(t, testscript.Params{
		Dir: "testdata/configuration", RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("SOURCE", addresses(source))
			e.Setenv("TARGET", addresses(target))
			e.Setenv("HOOK", hook.URL)
			return nil
		},
	})
}

func TestSlowEndingARequireNeedsConsent(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t))
	testscript.Run(t, testscript.Params{
		Dir: "testdata/labels", RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", server)
			return nil
		},
	})
}

// configFolder writes pairs of a path and a text.
func configFolder(t *testing.T, dir string, files ...string) string {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		writeFile(t, path, files[i+1])
	}
	return dir
}

func TestSlowApplyLosesNothingByComputingAColumnAgain(t *testing.T) {
	t.Parallel()
	const document = "{functions: {f: {params: {n: int}, expr: n * %d}}, tables: {t: {key: [id], columns: {id: {type: int}, c: {type: int, computed: f(row.id)}}}}}"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(document, 2))))
	dir := configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(document, 3))
	if code, out, errs := outcome(t, "apply", dir, "--yes", "--server", server); code != 0 || !strings.Contains(out+errs, "columns.c: it is computed again") {
		t.Errorf("got exit code %d, %q and %q", code, out, errs)
	}
}

func TestSlowApplyBreaksNoRoleThatItCorrects(t *testing.T) {
	t.Parallel()
	const document = "tables: {t: {key: [id], columns: {id: {type: int}, %s}}}"
	const role = "{role: r, group: bank, read: [{table: t, when: %s}]}"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(document, "a: {type: int}"))))
	folder := func(column, when string) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(document, column), "roles/r.yaml", fmt.Sprintf(role, when))
	}
	must(t, "apply", folder("b: {type: int, renamed_from: a}", "row.a > 0"), "--yes", "--server", server)
	for when, broken := range map[string]bool{"row.a > 0": true, "row.a > 1": true, "row.b > 0": false} {
		_, out, errs := outcome(t, "apply", folder("b: {type: int}", when), "--dry-run", "--server", server)
		if strings.Contains(out, "will permit nothing") != broken || !strings.Contains(out, "the old name a stops working") {
			t.Errorf("with %s: got %q and %q", when, out, errs)
		}
	}
}

const jobsSchema = "{topics: {jobs: {value: int}}}"

func TestSlowApplyKeepsWhatHasChangedSinceItsPlan(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, jobsSchema)))
	cl := connect(t, server)
	for _, c := range []struct {
		file, text string
		isNew      bool
	}{
		{"groups/bank/group.yaml", "{copies: 1, settings: {heartbeat_retries: 1%d}}", false},
		{"groups/bank/schema.yaml", "{topics: {jobs: {value: int}}, procedures: {p: {return: '%d'}}}", false},
		{"groups/bank/consumers/jobs/c.yaml", "attempts: %d", true},
		{"roles/r.yaml", "{role: r, emit: [t%d]}", true},
		{"policies/p.yaml", "{policy: p, task: t, priority: %d}", true},
		{"tasks/t.yaml", "{group: bank, payload: %d}", true},
	} {
		version := func(n int) string { return configFolder(t, t.TempDir(), c.file, fmt.Sprintf(c.text, n)) }
		for n := 1; n == 1 || n == 2 && c.isNew; n++ { // first both create it, and then both change it
			folder, err := configuration.Read(version(9))
			if err != nil {
				t.Fatal(err)
			}
			plan, err := configuration.NewPlan(t.Context(), cl, folder, configuration.Options{})
			if err != nil {
				t.Fatal(err)
			}
			theirs := version(n)
			must(t, "apply", theirs, "--yes", "--server", server)
			err = plan.Apply(t.Context(), cli.New(nil, io.Discard, io.Discard), func(*configuration.Change) {})
			if err == nil || !strings.Contains(err.Error(), "has changed since the plan was made") {
				t.Errorf("%s, round %d: got %v", c.file, n, err)
			}
			if out := must(t, "apply", theirs, "--dry-run", "--server", server); !strings.Contains(out, "0 to change") {
				t.Errorf("%s was overwritten:\n%s", c.file, out)
			}
		}
	}

	// A terminal asks, and a failure stops what may depend on it. The same command then does the rest.
	dir := configFolder(t, t.TempDir(), "groups/new/group.yaml", "copies: 1", "groups/new/schema.yaml", jobsSchema,
		"policies/far.yaml", `{policy: far, task: primary, groups: "group.name == 'new'", require: ["node.name == 'n9'"]}`, "tasks/last.yaml", "group: new")
	if code, shown := typed(t, "no", "apply", dir, "--server", server); code != cli.ExitUsage || strings.Contains(shown, "created") {
		t.Errorf("without consent: exit code %d\n%s", code, shown)
	}
	if code, shown := typed(t, "yes", "apply", dir, "--server", server); code != cli.ExitRefused || !strings.Contains(shown, "2 of 4 changes were applied") {
		t.Errorf("with a policy that no node meets: exit code %d\n%s", code, shown)
	}
	configFolder(t, dir, "policies/far.yaml", "{policy: far, task: last}")
	if out := must(t, "apply", dir, "--yes", "--server", server); !strings.HasSuffix(out, "2 to change, 2 unchanged\ncreated policy far\ncreated task last\n") {
		t.Errorf("repeated:\n%s", out)
	}
}

func TestSlowDevStartsFromAFolder(t *testing.T) {
	t.Parallel()
	dir := configFolder(t, t.TempDir(),
		"groups/shop/group.yaml", "{nodes: [db1, db2, db3], labels: {tier: gold}}", "groups/shop/schema.yaml", jobsSchema,
		"groups/shop/consumers/jobs/mailer.yaml", "mode: ordered", "groups/users/group.yaml", "copies: 5",
		"policies/far.yaml", `{policy: far, task: primary, require: ["node.name == 'db1'"]}`,
		"mirrors/reports.yaml", "{group: shop, role: reader, mirror: {target: warehouse}}")
	args := []string{"--from", dir, "--nodes", "2", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 2))}
	p, info := startDev(t, args...)
	p.errs.await(t, "left out the policy far")
	p.errs.await(t, "left out the mirror reports")
	if out := must(t, "group", "list", "--server", addresses(info)); info.Group != "shop" || strings.Contains(out, "bank") || !strings.Contains(out, "users") {
		t.Errorf("dev names the group %s, and has:\n%s", info.Group, out)
	}
	must(t, "consumer", "get", "shop", "jobs", "mailer", "--server", addresses(info))
	p.end(syscall.SIGTERM)

	// Without a terminal, another start only shows the difference. The command that it proposes works.
	configFolder(t, dir, "groups/accounts/group.yaml", "copies: 3", "groups/accounts/schema.yaml", jobsSchema, "policies/far.yaml", "{policy: far, task: t}")
	if err := os.RemoveAll(filepath.Join(dir, "mirrors")); err != nil {
		t.Fatal(err)
	}
	p, _ = startDev(t, args...)
	const advice = "To apply the folder: lockstep "
	p.errs.await(t, advice)
	_, line, _ := strings.Cut(p.errs.String(), advice)
	line, _, _ = strings.Cut(line, "\n")
	if out := must(t, append(strings.Fields(line), "--yes")...); !strings.Contains(out, "created schema accounts") {
		t.Errorf("%s:\n%s", line, out)
	}
}
