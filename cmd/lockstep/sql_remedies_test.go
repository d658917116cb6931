package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestSlowAStoppedRunNamesRemediesThatWork(t *testing.T) {
	t.Parallel()
	const document = "tables: {t: {key: [id], columns: {id: {type: int}, %s}}}"
	_, admin := securedNode(t, fmt.Sprintf(document, "n: {type: int}"))
	wantOutcome(t, admin, 0, "", "sql", "bank", "--write", "insert into t(id, n) values (1, 0), (2, 0), (3, 0)")
	role := tempFile(t, "role.yaml", "{role: r, group: bank, read: [t], write: [{table: t, when: row.id < 3}]}")
	wantOutcome(t, admin, 0, "", "role", "apply", role)
	token := strings.TrimSpace(must(t, append([]string{"token", "create", "narrow", "--role", "r"}, admin...)...))
	narrow := []string{admin[0], "--token=" + token}
	run := []string{"sql", "bank", "--write", "--batches", "--yes", "--batch=1", "update t set n = n + 1"}
	for range 2 { // the second time, the preview meets the row
		shown := wantOutcome(t, narrow, 1, "First get the right from an admin", run...)
		if !strings.Contains(shown, "exclude the forbidden rows") || !strings.Contains(shown, "exclude the rows that are done") {
			t.Error(shown)
		}
	}

	const abandon = "lockstep sql bank --write --batches --abandon "
	wantOutcome(t, admin, 0, abandon, "export", "bank", "--all", "--format", "sql", "--accept-losses")
	wantOutcome(t, admin, 0, abandon, "schema", "check", "bank", schemaFile(t, fmt.Sprintf(document, "")))
	wantOutcome(t, admin, 2, abandon, "sql", "bank", "--write", "--batches", "--abandon=x", "delete from t")
	wantOutcome(t, admin, 0, "3 rows changed", run...)

	wantOutcome(t, admin, 0, "", "group", "create", "empty", "--copies=1")
	wantOutcome(t, admin, 1, "lockstep schema apply empty FILE", "file", "put", "empty", "a", role)
}

func TestSQLBatchesSayWhenARepetitionIsNotEnough(t *testing.T) {
	for refusal, lasts := range map[string]bool{
		`{"status":409,"code":"limit_exceeded","outcome":"not_applied"}`: true,
		`{"status":503,"code":"no_primary","outcome":"not_applied"}`:     false,
	} {
		server, _ := scriptedNode(t, `{"status":"committed","result":{}}`, `{"status":"would_commit","result":{},"batches":{"table":"t","matches":2}}`, refusal)
		_, _, errs := outcome(t, "sql", "g", "--write", "--batches", "delete from t", "--yes", server)
		if strings.Contains(errs, "First remove that cause") != lasts {
			t.Errorf("after %s: got %q", refusal, errs)
		}
	}
}
