package bench

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/trial"
)

// plantedRuns turns TestEachCheckFindsItsBug on.
var plantedRuns = flag.Bool("planted", false, "run a program with a planted bug for each check: minutes")

// plant is a bug: a text in the program's sources and its replacement, which only the compiler
// sees. An environment variable activates it at runtime.
type plant struct {
	name    string // value of the environment variable
	file    string
	was, is string
	script  string   // of a storm; empty: RunChaos without kills
	finds   []string // the checks that must find it
}

func plants() []plant {
	const put = "func (e *executor) Put(t *schema.Table, key []value.Value, row, old value.Value) (*program.Abort, error) {\n"
	const scan = "func (v *View) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {\n"
	// Queries don't return the newest row.
	const missing = "\tif planted == \"newest\" && t.Name == \"elements\" {\n\t\tvar held []value.Value\n\t\tall := visit\n" +
		"\t\tvisit = func(row value.Value) bool {\n\t\t\theld = append(held, row)\n\t\t\treturn len(held) < 2 || all(held[len(held)-2])\n\t\t}\n\t}\n"
		// A transfer adds money to an account. Columns are in the order of their names, so the balance is first.
	const credit = `t.Name == "accounts" && !old.IsNull() && row.Field(0).Int() > old.Field(0).Int()`
	some := func(bug, which string) string {
		return put + "\tif planted == \"" + bug + "\" && e.tx.Revision%10 == 7 && " + which + " {\n\t\treturn nil, nil\n\t}\n"
	}
	const deliver, oneKill = "router/across/driver/deliver.go", "1 0s 5s kill 4\n"
	const decide, clone, mark = "\top := decision.Operation()\n", "\tr = r.Clone()\n", "\t\ts.holders[mark] = append(s.holders[mark], p)\n"
	// The other groups presume that some committed attempts have aborted.
	const lost = "\tif planted == \"decision\" && r.Attempt < \"C\" {\n\t\top = participant.Decide{Attempt: r.Attempt}.Operation()\n\t}\n"
	// The answer doesn't wait until the other groups have applied the decision.
	const early = "\tif planted == \"early\" {\n\t\tgo func(ctx context.Context, r *coordinator.Record) {\n" +
		"\t\t\tif pause(ctx, 10) && d.deliver(ctx, r) == nil {\n\t\t\t\td.finishLater(r, d.groups.Era(ctx))\n\t\t\t}\n\t\t}(context.Background(), r.Clone())\n\t\treturn r, nil\n\t}\n"
	const unmarked = "\t\tif planted == \"mark\" && (mark.Kind == OnTable || mark.Kind == OnRow) {\n\t\t\tcontinue\n\t\t}\n"
	// A batch of reads takes the last read index instead of asking for a new one.
	const ask = "if q.indexed = s.linearize("
	const reuse = "if old, ok := f.rounds.recent(time.Minute); ok && planted == \"reused\" {\n\t\t\tq.indexed = s.reach(f, old, late) == nil\n\t\t} else "
	return []plant{
		{"decision", deliver, decide, decide + lost, oneKill, []string{"across_atomic", "across_total"}},
		{"early", deliver, clone, clone + early, oneKill, []string{"across_visible"}},
		{"mark", "engine/across/participant/marks.go", mark, unmarked + mark, oneKill, []string{"across_total"}},
		{"money", "engine/executor_rows.go", put, some("money", credit), "", []string{"money_conserved"}},
		{"newest", "engine/scan.go", scan, scan + missing, "", []string{"serialisable"}},
		{"copy", "engine/executor_rows.go", put, some("copy", `t.Name == "ledger" && slices.Contains(os.Args, "n2")`), "", []string{"digests_equal"}},
		{"twice", "engine/apply.go", "\tcase ok:\n\t\treturn true, outcome.Reply{Kind: outcome.Duplicate", "\tcase ok && planted != \"twice\":\n\t\treturn true, outcome.Reply{Kind: outcome.Duplicate", "", []string{"committed_once"}},
		{"stale", "router/read.go", "\treturn s.linearize(f, deadline, earlier(", "\tif planted == \"stale\" {\n\t\treturn nil\n\t}\n\treturn s.linearize(f, deadline, earlier(", "1 0s 5s deaf 2\n2 0s 5s deaf 3\n", []string{"linearizable", "serialisable"}},
		{"reused", "router/batch_reads.go", ask, reuse + ask, "1 0s 5s deaf 2\n2 0s 5s deaf 3\n", []string{"linearizable", "reads_fresh"}},
		{"session", "router/read.go", "\t\tp := s.reachRevision(f, c.revision, deadline)", "\t\tif planted == \"session\" {\n\t\t\treturn nil\n\t\t}\n\t\tp := s.reachRevision(f, c.revision, deadline)", "1 0s 2s deaf 2\n2 0s 2s deaf 3\n", []string{"sessions_monotonic"}},
		{"fence", "engine/program/each.go", "\treturn &Abort{Code: CodeFenced, Step: s.at, Message: \"the task \"", "\tif planted == \"fence\" {\n\t\treturn nil, nil\n\t}\n\treturn &Abort{Code: CodeFenced, Step: s.at, Message: \"the task \"", "1 0s 5s kill 4\n", []string{"holders_apart"}},
	}
}

