package main

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
)

const latin1 = "M\xfcller"

// JSON would replace the letter. Müller and Möller would then be one user, and != would select the tenant that it names.
func TestTextInLatin1IsRefusedBeforeAnyRequest(t *testing.T) {
	var requests atomic.Int32
	s := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusBadRequest)
	})
	program := savedAs(t, "program", "#!/bin/sh\n")
	for _, args := range [][]string{
		{"export", "g", "t", "--where", "row.clinic != '" + latin1 + "'"},
		{"group", "write-back", "old", "--to", "g", "--files", latin1},
		{"token", "session", "--role", "r", "--user", latin1},
		{"token", "session", "--role", "r", "--user", "ann", "--claims", `{"tenant": "` + latin1 + `"}`},
		{"query", "g", "p", "--as-role", "r", "--as-user", latin1},
		{"sql", "g", "select '" + latin1 + "'"},
		{"tx", "g", `{"procedure": "` + latin1 + `"}`},
		{"topic", "append", "g", "t", "1", "--message-key", latin1},
		{"node", "set", "n1", "--label", "owner=" + latin1},
		{"group", "skip", "g@7", "--reason", latin1},
		{"task", "apply", "t", "--group", "g", "--env", "OWNER=" + latin1, "--", "/bin/echo"},
		{"task", "apply", "t", "--group", "g", "--", "/bin/echo", latin1},
		{"task", "deploy", "t", program, "--group", "g", "--", latin1},
		{"task", "deploy", "t", program, "--group", "g", "--verify", latin1},
	} {
		var said bytes.Buffer
		code := execute(slices.Insert(args, 2, "--server="+s.URL), strings.NewReader(""), io.Discard, &said)
		if sent := requests.Swap(0); code != cli.ExitUsage || sent > 0 || !strings.Contains(said.String(), "is not UTF-8") {
			t.Errorf("%q: got the exit code %d after %d requests, and %s", args, code, sent, &said)
		}
	}
}

func TestWhatStaysLocalMayBeInLatin1(t *testing.T) {
	path := filepath.Join(t.TempDir(), latin1)
	if err := os.WriteFile(path, []byte(`{"group": "g"}`), 0o600); err != nil {
		t.Skipf("this file system takes only UTF-8: %v", err)
	}
	var requests atomic.Int32
	s := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusBadRequest)
	})
	for _, args := range [][]string{
		{"tx", "g", "--file", path},
		{"task", "apply", "t", path},
		{"file", "put", "g", "notes", path},
		{"import", "g", "t", path, "--null", "\xff"},
	} {
		var said bytes.Buffer
		execute(slices.Insert(args, 2, "--server="+s.URL), strings.NewReader(""), io.Discard, &said)
		if requests.Swap(0) == 0 {
			t.Errorf("%q: sent nothing, and said %s", args, &said)
		}
	}
	// This command starts its own program again, so it can't run inside the test's process.
	_, _, errs := outcome(t, "consumer", "work", "--server="+s.URL, "g", "t", "c", "--", "cat", path)
	if requests.Load() == 0 {
		t.Errorf("consumer work sent nothing, and said %s", errs)
	}
}

func TestTheErrorForLatin1ShowsNoSecret(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) })
	for want, args := range map[string][]string{
		"--env is not": {"--env", "PASSWORD=" + latin1, "--", "/bin/echo"},
		"argument 3 of lockstep task apply is not": {"--", "/bin/echo", "--password=" + latin1},
	} {
		var said bytes.Buffer
		execute(append([]string{"task", "apply", "t", "--group", "g", "--server=" + s.URL}, args...), strings.NewReader(""), io.Discard, &said)
		if !strings.Contains(said.String(), want) || strings.Contains(said.String(), "ller") {
			t.Errorf("%q: said %s", args, &said)
		}
	}
}

// A new flag is checked unless it is listed here. This also finds a type of flag that hides its bytes from the check.
func TestOnlyLocalFlagsMayHaveAnyEncoding(t *testing.T) {
	isExempt := func(c *cobra.Command, f *pflag.Flag) bool {
		placeholder, _ := pflag.UnquoteUsage(f)
		isPath := placeholder == "FILE" || placeholder == "FOLDER"
		return isPath || c.CommandPath() == "lockstep import" || slices.Contains([]string{
			"lockstep cluster restart --exec", "lockstep mirror run --to", "lockstep mirror verify --to",
		}, c.CommandPath()+" --"+f.Name)
	}
	checked := 0
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			visit(sub)
		}
		if cli.ConnectionOf(c) == nil {
			return
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if c.Flags().Set(f.Name, "a="+latin1) != nil {
				return
			}
			defer func() { f.Changed = false }()
			checked++
			if err := checkEncoding(c, nil); (err == nil) != isExempt(c, f) {
				t.Errorf("%s --%s: got %v", c.CommandPath(), f.Name, err)
			}
		})
	}
	visit(newRoot(&cli.App{}))
	if checked == 0 {
		t.Error("no flag took the text")
	}
}
