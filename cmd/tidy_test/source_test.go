package tidy

import (
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxLines is the longest allowed file. A longer one usually has two subjects.
const maxLines = 500

// clientSources are the endings of the clients' files in other languages.
var clientSources = []string{".ts", ".mjs", ".py"}

func TestFilesAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if s.lines > maxLines {
			t.Errorf("%s has %d lines, at most %d are allowed: divide it", s.name, s.lines, maxLines)
		}
	}
	for _, name := range files(t) {
		if !slices.Contains(clientSources, path.Ext(name)) {
			continue
		}
		if lines := strings.Count(read(t, name), "\n"); lines > maxLines {
			t.Errorf("%s has %d lines, at most %d are allowed: divide it", name, lines, maxLines)
		}
	}
}

// Every package has a package comment that explains it, in doc.go or in its only file.
func TestEveryPackageHasAComment(t *testing.T) {
	count := map[string]int{}
	documented := map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		count[s.dir]++
		if s.file.Doc == nil {
			continue
		}
		text := s.file.Doc.Text()
		if !strings.HasPrefix(text, "Package "+s.file.Name.Name+" ") && !strings.HasPrefix(text, "Command ") {
			t.Errorf("%s: the package comment must begin with \"Package %s\" or \"Command\"", s.name, s.file.Name.Name)
		}
		if documented[s.dir] {
			t.Errorf("%s: package %s has two package comments", s.name, s.dir)
		}
		documented[s.dir] = true
		if count[s.dir] > 1 && !strings.HasSuffix(s.name, "/doc.go") {
			t.Errorf("%s: the package comment belongs in doc.go", s.name)
		}
	}
	for dir := range count {
		if !documented[dir] {
			t.Errorf("%s has no package comment", dir)
		}
	}
}

// The tests of every package check for leaked goroutines.
func TestEveryPackageChecksForLeaks(t *testing.T) {
	checks := map[string]bool{}
	for _, s := range sources(t) {
		if !s.test || strings.HasPrefix(s.dir, "testdata") {
			continue
		}
		checks[s.dir] = checks[s.dir] || slices.ContainsFunc(s.file.Imports, func(i *ast.ImportSpec) bool {
			return i.Path.Value == `"go.uber.org/goleak"`
		})
	}
	for dir, does := range checks {
		if !does {
			t.Errorf("%s: no TestMain calls goleak.VerifyTestMain", dir)
		}
	}
}

// Work to be done later is described in an issue, not in the source.
func TestNothingIsLeftForLater(t *testing.T) {
	marker := regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|X` + `XX)\b`)
	for _, name := range files(t) {
		if !textual(name) {
			continue
		}
		for i, line := range strings.Split(read(t, name), "\n") {
			if marker.MatchString(line) {
				t.Errorf("%s:%d: %s", name, i+1, strings.TrimSpace(line))
			}
		}
	}
}

// textual reports whether a file is written by people.
func textual(name string) bool {
	for _, end := range []string{".go", ".md", ".yaml", ".yml", ".sh", ".txt", ".txtar", "Makefile", ".ci/run"} {
		if strings.HasSuffix(name, end) {
			return true
		}
	}
	return slices.Contains(clientSources, path.Ext(name))
}

// There are no init functions, tests don't sleep, and a skipped test says why.
func TestForbiddenFunctions(t *testing.T) {
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv == nil && n.Name.Name == "init" {
					t.Errorf("%s:%d: init runs invisibly: call the code where it is needed", s.name, s.line(n))
				}
			case *ast.CallExpr:
				if what := forbiddenCall(s, n); what != "" {
					t.Errorf("%s:%d: %s", s.name, s.line(n), what)
				}
			}
			return true
		})
	}
}

func forbiddenCall(s *source, call *ast.CallExpr) string {
	f, ok := call.Fun.(*ast.SelectorExpr)
	x, named := exprName(f, ok)
	switch {
	case !named || !s.test:
		return ""
	case x == "time" && f.Sel.Name == "Sleep":
		return "a test that sleeps is slow or unreliable: wait for the expected event"
	case (x == "t" || x == "b") && strings.HasPrefix(f.Sel.Name, "Skip") && len(call.Args) == 0:
		return "a skipped test proves nothing: say what it lacks, and how to get that"
	}
	return ""
}

func exprName(f *ast.SelectorExpr, ok bool) (string, bool) {
	if !ok {
		return "", false
	}
	id, ok := f.X.(*ast.Ident)
	if !ok {
		return "", false
	}
	return id.Name, true
}

// writers lists the functions that create or replace files. If a user names the file, package outfile
// must write it: it handles pipes, links and devices correctly, and protects the data from other users.
var writers = []string{"Create", "CreateTemp", "WriteFile", "OpenFile", "Rename"}

// ownFiles lists sources that write a program's own files, or write to a file while they run.
var ownFiles = []string{"cmd/lockstep/dev/", "cmd/lockstep/documents/", "cmd/lockstep/importer/rejects.go", "cmd/lockstep/importer/scratch.go", "cmd/lockstep/sqlitefile/wal.go", "cmd/bench/storm.go"}

func TestFilesThatUsersNameAreWrittenByOutfile(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !matchesAny([]string{"cmd/...", "router/backups", "txlog/cert", "bench/report"}, s.dir) ||
			slices.ContainsFunc(ownFiles, func(own string) bool { return strings.HasPrefix(s.name, own) }) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if f, ok := n.(*ast.SelectorExpr); ok {
				if x, named := exprName(f, ok); named && x == "os" && slices.Contains(writers, f.Sel.Name) {
					t.Errorf("%s:%d: os.%s: use package outfile to write the file", s.name, s.line(n), f.Sel.Name)
				}
			}
			return true
		})
	}
}
