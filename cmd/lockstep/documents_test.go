package main

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/documents"
	"lockstep/txlog/testkit/ports"
)

var rewriteDocuments = flag.Bool("rewrite.documents", false, "update the documents with the actual output")

// readOnlyCommand matches commands that change nothing.
var readOnlyCommand = regexp.MustCompile(`^lockstep (status|(partition|node|group|task) (list|get))\b`)

// project is the module's root folder.
const project = "../.."

// Every command in the documents runs, in order, on a real cluster and prints the output shown.
func TestSlowDocumentsTellTheTruth(t *testing.T) {
	var choosing sync.Mutex // guards the choice of ports
	for _, name := range documentNames(t) {
		text := readFile(t, filepath.Join(project, name))
		blocks, err := documents.Blocks(string(text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if !anyRuns(blocks) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &document{T: t, name: name, lines: strings.Split(string(text), "\n")}
			choosing.Lock()
			port := documentPort(t)
			choosing.Unlock()
			d.session = startSession(t, port)
			defer d.save()
			for _, b := range blocks {
				d.block(b)
			}
		})
	}
}

func documentNames(t *testing.T) []string {
	var names []string
	for _, pattern := range []string{"*.md", "*/*.md", "*/*/*.md"} {
		found, err := filepath.Glob(filepath.Join(project, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range found {
			name, err := filepath.Rel(project, f)
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, filepath.ToSlash(name))
		}
	}
	return names
}

func anyRuns(blocks []documents.Block) bool {
	for _, b := range blocks {
		if b.NotRun == "" && (b.Kind == "sh" || b.Kind == "console") {
			return true
		}
	}
	return false
}

// document is a document under test.
type document struct {
	*testing.T
	name    string
	session *documents.Session
	lines   []string // the rewritten text
	shift   int      // number of lines inserted so far
	changed bool
}

// save saves the document if -rewrite.documents is set.
func (d *document) save() {
	if !*rewriteDocuments || !d.changed {
		return
	}
	if err := os.WriteFile(filepath.Join(project, d.name), []byte(strings.Join(d.lines, "\n")), 0o644); err != nil {
		d.Error(err)
	}
}

func (d *document) block(b documents.Block) {
	if b.NotRun != "" {
		d.check(b)
		return
	}
	if b.File != "" {
		folder, err := d.session.Folder()
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, b.File), []byte(b.Text), 0o644)
		}
		if err != nil {
			d.Fatal(err)
		}
	}
	d.session.Vary(b.Varies)
	if b.Before != "" {
		d.steps(documents.Block{Kind: "sh", Line: b.Line, Text: b.Before})
	}
	d.steps(b)
}

// check parses the commands that can't run here.
func (d *document) check(b documents.Block) {
	steps, err := b.Steps()
	if err != nil {
		d.Fatalf("%s: %v", d.name, err)
	}
	for _, s := range steps {
		command, _, _ := strings.Cut(s.Command, " #")
		args := strings.Fields(command)
		if args[0] != "lockstep" || strings.ContainsAny(command, "'\"|") {
			continue
		}
		cmd, flags, err := newRoot(&cli.App{}).Find(args[1:])
		if err == nil {
			err = cmd.ParseFlags(flags)
		}
		if err != nil {
			d.Errorf("%s:%d: %s: %v", d.name, s.Line, s.Command, err)
		}
	}
}

func (d *document) steps(b documents.Block) {
	steps, err := b.Steps()
	if err != nil {
		d.Fatalf("%s: %v", d.name, err)
	}
	for _, s := range steps {
		shown := s.Shown
		if b.Sample != "" && len(shown) > 0 {
			shown = []string{shown[0], "…"}
		}
		out, code, err := d.session.Run(s.Command)
		// The status of other nodes may be stale.
		for limit := time.Now().Add(patience / 4); readOnlyCommand.MatchString(s.Command) && err == nil && s.Compare && !*rewriteDocuments && time.Now().Before(limit) && !d.session.Matches(shown, out); {
			out, code, err = d.session.Run(s.Command)
		}
		switch {
		case err != nil:
			d.Fatalf("%s:%d: %s\n%v\n%s", d.name, s.Line, s.Command, err, out)
		case !s.Compare && code != 0:
			d.Fatalf("%s:%d: %s\nexit code %d\n%s", d.name, s.Line, s.Command, code, out)
		case s.Compare && !d.session.Matches(shown, out):
			d.differs(s, out)
		}
	}
}

func (d *document) differs(s documents.Step, out string) {
	if !*rewriteDocuments {
		d.Errorf("%s:%d: %s\nwant\n%s\ngot\n%s", d.name, s.Line, s.Command, strings.Join(s.Shown, "\n"), out)
		return
	}
	first := s.Line - 1 + d.shift + 1 + strings.Count(s.Command, "\n")
	came := strings.Split(strings.TrimRight(out, "\n "), "\n")
	for i := range came {
		came[i] = strings.TrimRight(came[i], " ")
	}
	if came[0] == "" {
		came = nil
	}
	rest := append(came, d.lines[first+len(s.Shown):]...)
	d.lines = append(d.lines[:first:first], rest...)
	d.shift += len(came) - len(s.Shown)
	d.changed = true
	d.session.Matches(came, out)
}

// startSession starts a document's shell with the programs and the Go environment.
func startSession(t *testing.T, port int) *documents.Session {
	t.Helper()
	root, err := filepath.Abs(project)
	if err != nil {
		t.Fatal(err)
	}
	env := []string{
		"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8",
		"LOCKSTEP_CHECK_EVERY=1h",   // otherwise slower machines record more comparisons
		"LOCKSTEP_DISK_WARNING=0",   // as in TestMain
		"LOCKSTEP_RAFT_PROFILE=wan", // otherwise a busy machine causes elections that no document shows
		// A fork skips a million revisions. Its first comparison would be due at once, and race with the next command.
		"LOCKSTEP_CHECK_REVISIONS=1000000000",
	}
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOPROXY", "GOFLAGS", "GOTOOLCHAIN", "CGO_ENABLED"} {
		value, err := exec.Command("go", "env", name).Output()
		if err != nil {
			t.Fatal(err)
		}
		env = append(env, name+"="+strings.TrimSpace(string(value)))
	}
	s, err := documents.Begin(t.TempDir(), root, port, env...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.End(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// documentPort returns the first of enough ports for seven nodes.
func documentPort(t *testing.T) int {
	t.Helper()
	port := freePort(t, 7)
	// Ports are reused in a cycle, and the last of these look free while a slow document builds its
	// web server. A listener right after them leaves too little room for another document.
	if guard, err := net.Listen("tcp", ports.Address(port+7)); err == nil {
		t.Cleanup(func() { guard.Close() })
	}
	return port
}
