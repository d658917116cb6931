package tidy

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// yamlDecoders lists the loader, and the sources that decode only what is built into the program.
var yamlDecoders = []string{"engine/schema/tree/decode.go", "cmd/lockstep/editor/", "router/about.go", "router/describe/", "router/testkit/"}

// rawReaders lists the sources that may read a file's bytes as they are.
var rawReaders = []string{
	// They open files for the reader of text.
	"cmd/lockstep/cli/input.go",
	// Binary files, and tables, whose encoding package tabular finds or is told.
	"cmd/lockstep/commands/backup/cut.go", "cmd/lockstep/commands/placement/task_deploy.go", "cmd/lockstep/commands/services/file_transfer.go",
	"cmd/lockstep/commands/transfer/import", "cmd/lockstep/sqlitefile/",
	// Files that the program has written, or is about to copy or replace.
	"cmd/lockstep/commands/data/sql_shell.go", "cmd/lockstep/commands/run/cert.go", "cmd/lockstep/commands/schema/fmt.go",
	"cmd/lockstep/commands/schema/types.go", "cmd/lockstep/dev/", "cmd/lockstep/importer/",
}

func TestOneLoaderReadsAllYAML(t *testing.T) {
	for _, s := range sources(t) {
		refuseUses(t, s, yamlDecoders, "load YAML with package tree", func(owner, name string) bool {
			return owner == "yaml" && slices.Contains([]string{"Unmarshal", "NewDecoder", "Load", "NewLoader"}, name)
		})
	}
}

func TestOneReaderTakesAllTextFiles(t *testing.T) {
	for _, s := range sources(t) {
		if matchesAny([]string{"cmd/lockstep/...", "router/client", "policy/..."}, s.dir) {
			refuseUses(t, s, rawReaders, "read text with system.ReadText, App.Document or App.OpenLines", func(owner, name string) bool {
				return name == "OpenFile" || owner == "os" && (name == "Open" || name == "ReadFile")
			})
		}
	}
}

// refuseUses reports each forbidden owner.name in a source, unless its path begins with an exempt one.
func refuseUses(t *testing.T, s *source, exempt []string, remedy string, forbidden func(owner, name string) bool) {
	t.Helper()
	if s.test || slices.ContainsFunc(exempt, func(path string) bool { return strings.HasPrefix(s.name, path) }) {
		return
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		f, ok := n.(*ast.SelectorExpr)
		if owner, named := exprName(f, ok); named && forbidden(owner, f.Sel.Name) {
			t.Errorf("%s:%d: %s.%s: %s", s.name, s.line(n), owner, f.Sel.Name, remedy)
		}
		return true
	})
}
