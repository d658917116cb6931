package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

func TestSchemaRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", filepath.Join(dir, "cluster"), "--port", fmt.Sprint(freePort(t, 1)))
	want := func(text string, args ...string) string {
		t.Helper()
		out := must(t, append(args, "--server", info.Nodes[0].HTTP)...)
		if !strings.Contains(out, text) {
			t.Fatalf("%v: want %q in %s", args, text, out)
		}
		return out
	}
	file := func(name, text string) string { return writeFileIn(t, dir, name, text) }
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}%s}}}"
	want("", "group", "create", "g", "--copies", "1")
	want("applied", "schema", "apply", "g", file("wide", fmt.Sprintf(doc, ", city: {type: string}")))
	want("", "import", "g", "t", file("t.csv", "id,city\n1,Oslo\n"))
	want("drops", "schema", "apply", "g", file("narrow", fmt.Sprintf(doc, "")), "--drops=allow")
	want("UNTIL\nt.city", "schema", "show", "g")
	shown := want("kept_until", "schema", "show", "g", "-o", "yaml", "--types")
	want("the schema that the group has", "schema", "apply", "g", file("shown", shown))
	want("", "import", "g", "t", file("later.csv", "id\n2\n"))
	restored := want("restored t.city as town\nThe column is now optional", "schema", "restore", "g", "t.city", "--as", "town", "--yes")
	wantParts(t, restored, `from: "old.town == null ? '' : old.town"`)
	want("Oslo", "sql", "g", "select town from t")
	want("dropped column t.city", "changes", "g", "--from", "0", "--once", "-o", "table")

	// The row without the column is gone again, so the column stays required.
	want("", "group", "create", "h", "--copies", "1")
	want("applied", "schema", "apply", "h", filepath.Join(dir, "wide"))
	want("drops", "schema", "apply", "h", filepath.Join(dir, "narrow"), "--drops=allow")
	want("", "import", "h", "t", filepath.Join(dir, "later.csv"))
	want("", "tx", "h", "--file", file("delete.json", `{"steps": [{"delete": {"table": "t", "key": [2]}}]}`))
	want("restored t.city\nAdd it", "schema", "restore", "h", "t.city", "--breaks=allow")
}

const runSchema = `
tables:
  t: {columns: {id: {type: int}, v: {type: int, default: 0}}, key: [id]}
procedures:
  add:
    params: {id: int, v: int, by: int}
    steps:
      - update: {table: t, key: [params.id], set: {v: params.v + params.by + 0 / (params.id - 2990)}}
`

// The run is killed, continued by two processes at once, and stopped by a failing row.
func killAndContinueRun(t *testing.T, info dev.Info, cl *client.Client) {
	server := "--server=" + addresses(info)
	csv := []byte("id\n")
	for i := range 3000 {
		csv = fmt.Appendln(csv, i)
	}
	schema, rows := schemaFile(t, runSchema), tempFile(t, "rows.csv", string(csv))
	must(t, "group", "create", "runs", "--copies=3", server)
	must(t, "schema", "apply", "runs", schema, server)
	must(t, "import", "runs", "t", rows, server)
	start := func(args ...string) *process {
		p := &process{t: t, cmd: command(t, append([]string{"schema", "run", "runs", "add", "--over", "t", server}, args...)...)}
		p.cmd.Stdout, p.cmd.Stderr = &p.errs, &p.errs
		if err := p.cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.end(syscall.SIGKILL) })
		return p
	}
	ends := func(p *process, code int, text string) {
		t.Helper()
		if got := p.end(0); got != code || !strings.Contains(p.errs.String(), text) {
			t.Fatalf("exit code %d, want %d and %q:\n%s", got, code, text, &p.errs)
		}
		t.Log(&p.errs)
	}
	ends(start(), cli.ExitRefused, `t has no column "by"`)
	p := start("by:=1", "--batch=1")
	wait.Until(t, "the first rows", func() (string, bool) {
		got, err := cl.RunOver(t.Context(), "runs", &client.OverBatch{Table: "t", Procedure: "add", Params: map[string]any{"by": 1}})
		return fmt.Sprint(got, err), err == nil && got.Called > 0
	})
	p.end(syscall.SIGKILL)
	ends(start("by:=1", "--status"), cli.ExitDone, "run 1 is unfinished")
	ends(start("by:=2"), cli.ExitRefused, "other params")
	ends(start("by:=2"), cli.ExitRefused, "finished rows again")
	for _, p := range []*process{start("by:=1", "--batch=50"), start("by:=1", "--batch=50", "--again")} {
		ends(p, cli.ExitRefused, "stopped at row [2990]")
	}
	ends(start("by:=1", "--skip-failed"), cli.ExitDone, "skipped row [2990]")
	ends(start("by:=1"), cli.ExitRefused, "Add --again")
	ends(start("by:=1", "--keep-finished"), cli.ExitDone, "run 1 finished")
	ends(start("by:=10", "--again"), cli.ExitRefused, "run 2 is unfinished: 2990 called")
	ends(start("by:=100", "--restart", "--skip-failed"), cli.ExitDone, "2999 called, 1 skipped")
	if got := must(t, "sql", "runs", server, "select count(*) from t where v = iif(id < 2990, 111, 101)"); !strings.Contains(got, "2999") {
		t.Errorf("rows that each run changed once: %s", got)
	}
}

// The script turns authentication on, so it needs its own cluster.
func TestTopicsInSchemasAndRoles(t *testing.T) {
	t.Parallel()
	info, _ := startImportCluster(t)
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/schematopics.txtar"}, RequireExplicitExec: true,
		Setup: useServers(cli.SplitList(addresses(info))[0]),
	})
}
