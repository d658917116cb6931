package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func checkExecute(t *testing.T, server string) {
	cl := connect(t, server)
	statements := []client.Statement{
		{SQL: "insert into savings (id, balance) values (?, ?)", Params: []any{1, int64(9007199254740993)}, ExpectChanges: new(1)},
		{SQL: "update savings set balance = balance + :n returning balance", Named: map[string]any{"n": 2}},
	}
	if d, err := cl.DryRunSQL(t.Context(), "bank", statements, ""); err != nil || d.Status != "would_commit" || len(d.Rows) != 1 {
		t.Fatalf("the dry run: got %+v, %v", d, err)
	}
	for range 2 {
		var rows []struct{ Balance int64 }
		e, err := cl.Execute(t.Context(), "bank", statements, "once")
		if err != nil || e.Results[1].Scan(&rows) != nil || e.Results[0].Changes != 1 || rows[0].Balance != 9007199254740995 {
			t.Fatalf("got %+v, %+v, %v", e, rows, err)
		}
	}
	_, err := cl.Execute(t.Context(), "bank", []client.Statement{{SQL: "delete from savings", ExpectChanges: new(0)}}, "")
	if !client.HasCode(err, "unexpected_changes") {
		t.Errorf("got %v, want unexpected_changes", err)
	}
}

func checkSQLShellWrites(t *testing.T) {
	const prompt, inTransaction, noSignal = "bank> ", "bank*> ", 0
	for form, ending := range map[string]string{"json": `"already_exists"`, "csv": "nothing was committed"} {
		p, press := startSQLShell(t, "--write", "--history=", "-o", form)
		press("begin; insert into checking (id, balance) values (7, 10);\r", inTransaction)
		press("insert into checking (id, balance) values (7, 10);\r", inTransaction)
		press("commit;\r", ending, prompt)
		press("\x04")
		p.end(noSignal)
	}
	p, press := startSQLShell(t, "--write", "--history=")
	press("begin;\r", inTransaction)
	press("insert into checking (id, balance) values (1, 10);\r", "1 row changed", inTransaction)
	press("select balance + 31 as seen from checking;\r", "SEEN", "41", inTransaction)
	press("update checking set balanse = 1;\r", "no column", inTransaction)
	press("select 1;\r", "did not run", inTransaction)
	press("commit;\r", "nothing was committed", prompt)
	press("begin; select count(*) as n from checking; insert into checking (id, balance) values (6, 10);\r", "1 row changed", inTransaction)
	must(t, "sql", "bank", "--write", "insert into checking (id, balance) values (0, 10)")
	press("commit;\r", "is different now", prompt)
	press("begin; insert into checking (id, balance) values (2, 10); begin;\r", "already begun", inTransaction)
	press("commit;\r", "nothing was committed", prompt)
	press("select typo; begin;\r", "1 statement did not run", inTransaction)
	press("insert into checking (id, balance) values (5, 10);\r", inTransaction)
	press("rollback;\r", prompt)
	press("begin; insert into checking (id, balance) values (3, 10); commit;\r", "1 row changed", "committed", prompt)
	press("insert into checking (id, balance) values (4, 10);\r", "committed", prompt)
	press("begin; delete from checking;\r", inTransaction)
	press("\x04", "has no COMMIT")
	if code := p.end(noSignal); code != cli.ExitRefused {
		t.Errorf("exit code %d after an unfinished BEGIN", code)
	}
	if got := must(t, "sql", "bank", "select id from checking"); got != "ID\n0\n3\n4\n" {
		t.Errorf("got %q", got)
	}
}

// scriptedNode gives its answers in turn, and repeats the last one. An empty one breaks the connection. ids returns the ids that it has seen.
func scriptedNode(t *testing.T, answers ...string) (server string, ids func() []string) {
	var mu sync.Mutex
	var seen []string
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if !strings.HasSuffix(r.URL.Path, "/execute") {
			http.NotFound(w, r)
			return
		}
		answer, status := answers[min(len(seen), len(answers)-1)], http.StatusOK
		seen = append(seen, r.Header.Get("Idempotency-Key"))
		if answer == "" {
			panic(http.ErrAbortHandler)
		}
		_, _ = fmt.Sscanf(answer, `{"status":%d`, &status)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answer)
	})
	return "--server=" + s.URL, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(seen)
	}
}

func TestSQLNamesTheIDAfterAnUnknownOutcome(t *testing.T) {
	const committed = `{"status":"committed","revision":1,"result":[{"changes":1}]}`
	const unknown = `{"status":504,"code":"outcome_unknown","outcome":"unknown","id":"x"}`
	server, _ := scriptedNode(t, unknown)
	if code, _, errs := outcome(t, "sql", "g", "--write", "delete from t", "--id=x", server); code != cli.ExitUnavailable || !strings.Contains(errs, "add --id x") {
		t.Errorf("got exit code %d and %q", code, errs)
	}
	for _, second := range []string{unknown, ""} {
		server, ids := scriptedNode(t, committed, second)
		var out bytes.Buffer
		code := execute([]string{"sql", "g", "--write", "--timeout=1s", server}, strings.NewReader("delete from t;\ndelete from u;"), &out, &out)
		sent, text := ids(), out.String()
		if code != cli.ExitUnavailable || sent[1] != sent[0]+".2" || strings.Contains(text, sent[1]) ||
			!strings.HasPrefix(text, "If this script is interrupted, continue it with --id "+sent[0]) || !strings.Contains(text, "again with --id "+sent[0]+"\n") {
			t.Errorf("got exit code %d and %q after sending %q", code, text, sent)
		}
	}
}

