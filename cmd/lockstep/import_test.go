package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// startImportCluster starts three nodes with the bank.
func startImportCluster(t testing.TB) (dev.Info, *client.Client) {
	_, info := startDev(t, "--port", strconv.Itoa(freePort(t, 3)), "--data", t.TempDir())
	cl := connect(t, addresses(info))
	return info, cl
}

func TestSlowImportCommand(t *testing.T) {
	t.Parallel()
	info, cl := startImportCluster(t)
	t.Run("transcripts", func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Dir: "testdata/import", RequireExplicitExec: true,
			Cmds: map[string]func(*testscript.TestScript, bool, []string){
				"exits": exits,
				"shows": showsSoon,
				"sqlite": func(ts *testscript.TestScript, _ bool, args []string) {
					db, err := sqlite3.Open(ts.MkAbs(args[0]))
					ts.Check(err)
					ts.Check(errors.Join(db.Exec(ts.ReadFile(args[1])), db.Close()))
				},
				"keepid": func(ts *testscript.TestScript, _ bool, _ []string) {
					ts.Setenv("ID", strings.Fields(ts.ReadFile("stderr"))[1])
				},
			},
			Setup: useServers(addresses(info)),
		})
	})
	t.Run("schema run", func(t *testing.T) { killAndContinueRun(t, info, cl) })
	t.Run("killed and resumed", func(t *testing.T) { killAndResumeImport(t, info, cl) })
}

// The import is killed, then interrupted while its pipe is silent, and then loses the primary.
func killAndResumeImport(t *testing.T, info dev.Info, cl *client.Client) {
	const header = "id,balance,padding\n" // the first run needs more than the megabyte that decides the format
	lines, rejected := []string{header}, header
	for i := 1; i <= 30000; i++ {
		line := fmt.Sprintf("%d,%d,%080d\n", 1e6+i, i, 0)
		if i%500 == 0 {
			line = fmt.Sprintf([]string{"x%d,1,0\n", "1000001,%d,0\n"}[i/500%2], i)
			rejected += line
		}
		lines = append(lines, line)
	}
	rejects := filepath.Join(t.TempDir(), "rejects.csv")
	args := []string{"import", "bank", "savings", "--server", addresses(info), "--ignore", "padding", "--rejects", rejects}
	start := func(rows int, position int64) (*process, io.WriteCloser) {
		p := &process{t: t, cmd: command(t, args...)}
		p.cmd.Stdout, p.cmd.Stderr = &p.errs, &p.errs
		in, err := p.cmd.StdinPipe()
		if err == nil {
			err = p.cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.end(syscall.SIGKILL) })
		io.WriteString(in, strings.Join(lines[:rows+1], ""))
		wait.Until(t, fmt.Sprint("position ", position), func() (string, bool) {
			list, err := cl.Imports(t.Context(), "bank", "savings")
			return fmt.Sprint(list, err, p.errs.String()), len(list) == 1 && list[0].Position >= position
		})
		return p, in
	}
	p, _ := start(15000, 1)
	p.end(syscall.SIGKILL)
	id := strings.Fields(p.errs.String())[1]
	args = append(args, "--resume", id)

	p, _ = start(20001, 20001)
	if code := p.end(syscall.SIGINT); code != cli.ExitUnavailable || !strings.Contains(p.errs.String(), "--resume "+id) {
		t.Fatalf("exit code %d after Ctrl-C:\n%s", code, &p.errs)
	}

	p, in := start(25000, 20002)
	kill(t, dev.PrimaryOf(info).PID)
	io.WriteString(in, strings.Join(lines[25001:], ""))
	in.Close()
	if code := p.end(0); code != cli.ExitDone || !strings.Contains(p.errs.String(), "29940 inserted, 0 updated, 0 skipped, 60 rejected") {
		t.Fatalf("exit code %d:\n%s", code, &p.errs)
	}
	if got, err := os.ReadFile(rejects); string(got) != rejected {
		t.Errorf("rejected rows: %v\n%s", err, got)
	}
	if got := must(t, "sql", "bank", "--server", addresses(info), "select count(*) from savings where id = balance + 1000000"); !strings.Contains(got, "29940") {
		t.Errorf("rows in the table: %s", got)
	}
}
