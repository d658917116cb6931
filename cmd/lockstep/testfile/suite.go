package testfile

import (
	"path/filepath"
	"regexp"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/schema/tree"
	"lockstep/txlog/system"
)

// Limits of a test file. Handwritten files stay well below them.
const (
	// maxFileBytes equals the size limit of a transaction document.
	maxFileBytes = 4 << 20
	// maxTests limits the tests in one file.
	maxTests = 10_000
)

// Options control a test run.
type Options struct {
	Run    *regexp.Regexp // only tests whose names match; nil runs all
	Update bool           // replace the expectations in the files with the actual results
}

// Case is the part that all kinds of tests have. They embed it.
type Case struct {
	Name string
	Node *yaml.Node
}

func (c Case) header() Case { return c }

// Test is any type that embeds Case.
type Test interface{ header() Case }

// Result is the result of running one test.
type Result struct {
	Diff    Differ
	Changed bool // its expectations were amended
}

// Invalid returns a *BadFile for a mistake that has no line number.
func Invalid(path, detail string) error {
	return &BadFile{[]Problem{{File: path, Detail: detail}}}
}

// Read reads a test file, or a file that it names.
func Read(path string) ([]byte, error) {
	text, err := system.ReadText(path, maxFileBytes)
	return system.UnixLines(text), err
}

// Load reads and parses a test file. The error for an empty file lists the given fields.
func Load(path, fields string) (src []byte, root *yaml.Node, err error) {
	if src, err = Read(path); err != nil {
		return nil, nil, err
	}
	if root, err = Parse(src); err != nil {
		return nil, nil, Invalid(path, err.Error())
	}
	if root.Kind != yaml.DocumentNode {
		return nil, nil, Invalid(path, "the file is empty; it needs "+fields)
	}
	return src, root, nil
}

// Resolve interprets a relative path as relative to the test file.
func (r *Reader) Resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(r.File), path)
}

// Case reads the name of the test n.
func (r *Reader) Case(n, name *yaml.Node) Case {
	if name == nil {
		r.Fail(n, "the test has no name")
		return Case{Node: n}
	}
	return Case{Name: r.Text(name, "name"), Node: n}
}

// ReadTests reads the list of tests and checks that their names are unique. A missing list is
// reported at top.
func ReadTests[T Test](r *Reader, top, list *yaml.Node, read func(*yaml.Node) T) (tests []T) {
	if list == nil {
		r.Fail(top, "the file has no tests")
		return nil
	}
	nodes := r.List(list, "tests")
	if len(nodes) > maxTests {
		r.Fail(list, "%d tests; a file has at most %d", len(nodes), maxTests)
		return nil
	}
	seen := map[string]bool{}
	for _, n := range nodes {
		t := read(n)
		name := t.header().Name
		if name != "" && seen[name] {
			r.Fail(n, "there is another test named %q", name)
		}
		seen[name] = true
		tests = append(tests, t)
	}
	return tests
}

// Run runs a file's selected tests and adds them to the report. It rewrites the file if a test
// amended it. If a test returns an error, neither the report nor the file changes.
func Run[T Test](report *Report, opt Options, path string, root *yaml.Node, tests []T, run func(*T) (Result, error)) error {
	file := FileReport{File: path, Tests: []TestReport{}, Warnings: doubtsOf(path)}
	changed := false
	for i := range tests {
		c := tests[i].header()
		if opt.Run != nil && !opt.Run.MatchString(c.Name) {
			continue
		}
		r, err := run(&tests[i])
		if err != nil {
			return err
		}
		changed = changed || r.Changed
		file.Tests = append(file.Tests, TestReport{Name: c.Name, Line: c.Node.Line, OK: len(r.Diff.List) == 0, Updated: r.Changed, Failures: r.Diff.List})
	}
	report.Add(file)
	if changed {
		return Write(path, root)
	}
	return nil
}

func doubtsOf(path string) []string {
	src, _ := Read(path) // Load has reported its errors
	return tree.Doubts(src)
}
