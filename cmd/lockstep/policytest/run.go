package policytest

import (
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/policy"
)

// Options of a Suite.
type Options = testfile.Options

// Suite runs test files and collects the results.
type Suite struct {
	opt      Options
	compiler *policy.Compiler
	report   testfile.Report
}

// NewSuite returns an empty suite.
func NewSuite(opt Options) (*Suite, error) {
	c, err := policy.NewCompiler()
	if err != nil {
		return nil, err
	}
	return &Suite{opt: opt, compiler: c}, nil
}

// Report returns the results so far.
func (s *Suite) Report() *testfile.Report { return &s.report }

// Add reads a file and runs its tests. It reports mistakes in the file or its policies as a
// *testfile.BadFile.
func (s *Suite) Add(path string) error {
	f, err := Read(path, s.compiler)
	if err != nil {
		return err
	}
	set, err := s.compiler.NewSet(f.policies...)
	if err != nil {
		return testfile.Invalid(path, err.Error())
	}
	return testfile.Run(&s.report, s.opt, path, f.root, f.tests, func(t *test) (testfile.Result, error) {
		r := testRun{Reader: testfile.Reader{File: path}, set: set, update: s.opt.Update}
		r.test(f, t)
		return r.Result, r.Err()
	})
}

// testRun is the state of a running test.
type testRun struct {
	testfile.Reader // collects mistakes in the test itself
	set             *policy.Set
	update          bool
	testfile.Result
}

func (r *testRun) test(f *File, t *test) {
	doc, err := json.Marshal(merged(f.status, t.status))
	if err != nil {
		r.Fail(t.Node, "status: %s", err)
		return
	}
	in, problems := policy.ParseInput(doc)
	for _, p := range problems {
		r.Fail(t.Node, "status: %s", describe(p))
	}
	for i := range t.steps {
		if problems != nil {
			return
		}
		s := &t.steps[i]
		in = in.After(s.after)
		if in, problems = s.overrides.Apply(in); problems != nil {
			for _, p := range problems {
				r.Fail(s.node, "change: %s", describe(p))
			}
			return
		}
		d, e := r.set.Explain(in)
		if s.expect != nil {
			r.compare(s, e)
		}
		in = in.Do(d)
	}
}

// compare records how an explanation differs from the expectation, or updates the expectation.
func (r *testRun) compare(s *step, e *policy.Explanation) {
	got, err := view(e)
	if err != nil {
		r.Fail(s.node, "%s", err)
		return
	}
	if s.empty {
		if r.update {
			n := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Style: yaml.FlowStyle}
			for _, name := range []string{"choice", "policy", "reason"} {
				testfile.Set(n, name, testfile.ToNode(got[name]))
			}
			testfile.Replace(s.expect, n)
			r.Changed = true
			return
		}
		r.Diff.Add(s.expect, s.place+"expect", "something (--update fills it in)", testfile.Shown(map[string]any{"choice": got["choice"]}))
		return
	}
	if r.update {
		if err := testfile.OwnCopy(s.expect); err != nil {
			r.Fail(s.expect, "%s", err)
			return
		}
	}
	r.subset(testfile.Follow(s.expect), got, s.place)
}

// subset compares only the fields in want.
func (r *testRun) subset(want *yaml.Node, got map[string]any, place string) {
	var gone []string
	defer func() {
		for _, name := range gone {
			testfile.Drop(want, name)
		}
	}()
	for i := 0; i+1 < len(want.Content); i += 2 {
		key, val := want.Content[i], want.Content[i+1]
		is, known := got[key.Value]
		if inner, ok := is.(map[string]any); ok && testfile.Follow(val).Kind == yaml.MappingNode {
			r.subset(testfile.Follow(val), inner, place+key.Value+".")
			continue
		}
		if !known && r.update {
			gone, r.Changed = append(gone, key.Value), true
			continue
		}
		if !known {
			r.Diff.Add(key, place+key.Value, testfile.ShownNode(val), testfile.Nothing)
			continue
		}
		before := len(r.Diff.List)
		r.Diff.Compare(val, is, place+key.Value)
		if r.update && len(r.Diff.List) > before {
			testfile.Amend(val, is)
			r.Diff.List, r.Changed = r.Diff.List[:before], true
		}
	}
}

// view converts an explanation to the form that tests use: candidates by node, and the value or
// error of each expression by its source.
func view(e *policy.Explanation) (map[string]any, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	var top any
	if err := testfile.Decode(text, &top); err != nil {
		return nil, err
	}
	got := top.(map[string]any)
	for _, name := range []string{"holder", "best", "cause"} {
		if _, ok := got[name]; !ok {
			got[name] = ""
		}
	}
	got["candidates"] = byName(got["candidates"], "node", func(c map[string]any) any {
		for _, list := range []string{"require", "prefer"} {
			c[list] = byName(c[list], "expr", func(x map[string]any) any {
				if x["error"] != nil {
					return x["error"]
				}
				return x["value"]
			})
		}
		if c["reason"] == nil {
			c["reason"] = ""
		}
		return c
	})
	got["not_used"] = byName(got["not_used"], "policy", func(x map[string]any) any { return x["reason"] })
	return got, nil
}

// byName indexes a list of objects by one of their fields.
func byName(list any, name string, of func(map[string]any) any) map[string]any {
	out := map[string]any{}
	elements, _ := list.([]any)
	for _, e := range elements {
		if x, ok := e.(map[string]any); ok {
			key := fmt.Sprint(x[name])
			delete(x, name)
			out[key] = of(x)
		}
	}
	return out
}
