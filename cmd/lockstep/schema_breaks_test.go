package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/engine/lang"
)

func TestCommandsShowWhatAChangeBreaks(t *testing.T) {
	t.Parallel()
	info := startOneNode(t)
	server := []string{"--server", info.Nodes[0].HTTP}
	script := func(code int, text string, args ...string) {
		t.Helper()
		var shown strings.Builder
		if got := execute(append(args, server...), strings.NewReader(""), &shown, &shown); got != code || !strings.Contains(shown.String(), text) {
			t.Fatalf("%v: exit code %d, want %d and %q in\n%s", args, got, code, text, &shown)
		}
	}
	person := func(line string, code int, text string, args ...string) {
		t.Helper()
		if got, shown := typed(t, line, append(args, server...)...); got != code || !strings.Contains(shown, text) {
			t.Fatalf("%v: exit code %d, want %d and %q in\n%s", args, got, code, text, shown)
		}
	}
	const table = "tables: {t: {key: [id], columns: {id: {type: int}, at: {type: timestamp, default: tx.now}}%s}}\n"
	const calls = `procedures: {bill: {steps: [{insert: {table: t, row: {id: 1}}}, {later: {id: "'r'", in: 1h, call: %s}}]}, %[1]s: {return: "1"}}`
	plain := fmt.Sprintf(table, "")
	old, renamed := schemaFile(t, plain+fmt.Sprintf(calls, "remind")), schemaFile(t, plain+fmt.Sprintf(calls, "notify"))
	script(cli.ExitDone, "", "group", "create", "g", "--copies", "1")
	script(cli.ExitDone, "applied", "schema", "apply", "g", old)
	script(cli.ExitDone, "", "tx", "g", "bill")

	script(cli.ExitDone, "delayed call", "schema", "check", "g", renamed)
	script(cli.ExitRefused, "delayed call", "schema", "check", "g", renamed, "--breaks=refuse")
	script(cli.ExitRefused, "give --breaks=allow", "schema", "apply", "g", renamed, "--breaks=refuse", "--yes")
	script(cli.ExitUsage, "write allow or refuse", "schema", "apply", "g", renamed, "--breaks=no")
	person("no", cli.ExitUsage, "delayed call", "schema", "apply", "g", renamed)
	script(cli.ExitRefused, "give --breaks=allow", "schema", "apply", "g", renamed)
	script(cli.ExitRefused, "give --breaks=allow", "schema", "apply", "g", renamed, "--drops=allow")
	script(cli.ExitDone, "g: breaks: procedures.remind: it can no longer be called", "schema", "apply", "g", renamed, "--breaks=allow")
	person("g", cli.ExitDone, "g: applied", "schema", "apply", "g", old)

	expiring := schemaFile(t, fmt.Sprintf(table, ", expires: at"))
	script(cli.ExitRefused, "drops_data", "schema", "apply", "g", expiring, "--drops=refuse")
	script(cli.ExitRefused, "give --drops=allow", "schema", "apply", "g", expiring)
	person("no", cli.ExitUsage, "has passed: 1 row at once, and 0 later", "schema", "apply", "g", expiring)

	lines := func(from, more string) string {
		return schemaFile(t, strings.TrimSuffix(plain, "}\n")+", lines: {key: [id], columns: {id: {type: int, references: t}, net: {type: int"+from+"}}}}\n"+more)
	}
	const cents = ", from: old.net * 100"
	fix := func(n string) string { return "procedures: {fix: {params: {id: int}, return: '" + n + "'}}\n" }
	script(cli.ExitDone, "applied", "schema", "apply", "g", lines("", fix("1")), "--yes")
	script(cli.ExitDone, "run 1 finished", "schema", "run", "g", "fix", "--over", "t")
	script(cli.ExitRefused, "whose values are replaced", "schema", "apply", "g", lines(cents, ""), "--breaks=allow")
	script(cli.ExitDone, "applied", "schema", "apply", "g", lines(cents, ""), "--drops=allow", "--breaks=allow")
	script(cli.ExitDone, "applied", "schema", "apply", "g", lines("", fix("2")))
	script(cli.ExitDone, "doesn't run again", "schema", "apply", "g", lines(cents, fix("2")))
	script(cli.ExitDone, "old.net * 100", "schema", "show", "g")
	script(cli.ExitDone, "fix (dropped)", "schema", "show", "g")
	script(cli.ExitRefused, "Add --again", "schema", "run", "g", "fix", "--over", "t")
	script(cli.ExitDone, "run 2 finished", "schema", "run", "g", "fix", "--over", "t", "--again")
	script(cli.ExitDone, "applied", "schema", "apply", "g", lines(cents, fix("(2)")))
	script(cli.ExitRefused, "--keep-finished", "schema", "run", "g", "fix", "--over", "t")
	script(cli.ExitDone, "run 2 finished", "schema", "run", "g", "fix", "--over", "t", "--keep-finished")
	script(cli.ExitDone, "run 1 finished", "schema", "run", "g", "fix", "--over", "lines", "--keep-finished")
	script(cli.ExitUsage, "leave out", "schema", "run", "g", "fix", "--over", "t", "--keep-finished", "--again")
	script(cli.ExitRefused, "id is part of the key", "schema", "check", lines("", fix("2")+"schedules: {s: {every: 1h, call: fix, over: t, params: {id: 1}}}"))
	script(cli.ExitDone, "applied", "schema", "apply", "g", schemaFile(t, plain), "--yes")
	script(cli.ExitDone, "without its references", "schema", "restore", "g", "lines", "--yes")

	script(cli.ExitDone, "applied", "schema", "apply", "g", schemaFile(t, "tables: {}"), "--yes")
	script(cli.ExitUsage, "--yes", "schema", "purge", "g", "t")
	script(cli.ExitDone, "g: purged t", "schema", "purge", "g", "t", "--yes")
	script(cli.ExitRefused, "not_found", "schema", "restore", "g", "t")

	script(cli.ExitDone, "applied", "schema", "apply", "g", schemaFile(t, "tables: {}"), "--language", "1", "--yes")
	script(cli.ExitDone, "earlier one: g (1)", "status", "--check")
	script(cli.ExitDone, "LANGUAGE\ng ", "cluster", "format")
	script(cli.ExitRefused, "has 1. Switch it with its current schema: lockstep schema upgrade", "schema", "apply", "g", schemaFile(t, "topics: {q: {}}"))
	script(cli.ExitUsage, "either", "schema", "upgrade")
	script(cli.ExitDone, fmt.Sprint("g: switched from 1 to language version ", lang.NewestVersion), "schema", "upgrade", "--all")
	script(cli.ExitDone, "No group", "schema", "upgrade", "--all")
	script(cli.ExitDone, fmt.Sprint("g: has language version ", lang.NewestVersion), "schema", "upgrade", "g", "--language", "2")
}

