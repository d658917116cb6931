package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"lockstep/cmd/lockstep/cli"
)

func TestImportSQLite(t *testing.T) {
	t.Parallel()
	info := startOneNode(t)
	dir, server := t.TempDir(), "--server="+addresses(info)
	source := filepath.Join(dir, "app.db")
	change := func(sql string) {
		t.Helper()
		db, err := sqlite3.Open(source)
		if err == nil {
			err = errors.Join(db.Exec(sql), db.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(args string, code int, wants ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "lockstep", strings.Fields("import --sqlite app.db "+args+" "+server)...)
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput()
		got := cmd.ProcessState.ExitCode()
		for _, want := range wants {
			if got != code || !strings.Contains(string(out), want) {
				t.Fatalf("%s: want exit code %d and %q, got %d and\n%s", args, code, want, got, out)
			}
		}
		return string(out)
	}
	change(`CREATE TABLE Items(ItemID INTEGER PRIMARY KEY, "E-mail" TEXT UNIQUE, sold BOOL, at DATETIME, photo BLOB, price REAL);
		INSERT INTO Items VALUES (9007199254740993, NULL, 1, '2026-03-04 05:06:07', x'ff', 0.1), (1, NULL, 0, NULL, NULL, 1e300);
		CREATE TABLE log(n INT); INSERT INTO log VALUES (1), ('two'), (3);
		CREATE TABLE notes(item REFERENCES Items)`)

	expect("shop", cli.ExitRefused, "lockstep group create shop")
	expect("bank --raw", cli.ExitUsage, "--raw doesn't apply")
	expect("bank nothing", cli.ExitRefused, "Items, log, notes")
	expect("bank --print-schema", 0, "accounts:", "procedures:", "items:")
	expect("bank", cli.ExitRefused, "notes: foreign key", "nothing was imported", "--accept-losses")
	expect("bank --dry-run --accept-losses", 0, "items (dry run): 2 inserted", `{"rowid":2,"n":"two"}`)
	expect("bank --accept-losses", 0, "key: [item_id]", "notes: foreign key", "items: 2 inserted", "log: 3 inserted")
	must(t, "tx", "bank", "open", "id=ann", "owner=Ann", "balance:=1", server)
	got := must(t, "sql", "bank", "select item_id, sold, at, photo, price from items", "-ojson", server)
	if want := `[[1,false,null,null,1e+300],["9007199254740993",true,"2026-03-04T05:06:07Z","/w==",0.1]]`; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	expect("bank", cli.ExitRefused, "--upsert")
	expect("bank --skip-existing", 0, "3 skipped")
	expect("bank Items --skip-existing", 0, `"E-mail" as e_mail`)
	expect("bank Items --upsert --ignore E-mail", 0, "2 updated")

	// The edited proposal rejects a row of the second table.
	must(t, "group", "create", "shop", "--copies", "1", server)
	expect("shop items", 0, "items: 2 inserted")
	edited := strings.Replace(must(t, "import", "shop", "--sqlite", source, "--print-schema", server), "type: json", "type: int", 1)
	schema := writeFileIn(t, dir, "schema.yaml", edited)
	must(t, "schema", "apply", "shop", schema, server)
	id := strings.Fields(expect("shop --skip-existing", cli.ExitRefused, `table log: line 2, column n, value "two"`))[1]
	resume := "shop --skip-existing --rejects bad.jsonl --resume " + id
	change("UPDATE log SET n = 7 WHERE rowid = 1")
	expect(resume, cli.ExitRefused, "differ")
	change("UPDATE log SET n = 1 WHERE rowid = 1")
	expect(resume, 0, "log: 2 inserted, 0 updated, 0 skipped, 1 rejected", "notes: 0 inserted")
	if got, err := os.ReadFile(filepath.Join(dir, "bad.log.jsonl")); string(got) != `{"rowid":2,"n":"two"}`+"\n" {
		t.Errorf("the rejected rows are %q (%v)", got, err)
	}
}
