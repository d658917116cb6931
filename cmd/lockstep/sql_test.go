package main

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const endlessSQL = "with recursive n(i) as (select 1 union all select i + 1 from n) "

func TestSQLWithANode(t *testing.T) {
	info := startOneNode(t)
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	must(t, "tx", "bank", "open", "id=ann", `owner=Ann "A", Jr.`, "balance:=9007199254740993")
	t.Run("command", checkSQLCommand)
	t.Run("csv", func(t *testing.T) { checkSQLCSV(t, addresses(info)) })
	t.Run("structs", func(t *testing.T) { checkSQLStructs(t, addresses(info)) })
	t.Run("shell", checkSQLShell)
	t.Run("execute", func(t *testing.T) { checkExecute(t, addresses(info)) })
	t.Run("shell that writes", checkSQLShellWrites)
	t.Run("writes", func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Dir: "testdata/sql", RequireExplicitExec: true, Setup: useServers(addresses(info)),
			Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		})
	})
}

func checkSQLCommand(t *testing.T) {
	for _, c := range []struct {
		args, in string
		code     int
		want     string
	}{
		{"|select id, balance from accounts where id = :id|id=ann", "", 0, "ID   BALANCE\nann  9007199254740993\n"},
		{"|select max(duration('90s')) as v|-ocsv", "", 0, "v\r\n90s\r\n"},
		{"|select max(duration('90s')) as v|-ocsv|--typed-expressions", "", 0, "v\r\n90s\r\n"},
		{"|begin; select max(duration('90s')) as v; commit|-ojson|--write|--typed-expressions", "", 0, `"rows":[["90s"]]`},
		{"|select ? / ?|1:=7|2:=2.0|-ojson|--consistency=local", "", 0, `"rows":[[3.5]]`},
		{"|select * from accounts where owner = 'x'|--explain", "", 0, "by index by_owner"},
		{"|.schema customers", "", 0, "primary key (name),\n  unique index by_id (id)"},
		{"", "select 1\nas a; select 2 as b", 0, "A\n1\nB\n2\n"},
		{"", "select 1;\nselect nothing_;\nselect 3;", cli.ExitRefused, "1\nlockstep: the statement that ends in line 2"},
		{"|-f-|a=x", "select :a;\n.quit\nwrong;", 0, "x\n"},
		{"|select date('2026-03-09') - 7 as y", "", cli.ExitRefused, "arithmetic would use only its year"},
		{"|values (1, 'a')|-ocsv|--write", "", 0, "column1,column2\r\n1,a\r\n"},
		{"|select 1|-oyaml", "", cli.ExitUsage, "table, json or csv"},
		{"|" + endlessSQL + "select count(*) from n|-ocsv|--timeout=200ms", "", cli.ExitUnavailable, "lockstep:"},
	} {
		var out bytes.Buffer
		if code := execute(strings.Split("sql|bank"+c.args, "|"), strings.NewReader(c.in), &out, &out); code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s %q: got exit code %d and %q, want %d and %q", c.args, c.in, code, &out, c.code, c.want)
		}
	}
}

func checkSQLCSV(t *testing.T, server string) {
	const statement = "select *, null, '', char(10), x'00ff', 1.5 from accounts"
	_, want := request(t, "POST", server+"/v1/groups/bank/sql", `{"sql": "`+statement+`"}`, "Accept", "text/csv", "Content-Type", "application/json")
	if got := must(t, "sql", "bank", statement, "-ocsv"); got != want {
		t.Errorf("got %q, but the server writes %q", got, want)
	}
	code, out, errs := outcome(t, "sql", "bank", endlessSQL+"select iif(i > 20000, 1e999, i) from n", "-ocsv")
	if _, err := csv.NewReader(strings.NewReader(out)).ReadAll(); err == nil || code != cli.ExitRefused || !strings.Contains(errs, " rows: evaluation_error") {
		t.Errorf("a failed stream: exit code %d, %q; a CSV reader says %v", code, errs, err)
	}
}

func checkSQLStructs(t *testing.T, server string) {
	cl := connect(t, server)
	var rows []struct {
		Balance int64
		Opened  time.Time
		Raw     []byte
		Equal   bool
	}
	_, err := cl.Select(t.Context(), "bank", &rows, client.Statement{
		SQL:   "select balance, opened, bytes(:raw) as raw, duration('1m') = :d as equal from accounts where opened < :t",
		Named: map[string]any{"raw": []byte("hi"), "d": time.Minute, "t": time.Now().Add(time.Hour)},
	}, client.SQLOptions{})
	if err != nil || len(rows) != 1 || rows[0].Balance != 9007199254740993 || rows[0].Opened.IsZero() || string(rows[0].Raw) != "hi" || !rows[0].Equal {
		t.Errorf("got %+v, %v", rows, err)
	}
}

// startSQLShell returns a function that types keys and waits for texts, in their order.
func startSQLShell(t *testing.T, args ...string) (*process, func(keys string, want ...string)) {
	p := &process{t: t, cmd: command(t, append([]string{"sql", "bank"}, args...)...)}
	screen, err := pty.StartWithSize(p.cmd, &pty.Winsize{Rows: 24, Cols: 200})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.end(syscall.SIGKILL); screen.Close() })
	go io.Copy(&p.errs, screen)
	p.errs.await(t, "bank> ")
	return p, func(keys string, want ...string) {
		t.Helper()
		seen := len(p.errs.String())
		fmt.Fprint(screen, keys)
		for _, text := range want {
			wait.Until(t, "the shell shows "+text, func() (string, bool) {
				shown := p.errs.String()[seen:]
				return shown[max(0, len(shown)-1000):], strings.Contains(shown, text)
			})
			seen += strings.Index(p.errs.String()[seen:], text)
		}
	}
}

func checkSQLShell(t *testing.T) {
	const prompt, noSignal = "bank> ", 0
	home := t.TempDir()
	t.Setenv("HOME", home)
	p, press := startSQLShell(t)
	press(".ta\t\r", "accounts\r\nchecking", prompt)
	press("select nope;\r", "no such column", "^", prompt)
	press("select 'open\r", "...> ")
	press("\x03", "cancelled", prompt)
	press("\x1b[200~select\t'ä' ||\r\t'ö';\x1b[201~\r", "äö", prompt)
	press("select bal\t -- comment\r", "...> ")
	press("from acc\t;\r", "9007199254740993", "(1 row at revision", prompt)
	press(".quit\r")
	if code := p.end(noSignal); code != 0 {
		t.Errorf("exit code %d after .quit", code)
	}
	if info, err := os.Stat(filepath.Join(home, ".lockstep_sql_history")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the history is not private: %v, %v", info, err)
	}

	p, press = startSQLShell(t, "-ocsv")
	press("\x1b[A\r", "select balance from accounts;", "9007199254740993", prompt)
	press(endlessSQL+"select i from n;\r", "\n1000\r")
	press("\x03", "cancelled", prompt)
	press("select 111 * 111;\r", "12321", prompt)
	press("\x04")
	if code := p.end(noSignal); code != 0 {
		t.Errorf("exit code %d after Ctrl-D", code)
	}
}
