package policytest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/policy"
)

// File is a parsed test file.
type File struct {
	Path string

	root     *yaml.Node
	policies []*policy.Policy
	status   map[string]any
	tests    []test
}

// test is one test of a file.
type test struct {
	testfile.Case
	status map[string]any
	steps  []step
}

// step is one decision.
type step struct {
	node      *yaml.Node
	place     string
	after     time.Duration
	overrides policy.Overrides
	expect    *yaml.Node
	empty     bool // expect is empty, for --update to fill in
}

// reader reads the parts of a file.
type reader struct {
	testfile.Reader
	compiler *policy.Compiler
}

// Read reads a test file and compiles its policies. It reports mistakes in either as a
// *testfile.BadFile.
func Read(path string, compiler *policy.Compiler) (*File, error) {
	_, root, err := testfile.Load(path, "policies, status and tests")
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, root: root}
	r := &reader{Reader: testfile.Reader{File: path}, compiler: compiler}
	f.read(r, f.root.Content[0])
	if err := r.Err(); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *File) read(r *reader, top *yaml.Node) {
	fields := r.Fields(top, "the file", "policies", "status", "tests")
	if n := fields["policies"]; n != nil {
		for _, e := range r.List(n, "policies") {
			if p := r.policy(e); p != nil {
				f.policies = append(f.policies, p)
			}
		}
	}
	f.status = r.object(fields["status"], "status")
	f.tests = testfile.ReadTests(&r.Reader, top, fields["tests"], r.test)
}

// policy reads a policy, given inline or as a path relative to the file.
func (r *reader) policy(n *yaml.Node) *policy.Policy {
	m, file, line := testfile.Follow(n), r.File, 0
	var src []byte
	if m.Kind == yaml.MappingNode {
		src, line = r.AppendJSON(nil, n), n.Line
	} else {
		name := r.Text(n, "a policy")
		if name == "" {
			return nil
		}
		file = r.Resolve(name)
		var err error
		if src, err = testfile.Read(file); err != nil {
			r.Fail(n, "reading the policy: %s", err)
			return nil
		}
	}
	p, problems := r.compiler.Read(src)
	if problems == nil {
		problems = p.Mistakes("")
	}
	for _, x := range problems {
		if line == 0 {
			r.Problems = append(r.Problems, testfile.Problem{File: file, Line: x.Line, Detail: describe(x)})
		} else {
			r.Fail(n, "%s", describe(x))
		}
	}
	return p
}

// describe formats a problem without its line number.
func describe(p policy.Problem) string {
	if p.Pointer == "" {
		return p.Shown("      ")
	}
	return p.Pointer + ": " + p.Shown("      ")
}

// object reads a mapping as JSON does.
func (r *reader) object(n *yaml.Node, what string) map[string]any {
	if n == nil || testfile.IsNull(testfile.Follow(n)) {
		return nil
	}
	if testfile.Follow(n).Kind != yaml.MappingNode {
		r.Fail(n, "%s must be a mapping of names to values", what)
		return nil
	}
	r.Each(n, what, func(*yaml.Node, *yaml.Node) {})
	var v map[string]any
	if err := json.Unmarshal(r.AppendJSON(nil, n), &v); err != nil {
		r.Fail(n, "%s: %s", what, err)
	}
	return v
}

func (r *reader) test(n *yaml.Node) test {
	fields := r.Fields(n, "a test", "name", "status", "change", "after", "expect", "steps")
	t := test{status: r.object(fields["status"], "status")}
	t.Case = r.Case(n, fields["name"])
	if list := fields["steps"]; list != nil {
		for _, name := range []string{"change", "after", "expect"} {
			if extra := fields[name]; extra != nil {
				r.Fail(extra, "%s belongs inside the steps", name)
			}
		}
		for i, e := range r.List(list, "steps") {
			s := r.step(e, r.Fields(e, "a step", "change", "after", "expect"))
			s.place = fmt.Sprintf("steps[%d]: ", i)
			t.steps = append(t.steps, s)
		}
	} else {
		t.steps = []step{r.step(n, fields)}
	}
	if !slices.ContainsFunc(t.steps, func(s step) bool { return s.expect != nil }) {
		r.Fail(n, "the test expects nothing: add expect")
	}
	return t
}

func (r *reader) step(n *yaml.Node, fields map[string]*yaml.Node) step {
	s := step{node: n, expect: fields["expect"]}
	if after := fields["after"]; after != nil {
		d, err := time.ParseDuration(r.Text(after, "after"))
		if err != nil || d < 0 {
			r.Fail(after, "after must be a duration, such as 90s or 1h30m")
		}
		s.after = d
	}
	if change := fields["change"]; change != nil {
		o, problems := policy.ParseOverrides(r.AppendJSON(nil, change))
		for _, p := range problems {
			r.Fail(change, "%s", describe(p))
		}
		s.overrides = o
	}
	if s.expect != nil {
		if m := testfile.Follow(s.expect); testfile.IsNull(m) {
			s.empty = true
		} else if m.Kind != yaml.MappingNode {
			r.Fail(s.expect, "expect must be a mapping: choice, policy, candidates and so on")
		} else {
			r.expectation(s.expect)
		}
	}
	return s
}

// expectation refuses the fields that no decision has. An update would remove them like those
// that only this decision lacks.
func (r *reader) expectation(n *yaml.Node) {
	fields := r.Fields(n, "expect", "choice", "choices", "best", "holder", "policy", "reason", "cause", "candidates", "not_used",
		"group", "task", "kind", "hold", "margin")
	if list := fields["candidates"]; list != nil && testfile.Follow(list).Kind == yaml.MappingNode {
		r.Each(list, "candidates", func(node, c *yaml.Node) {
			if testfile.Follow(c).Kind == yaml.MappingNode {
				r.Fields(c, "the candidate "+node.Value, "eligible", "score", "reason", "require", "prefer")
			}
		})
	}
}

// merged overlays one object on another. It merges nested objects and replaces other values.
func merged(under, over map[string]any) map[string]any {
	out := make(map[string]any, len(under)+len(over))
	maps.Copy(out, under)
	for k, v := range over {
		a, okA := out[k].(map[string]any)
		b, okB := v.(map[string]any)
		if okA && okB {
			v = merged(a, b)
		}
		out[k] = v
	}
	return out
}
