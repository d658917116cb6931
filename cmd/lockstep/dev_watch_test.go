package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"lockstep/txlog/testkit/wait"
)

const (
	watchedNotes = "tables:\n  notes:\n    key: [id]\n    columns: {id: {type: string}, text: {type: string}}\n"
	watchedTags  = "  tags:\n    key: [id]\n    columns: {id: {type: string}}\n"
	watchedTopic = "topics:\n  news: {retain: {age: 10h}}\n"
	watchedAdd   = "procedures:\n  add:\n    params: {n: int}\n    steps: []\n    return: params.n + 1\n"
	watchedTests = "schema: .\ntests:\n  - name: adds\n    transactions:\n      - {procedure: add, params: {n: 1}, expect: {result: 2}}\n"
)

// saveFile replaces a file as many editors do: it renames a hidden one.
func saveFile(t *testing.T, path, text string) {
	t.Helper()
	draft := filepath.Join(filepath.Dir(path), ".draft.yaml")
	writeFile(t, draft, text)
	if err := os.Rename(draft, path); err != nil {
		t.Fatal(err)
	}
}

func awaitExactly(t *testing.T, what, want string, text func() string) {
	t.Helper()
	wait.Until(t, what, func() (string, bool) {
		got := text()
		return got, got == want
	})
}

func TestDevWatchReportsEachStep(t *testing.T) {
	t.Parallel()
	app, data, types := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "src", "bank.ts")
	tables, procedures, tests := filepath.Join(app, "tables.yaml"), filepath.Join(app, "procedures.yaml"), filepath.Join(app, "tests.yaml")
	saveFile(t, tables, watchedNotes+watchedTags+watchedTopic)
	saveFile(t, procedures, strings.Replace(watchedAdd, "params.n", "params.m", 1))
	saveFile(t, tests, watchedTests)
	// It must not use the server that other commands would.
	p, info := startDevWith(t, []string{"LOCKSTEP_SERVER=127.0.0.1:" + strconv.Itoa(freePort(t, 1))},
		"--port", strconv.Itoa(freePort(t, 1)), "--nodes", "1", "--data", data, "--watch", "--schema", app, "--types", types)
	defer time.AfterFunc(4*patience, func() { p.cmd.Process.Kill() }).Stop()
	server := info.Nodes[0].HTTP
	expect := func(want string, details ...string) {
		t.Helper()
		line, err := p.out.ReadBytes('\n')
		var got struct{ Step, Status, Detail string }
		if err != nil || json.Unmarshal(line, &got) != nil || got.Step+" "+got.Status != want {
			t.Fatalf("want %s, got %s (%v)\n%s", want, line, err, &p.errs)
		}
		for _, detail := range details {
			if !strings.Contains(got.Detail, detail) {
				t.Errorf("%s lacks %q: %s", want, detail, got.Detail)
			}
		}
	}
	expect("schema invalid", procedures+":5")

	saveFile(t, procedures, watchedAdd)
	expect("schema applied", "procedures.add")
	expect("tests passed", "1 passed")
	expect("types written")
	must(t, "schema", "types", "--file", app, "--lang", "ts", "--out", types, "--check")
	written, _ := os.Stat(types)

	saveFile(t, tests, strings.Replace(watchedTests, "result: 2", "result: 3", 1))
	expect("tests failed", tests+":5")

	saveFile(t, procedures, strings.Replace(watchedAdd, "n + 1", "n + 2", 1))
	expect("schema applied")
	expect("tests passed")
	expect("types unchanged")
	if now, _ := os.Stat(types); !os.SameFile(written, now) {
		t.Error("equal types were written again")
	}

	saveFile(t, tables, watchedNotes+watchedTopic)
	expect("schema drops_data", "tables.tags", "lockstep schema apply bank "+app+" --server "+server+" --yes")
	expect("tests passed")
	must(t, "sql", "bank", "select * from tags", "--server", server)

	// A conversion and a shorter retention lose data too, although they drop nothing.
	saveFile(t, tables, strings.Replace(watchedNotes, "text: {type: string", `text: {type: string, from: "''"`, 1)+watchedTags+watchedTopic)
	expect("schema drops_data", "tables.notes.columns.text, whose values are replaced")
	expect("tests passed")
	saveFile(t, tables, watchedNotes+watchedTags+strings.Replace(watchedTopic, "10h", "1h", 1))
	expect("schema drops_data", "topics.news.retain")
	expect("tests passed")

	// What only breaks callers needs no consent.
	saveFile(t, procedures, strings.Replace(watchedAdd, "params.n + 1", "string(params.n)", 1))
	expect("schema drops_data")
	expect("tests failed")
	saveFile(t, tables, watchedNotes+watchedTags+watchedTopic)
	expect("schema applied", "breaks   procedures.add")
	expect("tests failed")
	expect("types written")

	kill(t, info.Nodes[0].PID)
	p.errs.await(t, "n1")
	saveFile(t, types, "// mine\n")
	saveFile(t, tables, watchedNotes+watchedTags+strings.Replace(watchedTags, "tags", "more", 1)+watchedTopic)
	expect("schema unavailable")
	expect("tests failed")
	must(t, "dev", "restart", "n1", "--data", data)
	expect("schema applied", "tables.more")
	expect("types failed", "--types: "+types+" was not generated")
	if code := p.end(syscall.SIGINT); code != 0 {
		t.Errorf("exit code %d\n%s", code, &p.errs)
	}
}