// plantAll returns the compiler's overlay file, which replaces the sources by copies with all bugs.
func plantAll(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{}
	for _, p := range plants() {
		if texts[p.file] == "" {
			raw, err := os.ReadFile(filepath.Join(root, p.file))
			if err != nil {
				t.Fatal(err)
			}
			texts[p.file] = string(raw)
		}
		if strings.Count(texts[p.file], p.was) != 1 {
			t.Errorf("%s: the bug %s no longer fits: the file must contain %q exactly once", p.file, p.name, p.was)
		}
		texts[p.file] = strings.Replace(texts[p.file], p.was, p.is, 1)
		folder := filepath.Dir(p.file)
		texts[folder+"/planted.go"] = "package " + filepath.Base(folder) + "\n\nimport \"os\"\n\nvar planted = os.Getenv(\"PLANTED\")\n"
	}
	if t.Failed() {
		t.FailNow()
	}
	overlay := map[string]map[string]string{"Replace": {}}
	for file, text := range texts {
		if strings.Contains(text, "os.Args, \"n2\"") { // the bugs need these imports
			for _, name := range []string{"os", "slices"} {
				if line := "\t\"" + name + "\"\n"; !strings.Contains(text, line) {
					text = strings.Replace(text, "import (\n", "import (\n"+line, 1)
				}
			}
		}
		place := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(place, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		overlay["Replace"][filepath.Join(root, file)] = place
	}
	doc, err := json.Marshal(overlay)
	if err != nil {
		t.Fatal(err)
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, doc, 0o600); err != nil {
		t.Fatal(err)
	}
	return list
}

// buildPlanted runs go build on the sources with all bugs.
func buildPlanted(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command("go", append([]string{"build", "-overlay", plantAll(t)}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// Whoever moves or changes the code of a bug learns it here, and needn't wait for "make planted".
func TestTheBugsFitTheSources(t *testing.T) { plantAll(t) }

// The bugs use names of the code around them, so a renaming can break them too.
func TestSlowTheBugsCompile(t *testing.T) {
	var packages []string
	for _, p := range plants() {
		packages = append(packages, "lockstep/"+filepath.Dir(p.file))
	}
	buildPlanted(t, packages...)
}

// For each check there is a bug in the program itself that only this check finds. "make planted"
// runs them all.
func TestEachCheckFindsItsBug(t *testing.T) {
	if !*plantedRuns {
		t.Skip("it builds a program for each bug; make planted runs it")
	}
	binary := filepath.Join(t.TempDir(), "lockstep")
	buildPlanted(t, "-o", binary, "lockstep/cmd/lockstep")
	for _, p := range append(plants(), plant{name: "none", script: "1 0s 2s deaf 2\n"}, plant{name: "nothing"}) {
		t.Run(p.name, func(t *testing.T) {
			t.Setenv("PLANTED", p.name)
			ctx := benchtest.Context(t)
			checks, err := p.run(ctx, cluster.Config{Binary: binary, Dir: benchtest.Folder(t), Group: "planted"})
			var failed *check.Error
			if err != nil && !errors.As(err, &failed) {
				t.Fatal(err)
			}
			t.Log(err)
			found := map[string]bool{}
			for _, c := range checks {
				found[c.Name] = !c.OK
			}
			for _, name := range p.finds {
				if !found[name] {
					t.Errorf("%s did not find the bug %s", name, p.name)
				}
			}
			if len(p.finds) == 0 && err != nil {
				t.Errorf("a check fails without a bug: %v", err)
			}
		})
	}
}

// run makes a run in which the bug has an effect.
func (p *plant) run(ctx context.Context, c cluster.Config) (check.Results, error) {
	if p.script == "" {
		result, err := trial.RunChaos(ctx, trial.ChaosConfig{Cluster: c, Transfers: 20_000, Connections: 4, Batch: 50, Accounts: 100, KillEvery: time.Hour, Seed: 1})
		if result == nil {
			return nil, err
		}
		return result.Checks, err
	}
	script, err := trial.ParseStorm(strings.NewReader(p.script))
	if err != nil {
		return nil, err
	}
	result, err := trial.RunStorm(ctx, trial.StormConfig{Cluster: c, Time: time.Minute, Longest: 5 * time.Second, Script: script, Connections: 4, Accounts: 100, Seed: 1})
	if result == nil {
		return nil, err
	}
	return result.Checks, err
}
