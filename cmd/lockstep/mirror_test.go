//go:build unix

package main

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/testkit/postgres"
	"lockstep/txlog/testkit/wait"
)

// These are the commands of the manual's page.
func TestSlowMirrorCommands(t *testing.T) {
	t.Parallel()
	pg := postgres.ForTest(t)
	to := pg.URL("postgres", "postgres")
	_, info := startDevWith(t, []string{"LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse=" + to}, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 3)))
	run := func(code int, want, line string) {
		t.Helper()
		got, out, errs := outcome(t, append(strings.Fields(strings.ReplaceAll(line, "URL", to)), "--server", addresses(info))...)
		if text := strings.Join(strings.Fields(errs+out), " "); got != code || !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Fatalf("%s: exit code %d with %s\nwant %d with %q", line, got, text, code, want)
		}
	}
	sql := func(statement, want string) {
		t.Helper()
		if got, err := pg.Query(t.Context(), statement); got != want || err != nil {
			t.Fatalf("%s: %q, %v; want %q", statement, got, err, want)
		}
	}
	run(0, "", "tx bank open id=alice owner=Alice balance:=100")
	run(0, "", "group create abroad --copies 3")
	run(0, "", "schema apply abroad ../../testdata/bank/schema.yaml")
	run(0, "", "tx abroad open id=alice-eu owner=Alice balance:=40")
	run(0, "The mirror of bank is at revision 2.", "mirror run bank --to URL --once")
	run(0, "The mirror of abroad is at revision 2.", "mirror run abroad --to URL --once")
	sql("SELECT owner, b.balance + a.balance FROM bank.accounts b JOIN abroad.accounts a USING (owner)", "Alice|140")
	run(0, "All rows are equal at revision 2.", "mirror verify bank --to URL")
	run(1, "the schema bank mirrors the group bank: choose another schema with --schema", "mirror run abroad --to URL --schema bank --once")
	run(1, `connecting to PostgreSQL: FATAL: database "none" does not exist`, "mirror run bank --to "+strings.Replace(pg.URL("postgres", "none"), "disable", "prefer", 1))
	run(2, "no address of PostgreSQL", "mirror run bank --to postgres://ann:hunter2@127.0.0.1:port/db")
	run(2, "only mirror run takes an address", "mirror create bank reports --target postgres://ann:hunter2@127.0.0.1/db")

	run(1, "no node has a target of this name", "mirror create bank reports --target warehose")
	run(0, "following 2", "mirror create bank reports --target warehouse --tables accounts")
	run(0, "following 2", "mirror create bank reports --target warehouse --round-times")
	sql("SELECT to_regclass('bank.savings')", "NULL")
	run(1, "give its group and --to", "mirror verify bank")
	verify := command(t, "mirror", "verify", "reports", "--server", addresses(info))
	verify.Env = append(verify.Environ(), "LOCKSTEP_MIRROR_TO="+to)
	if out, err := verify.CombinedOutput(); err != nil {
		t.Fatalf("the variable hides the mirror of the cluster: %s", out)
	}
	file := tempFile(t, "reports.yaml", "group: bank\nrole: reader\nmirror: {target: warehouse}\n")
	run(2, "lockstep mirror create, which waits", "task apply reports "+file+" --wait")
	run(0, "reports bank warehouse bank paused", "mirror pause reports")
	wait.Until(t, "the mirror has gone", func() (string, bool) {
		locks, err := pg.Query(t.Context(), "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'")
		return locks, err == nil && locks == "0"
	})
	run(0, "", "tx bank open id=bob owner=Bob balance:=0")
	run(0, "The mirror is behind: the group was at revision 3. All rows are equal at revision 2.", "mirror verify reports")
	sql("UPDATE bank.accounts SET balance = 1", "")
	run(1, `accounts ["alice"] is changed in PostgreSQL`, "mirror verify reports")
	sql("DROP TABLE bank.accounts", "")
	run(0, "following", "mirror resume reports")
	run(0, "accounts 2 0", "mirror verify reports")
	run(0, "mirrors its group", "task get reports")
	run(1, "lockstep mirror list shows", "mirror resume reprots")
	run(2, "--target: give the name", "mirror create bank more --schema more")
	run(1, "the group has no table acounts; it has accounts", "mirror create bank reports --tables acounts")
	run(0, "The schema bank stays in warehouse, and is no longer updated.", "mirror create bank reports --tables= --schema other")
	run(0, "following", "mirror create bank reports --schema=")

	run(0, "", "group delete abroad --yes")
	run(0, "", "group create abroad --copies 3")
	run(1, "replace all rows with --reload", "mirror run abroad --to URL --once")
	run(1, "lockstep mirror resume far", "mirror create abroad far --target warehouse")
	run(0, "following", "mirror resume far")
	sql("SELECT to_regclass('abroad.accounts')", "NULL")

	run(0, "", `tx bank open id=eve owner:="\u0000" balance:=0`)
	wait.Until(t, "the list has the row", func() (string, bool) {
		list := must(t, "mirror", "list", "--server", addresses(info))
		return list, strings.Contains(list, `(the row is ["eve"])`)
	})
	run(0, "", `tx bank close id=eve`)
	wait.Until(t, "the error has passed", func() (string, bool) {
		list := must(t, "mirror", "list", "--server", addresses(info))
		return list, strings.Contains(list, "(resolved)")
	})
	pg.Kill()
	wait.Until(t, "verify names PostgreSQL", func() (string, bool) {
		code, _, errs := outcome(t, "mirror", "verify", "reports", "--server", addresses(info))
		return errs, code == 3 && strings.Contains(errs, "connecting to PostgreSQL")
	})
	run(3, "connecting to PostgreSQL", "mirror verify bank --to URL")
	if err := pg.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	run(0, "| lockstep task apply reports - The mirror reports is deleted. Its schema bank stays in warehouse", "mirror delete reports")
	run(0, "nothing to do", "mirror delete reports")
	sql("SELECT sum(balance) FROM bank.accounts", "100")
}

func TestSlowTheConsoleShowsMirrors(t *testing.T) {
	pg := postgres.ForTest(t)
	v := openBrowser(t)
	_, info := startDevWith(t, []string{"LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse=" + pg.URL("postgres", "postgres")}, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)), "--nodes", "1", "--copies", "1")
	must(t, "mirror", "create", "bank", "reports", "--target", "warehouse", "--server", addresses(info))
	v.load("http://" + info.Nodes[0].HTTP + "/console/#/mirrors")
	v.sees("main", "following")
	v.completes("[data-do=verifyMirror]", "All rows are equal")
	v.open("#/")
	must(t, "tx", "bank", `{"procedure": "open", "params": {"id": "a", "owner": "\u0000", "balance": 1}}`, "--server", addresses(info))
	v.sees(".troubles", "the mirror reports of bank fails")
	v.open("#/mirrors")
	v.sees("main", "stopped")
	v.waits("the error with its time", `[...document.querySelectorAll("td")].some(e => /^\d.*\stable accounts/.test(e.innerText))`)
	v.audit("mirrors")
}