func TestFilesRevealDeletionsAndBreaksOfTheFeed(t *testing.T) {
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int%s}}}}\ntopics: {q: {retain: {age: %s}}}"
	old := schemaFile(t, fmt.Sprintf(doc, "", "2h"))
	for _, c := range []struct {
		from, age, flag string
		code            int
		text            string
	}{
		{"", "1h", "--output=table", cli.ExitDone, "warns    topics.q.retain, readers lose the messages older than 1h"},
		{`, from: "old.n * 2"`, "2h", "--output=table", cli.ExitDone, "warns    tables.t.columns.n, readers of the feed"},
		{`, from: "old.n * 2"`, "2h", "--breaks=refuse", cli.ExitRefused, "breaks readers of the feed"},
	} {
		var shown strings.Builder
		code := execute([]string{"schema", "check", schemaFile(t, fmt.Sprintf(doc, c.from, c.age)), "--against", old, c.flag}, strings.NewReader(""), &shown, &shown)
		if code != c.code || !strings.Contains(shown.String(), c.text) {
			t.Errorf("%+v: exit code %d\n%s", c, code, &shown)
		}
	}
}

func TestAPersonCanApplyASchemaAtAnEarlierVersion(t *testing.T) {
	earlier := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("breaks") {
			refusal(w, 400, "malformed", "\"breaks\" is not a parameter of this request")
			return
		}
		fmt.Fprint(w, `{"group": "g", "version": 2, "changed": true}`)
	})
	for _, yes := range []string{"--yes=false", "--yes"} {
		if code, shown := typed(t, "", "schema", "apply", "g", schemaFile(t, "tables: {}"), "--server", earlier.URL, yes); code != cli.ExitDone {
			t.Errorf("%s: exit code %d\n%s", yes, code, shown)
		}
	}
}