func TestDevWatchAsksBeforeItDrops(t *testing.T) {
	t.Parallel()
	file, port := filepath.Join(t.TempDir(), "schema.yaml"), strconv.Itoa(freePort(t, 1))
	server := "127.0.0.1:" + port
	saveFile(t, file, watchedNotes+watchedTags)
	cmd := command(t, "dev", "--port", port, "--nodes", "1", "--data", t.TempDir(), "--watch", "--schema", file)
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	p := &process{t: t, cmd: cmd}
	defer p.end(syscall.SIGTERM)
	go io.Copy(&p.errs, terminal)
	shown := func(text string) { // after what was awaited before
		t.Helper()
		p.errs.await(t, text)
		p.errs.mu.Lock()
		defer p.errs.mu.Unlock()
		_, rest, _ := strings.Cut(string(p.errs.text), text)
		p.errs.text = []byte(rest)
	}
	const question = "Type bank to apply it"
	shown("bank is up to date")
	shown("none found")

	// Neither a line nor a word counts that was typed before the question.
	io.WriteString(terminal, "bank\nbank")
	shown("bank\r\nbank")
	saveFile(t, file, watchedNotes)
	shown("tables.tags, 0 rows")
	shown(question)
	io.WriteString(terminal, "\n")
	shown("nothing was dropped")

	// A save withdraws the question.
	saveFile(t, file, watchedNotes)
	shown(question)
	saveFile(t, file, "")
	shown("saved again")
	shown("is empty")

	// A table that was added after the question is not covered by the answer.
	saveFile(t, file, watchedNotes)
	shown(question)
	other := filepath.Join(t.TempDir(), "other.yaml")
	saveFile(t, other, watchedNotes+watchedTags+strings.Replace(watchedTags, "tags", "more", 1))
	must(t, "schema", "apply", "bank", other, "--server", server)
	io.WriteString(terminal, "bank\n")
	shown("changed meanwhile")
	shown("tables.more, 0 rows")
	shown(question)
	must(t, "sql", "bank", "select * from tags, more", "--server", server)
	io.WriteString(terminal, "bank\n")
	shown("bank: applied")
	shown("drops    tables.more")

	saveFile(t, file, "tables: {}\n")
	shown(question)
	io.WriteString(terminal, "\x03")
	shown("stopping the nodes")
	if code := p.end(0); code != 0 {
		t.Errorf("exit code %d after Ctrl-C at a question\n%s", code, &p.errs)
	}
}

func TestDevWatchRefusesWrongFlags(t *testing.T) {
	dir := t.TempDir()
	for want, args := range map[string][]string{
		"add --schema":    {"--watch"},
		"need --watch":    {"--types", "a.ts"},
		"--schema: ":      {"--watch", "--schema", filepath.Join(dir, "none")},
		"--tests: ":       {"--watch", "--schema", dir, "--tests", filepath.Join(dir, "none")},
		".ts, .py or .go": {"--watch", "--schema", dir, "--types", "a.txt"},
	} {
		var errs strings.Builder
		if code := execute(append([]string{"dev", "--data", dir}, args...), nil, io.Discard, &errs); code != 2 || !strings.Contains(errs.String(), want) {
			t.Errorf("%v: exit code %d, and %s", args, code, &errs)
		}
	}
}
