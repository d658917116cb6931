package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemachange"
)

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
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", filepath.Join(t.TempDir(), "cluster"), "--port", fmt.Sprint(freePort(t, 1)))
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
		wantShown(t, cli.ExitRefused, `without --drops=refuse, and with schema apply --if-match '"`, "schema", "apply", "g", mixed, "--drops=refuse")
		wantShown(t, cli.ExitRefused, "leave out --breaks=refuse", "schema", "check", "g", schemaFile(t, renamed), "--breaks=refuse")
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
		wantShown(t, cli.ExitDone, "", "schema", "restore", "g", "t.note")
	})
	t.Run("upgrade is refused for a dependant", func(t *testing.T) {
		// Early languages take this result for a list of ints.
		file := schemaFile(t, `procedures: {pick: {params: {more: json}, return: "[1] + params.more"}}`)
		wantShown(t, cli.ExitDone, "", "group", "create", "old", "--copies", "1")
		wantShown(t, cli.ExitDone, "", "schema", "apply", "old", file)
		wantShown(t, cli.ExitDone, "", "schema", "apply", "old", file, "--language", "1")
		const broken = "procedures.pick: the result changes"
		wantShown(t, cli.ExitRefused, "old: breaks_dependants: "+broken, "schema", "upgrade", "old", "--breaks=refuse")
		wantParts(t, wantShown(t, cli.ExitDone, "old: warning: "+broken, "schema", "upgrade", "old"), "switched from 1")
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

func TestReadingAcrossABreakOfOffsetsNamesTheFlag(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("offset") == "4" {
			w.Header().Set("Content-Type", "application/x-ndjson")
			fmt.Fprintln(w, `{"id": "m", "offset": 4, "revision": 9, "value": 1}`)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"status": 409, "code": "unknown_revision", "outcome": "not_applied", "detail": "read the messages since that break with from=7"}`)
	}))
	defer server.Close()
	var shown strings.Builder
	code := execute([]string{"topic", "read", "g", "q", "--offset", "4", "--follow", "--server", server.URL}, nil, &shown, &shown)
	if text := shown.String(); code != cli.ExitRefused || !strings.HasPrefix(text, "4  ") || !strings.HasSuffix(text, "with --from=7\n") {
		t.Errorf("exit code %d\n%s", code, text)
	}
}
