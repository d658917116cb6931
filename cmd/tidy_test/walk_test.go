package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// module is the module's path, the prefix of its imports.
const module = "lockstep"

// root is the module's folder, relative to this package.
const root = "../.."

// source is a parsed Go file of the module.
type source struct {
	name  string // relative to the root, with slashes
	dir   string // folder, relative to the root
	test  bool
	lines int
	set   *token.FileSet
	file  *ast.File
}

// imports returns the paths that the file imports.
func (s *source) imports() []string {
	var paths []string
	for _, spec := range s.file.Imports {
		if p, err := strconv.Unquote(spec.Path.Value); err == nil {
			paths = append(paths, p)
		}
	}
	return paths
}

// declares returns the package's name and the file's top-level names. A method is "Type.Method".
func (s *source) declares() map[string]bool {
	names := map[string]bool{s.file.Name.Name: true}
	for _, d := range s.file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				of := d.Recv.List[0].Type
				if pointer, ok := of.(*ast.StarExpr); ok {
					of = pointer.X
				}
				if id, ok := of.(*ast.Ident); ok {
					name = id.Name + "." + name
				}
			}
			names[name] = true
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names[spec.Name.Name] = true
				case *ast.ValueSpec:
					for _, id := range spec.Names {
						names[id.Name] = true
					}
				}
			}
		}
	}
	return names
}

// line returns the line of a node.
func (s *source) line(n ast.Node) int { return s.set.Position(n.Pos()).Line }

// files returns the names of all files relative to the root, with slashes, except Git's and built ones.
func files(t *testing.T) []string {
	t.Helper()
	var names []string
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		if d.IsDir() {
			if isBuilt(rel) {
				return fs.SkipDir
			}
			return nil
		}
		if d.Type().IsRegular() {
			names = append(names, rel)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// isBuilt reports whether Git or a build tool fills a folder.
func isBuilt(dir string) bool {
	return dir == "bin" || slices.Contains([]string{".git", ".tools", "dist", "node_modules", "__pycache__"}, path.Base(dir))
}

// isForeign reports whether a folder is built, or is another Go module.
func isForeign(name string) bool {
	_, err := os.Stat(filepath.Join(name, "go.mod"))
	return name != root && (err == nil || isBuilt(filepath.ToSlash(strings.TrimPrefix(name, root+"/"))))
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// parsed returns all Go files. They are read once for all tests.
var parsed = sync.OnceValues(func() ([]*source, error) {
	var all []*source
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && isForeign(name) {
			return fs.SkipDir
		}
		if err != nil || d.IsDir() || !strings.HasSuffix(name, ".go") {
			return err
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		s := &source{name: filepath.ToSlash(rel), set: token.NewFileSet()}
		s.dir = path.Dir(s.name)
		s.test = strings.HasSuffix(s.name, "_test.go")
		s.lines = strings.Count(string(text), "\n")
		if s.file, err = parser.ParseFile(s.set, s.name, text, parser.ParseComments); err != nil {
			return err
		}
		all = append(all, s)
		return nil
	})
	return all, err
})

func sources(t *testing.T) []*source {
	t.Helper()
	all, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	return all
}
