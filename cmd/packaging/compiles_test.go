package packaging

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// platforms returns what dist builds by default.
func platforms(t *testing.T) []string {
	script, err := os.ReadFile("dist")
	if err != nil {
		t.Fatal(err)
	}
	list := regexp.MustCompile(`\$\{PLATFORMS:-(.+)\}`).FindSubmatch(script)
	if list == nil {
		t.Fatal("dist has no default for PLATFORMS")
	}
	return strings.Fields(string(list[1]))
}

// checker does the part of compiling that finds mistakes: it selects a platform's files and checks their
// types, in all libraries too. Generating code would take twenty times as long. It doesn't assemble or link.
type checker struct {
	positions *token.FileSet
	parsed    map[string]*ast.File // most files are the same on all platforms
}

func newChecker() *checker { return &checker{token.NewFileSet(), map[string]*ast.File{}} }

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	Standard        bool
	GoFiles         []string
	ImportMap       map[string]string
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }

// check returns the mistakes of the program in a folder.
func (c *checker) check(dir, platform string) (mistakes []error) {
	system, arch, _ := strings.Cut(platform, "/")
	var complaints bytes.Buffer
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,Standard,GoFiles,ImportMap")
	list.Dir, list.Stderr, list.Env = dir, &complaints, append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		return []error{fmt.Errorf("%w: %s", err, &complaints)}
	}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); { // imports come first
		var p listed
		if err := packages.Decode(&p); err != nil {
			return append(mistakes, err)
		}
		if checked[p.ImportPath] != nil {
			continue
		}
		config := types.Config{
			IgnoreFuncBodies: p.Standard,
			Sizes:            types.SizesFor("gc", arch),
			Error:            func(err error) { mistakes = append(mistakes, err) },
			Importer: importer(func(path string) (*types.Package, error) {
				if vendored, ok := p.ImportMap[path]; ok {
					path = vendored
				}
				return checked[path], nil
			}),
		}
		files, err := c.parse(&p)
		if err != nil {
			return append(mistakes, err)
		}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, c.positions, files, nil) // Error has had each mistake
	}
	return mistakes
}

func (c *checker) parse(p *listed) (files []*ast.File, err error) {
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if c.parsed[name] == nil {
			if c.parsed[name], err = parser.ParseFile(c.positions, name, nil, parser.SkipObjectResolution); err != nil {
				return nil, err
			}
		}
		files = append(files, c.parsed[name])
	}
	return files, nil
}

func TestACallThatWindowsLacksIsFound(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":  "module example\ngo 1.27\n",
		"main.go": "package main\nimport \"syscall\"\nfunc main() { syscall.Getpgrp() }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Contains(platforms(t), "windows/amd64") {
		t.Errorf("the platforms are %v", platforms(t))
	}
	c := newChecker()
	if err := errors.Join(c.check(dir, "linux/amd64")...); err != nil {
		t.Errorf("on Linux: %v", err)
	}
	if err := errors.Join(c.check(dir, "windows/amd64")...); err == nil || !strings.Contains(err.Error(), "undefined: syscall.Getpgrp") {
		t.Errorf("on Windows: %v", err)
	}
}