// wantShown runs a command as a script would, and returns its standard output.
func wantShown(t *testing.T, code int, onError string, args ...string) string {
	t.Helper()
	var out, errs strings.Builder
	if got := execute(args, strings.NewReader(""), &out, &errs); got != code || !strings.Contains(errs.String(), onError) {
		t.Fatalf("%v: exit code %d, want %d and %q in\n%s%s", args, got, code, onError, &out, &errs)
	}
	return out.String()
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

func TestARefusedSchemaChangeShowsItsPlanAndTheWayOn(t *testing.T) {
	info := startOneNode(t)
	t.Setenv("LOCKSTEP_SERVER", info.Nodes[0].HTTP)
	const (
		table = "tables: {t: {key: [id], columns: {id: {type: int}, at: {type: timestamp, default: tx.now}%s}%s}}\n"
		calls = `procedures: {bill: {steps: [{later: {id: "'r'", in: 1h, call: %s}}]}, %[1]s: {return: "1"}}`
	)
	kept := fmt.Sprintf(table, ", note: {type: string, optional: true}", "")
	first, renamed := kept+fmt.Sprintf(calls, "remind"), kept+fmt.Sprintf(calls, "notify")
	mixed := schemaFile(t, fmt.Sprintf(table, "", ", expires: at")+fmt.Sprintf(calls, "remind"))
	wantShown(t, cli.ExitDone, "", "group", "create", "g", "--copies", "1")
	wantShown(t, cli.ExitDone, "", "schema", "apply", "g", schemaFile(t, first))
	wantShown(t, cli.ExitDone, "", "tx", "g", "bill")

	t.Run("errors name flags", func(t *testing.T) {
		wantShown(t, cli.ExitRefused, "give --drops=allow", "schema", "apply", "g", mixed, "--drops=refuse")
		wantShown(t, cli.ExitRefused, "give --breaks=allow", "schema", "check", "g", schemaFile(t, renamed), "--breaks=refuse")
	})
	t.Run("check prints the plan", func(t *testing.T) {
		wantParts(t, wantShown(t, cli.ExitRefused, "drops_data", "schema", "check", "g", mixed, "--drops=refuse"),
			"g: refused, nothing was changed\n", "  deletes  tables.t.expires", "  drops    tables.t.columns.note")
		wantParts(t, wantShown(t, cli.ExitRefused, "drops_data", "schema", "check", "g", mixed, "--drops=refuse", "-o", "json"), `"lost":[`)
		wantParts(t, wantShown(t, cli.ExitRefused, "breaks_dependants", "schema", "check", "g", schemaFile(t, renamed), "--breaks=refuse"),
			`  breaks   the pending delayed call "r"`, "  adds     procedures.notify")
	})
	t.Run("dev lists dependants", func(t *testing.T) {
		var shown strings.Builder
		schemachange.MakeOffer(t.Context(), &cli.App{Err: &shown}, schemachange.Offer{Server: info.Nodes[0].HTTP, Group: "g", File: "new.yaml", Document: []byte(renamed)}, false)
		wantParts(t, shown.String(), `  breaks   the pending delayed call "r" of remind will fail`)
		if n := strings.Count(shown.String(), "it can no longer be called"); n != 1 {
			t.Errorf("what the files reveal is listed %d times:\n%s", n, &shown)
		}
	})
	t.Run("each loss has its way back", func(t *testing.T) {
		_, shown := typed(t, "g", "schema", "apply", "g", mixed)
		wantParts(t, shown, "To get t.note back within a day: lockstep schema restore g t.note\nThe rest is not kept.", "lockstep group fork g@", "g: applied")
		wantShown(t, cli.ExitDone, "", "schema", "restore", "g", "t.note", "--yes")
	})
	t.Run("upgrade is refused for a dependant", func(t *testing.T) {
		// Early languages take this result for a list of ints.
		file := schemaFile(t, `procedures: {pick: {params: {more: json}, return: "[1] + params.more"}}`)
		wantShown(t, cli.ExitDone, "", "group", "create", "old", "--copies", "1")
		wantShown(t, cli.ExitDone, "", "schema", "apply", "old", file)
		wantShown(t, cli.ExitDone, "", "schema", "apply", "old", file, "--language", "1", "--yes")
		const broken = "procedures.pick: the result changes"
		wantShown(t, cli.ExitRefused, broken, "schema", "upgrade", "old")
		wantParts(t, wantShown(t, cli.ExitDone, "old: breaks: "+broken, "schema", "upgrade", "old", "--breaks=allow"), "switched from 1")
	})
	t.Run("dev reads the token file", func(t *testing.T) {
		token := filepath.Join(t.TempDir(), "admin.token")
		wantShown(t, cli.ExitDone, "", "auth", "enable", "--out", token)
		t.Setenv("LOCKSTEP_TOKEN_FILE", token)
		var shown strings.Builder
		schemachange.MakeOffer(t.Context(), &cli.App{In: strings.NewReader("y\n"), Err: &shown}, schemachange.Offer{Server: info.Nodes[0].HTTP, Group: "old", File: "new.yaml", Document: []byte(first)}, true)
		wantParts(t, shown.String(), "old: applied")
	})
}