func TestSQLBatchesNeverAdviseASecondRestart(t *testing.T) {
	server, _ := scriptedNode(t,
		`{"status":"committed","result":{"run":1}}`,
		`{"status":"would_commit","result":{},"batches":{"table":"t","matches":2}}`,
		`{"status":503,"code":"no_primary","outcome":"not_applied"}`)
	if _, _, errs := outcome(t, "sql", "g", "--write", "--batches", "delete from t", "--yes", "--restart", server); !strings.HasSuffix(errs, "without --restart to continue.\n") {
		t.Errorf("got %q", errs)
	}
}

func TestSQLBatchesSayWhatARestartRepeats(t *testing.T) {
	const status, preview = `{"status":"committed","result":{"run":1,"called":2}}`, `{"status":"would_commit","result":{},"batches":{"table":"t","matches":2}}`
	for want, answers := range map[string][]string{
		"changes the 2 finished rows again": {status, `{"status":"would_abort","code":"conflict"}`},
		"changes the 3 finished rows again": {status, preview, `{"status":"committed","result":{"run":1,"called":3}}`, `{"status":409,"code":"conflict","outcome":"aborted"}`},
	} {
		server, _ := scriptedNode(t, answers...)
		if _, _, errs := outcome(t, "sql", "g", "--write", "--batches", "update t set v = v + 1", "--yes", server); !strings.Contains(errs, want) {
			t.Errorf("got %q, want %q", errs, want)
		}
	}
}

func TestSQLBatchesWaitForOtherTransactions(t *testing.T) {
	server, ids := scriptedNode(t,
		`{"status":"committed","result":{"run":0}}`,
		`{"status":"would_commit","result":{},"batches":{"table":"t","matches":2}}`,
		`{"status":409,"code":"contended","outcome":"not_applied"}`,
		`{"status":"committed","result":{"run":1,"called":1}}`,
		`{"status":409,"code":"row_held","outcome":"not_applied"}`,
		`{"status":"committed","result":{"run":1,"called":2,"done":true}}`)
	code, out, errs := outcome(t, "sql", "g", "--write", "--batches", "delete from t", "--yes", server)
	if code != 0 || !strings.Contains(out, "2 rows changed") || strings.Count(errs, "waiting for other") != 2 || len(slices.Compact(ids())) != 6 {
		t.Errorf("got exit code %d, %q and %q after sending %q", code, out, errs, ids())
	}
}

func TestAScriptKeepsCarriageReturnsInLiterals(t *testing.T) {
	var sent []byte
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		sent, _ = io.ReadAll(r.Body)
		_, _ = io.WriteString(w, `{"status":"committed","revision":1,"result":[{"changes":1}]}`)
	})
	var out bytes.Buffer
	code := execute([]string{"sql", "g", "--write", "--server=" + s.URL}, strings.NewReader("update t set a = 'x\r\ny';\r\n"), &out, &out)
	if s.Close(); code != 0 || !bytes.Contains(sent, []byte(`'x\r\ny'`)) {
		t.Errorf("got exit code %d and %q after sending %s", code, &out, sent)
	}
}

func TestSQLBatchesAcceptThatAnotherCommandHasFinishedTheirRun(t *testing.T) {
	server, _ := scriptedNode(t,
		`{"status":"committed","result":{"run":1,"called":1}}`,
		`{"status":"would_commit","result":{},"batches":{"table":"t","matches":2}}`,
		`{"status":422,"code":"invalid","outcome":"not_applied"}`,
		`{"status":"committed","result":{"run":1,"called":3,"done":true}}`)
	code, out, errs := outcome(t, "sql", "g", "--write", "--batches", "delete from t where at < date('now')", "--yes", server)
	if code != 0 || !strings.Contains(out, "3 rows changed") {
		t.Errorf("got exit code %d, %q and %q", code, out, errs)
	}
}

func TestSQLBatchesDoNotContinueAnAbandonedRun(t *testing.T) {
	server, _ := scriptedNode(t, `{"status":"committed","result":{"run":1,"called":2,"abandoned":true}}`)
	if code, out, errs := outcome(t, "sql", "g", "--write", "--batches", "--abandon=x", server); code != 0 || !strings.Contains(out, "run 1 was abandoned") {
		t.Errorf("got exit code %d, %q and %q", code, out, errs)
	}
	code, _, errs := outcome(t, "sql", "g", "--write", "--batches", "update t set v = v + 1", "--yes", server)
	if code != 1 || !strings.Contains(errs, "was abandoned; --restart") {
		t.Errorf("got exit code %d and %q", code, errs)
	}
}
