package schematest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/zones"
)

// Options of a Suite.
type Options = testfile.Options

// Suite runs test files and collects the results.
type Suite struct {
	opt     Options
	env     *lang.Env
	schemas map[string]*underTest // by path, an inline schema by its own file
	report  Report
}

// underTest is a schema with its coverage.
type underTest struct {
	doc      *schema.Document
	compiled *program.Compiled
	language uint32 // the version that it is compiled in
	initial  bool   // the group starts in that version, so no revision is used to switch
	coverage *Coverage
}

// NewSuite returns an empty suite.
func NewSuite(opt Options) (*Suite, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("creating the language environment: %w", err)
	}
	return &Suite{opt: opt, env: env, schemas: map[string]*underTest{}}, nil
}

// Add reads a file and runs its tests. It reports mistakes in the file or its schema as a
// *testfile.BadFile. Other errors come from the engine or from I/O.
func (s *Suite) Add(path string) error {
	f, err := Read(path)
	if err != nil {
		return err
	}
	under, err := s.schema(&f.schema)
	if err != nil {
		return err
	}
	return testfile.Run(&s.report.Report, s.opt, path, f.root, f.tests, func(t *test) (testfile.Result, error) {
		r := testRun{reader: &reader{testfile.Reader{File: path}}, test: t, under: under, update: s.opt.Update}
		err := r.all(s.env, f.given)
		return r.Result, err
	})
}

// schema compiles a schema, once.
func (s *Suite) schema(source *schemaSource) (*underTest, error) {
	if u := s.schemas[source.path]; u != nil && (source.language == 0 || source.language == u.language && !u.initial) {
		return u, nil
	}
	doc, problems := zones.ParseSchema(source.src)
	u := &underTest{doc: doc}
	versions := s.env.Versions()
	if source.language != 0 {
		if _, err := s.env.At(source.language); err != nil {
			return nil, testfile.Invalid(source.path, "language: "+err.Error())
		}
		versions = []uint32{source.language}
	}
	if mistakes := schema.Mistakes(source.src); len(mistakes) > 0 { // they are also the cause of other problems
		problems = mistakes
	}
	if problems == nil {
		u.compiled, u.language, problems = compileIn(s.env, nil, doc, versions)
	}
	if problems == nil && source.language == 0 { // an earlier language stands for a stored schema
		problems = program.Mistakes(u.compiled)
	}
	if problems != nil {
		bad := &testfile.BadFile{}
		for _, p := range problems {
			bad.Problems = append(bad.Problems, testfile.Problem{File: schemafile.Path(source.path, p.File), Line: p.Line, Detail: p.Pointer + ": " + p.Shown("      ")})
		}
		return nil, bad
	}
	if source.language == 0 && u.language == slices.Max(versions) {
		// Test files contain revisions. They count a switch only if the schema needs one.
		_, _, needs := program.Build(nil, doc, s.env)
		u.initial = needs == nil
	}
	if u.language >= lang.ApplicationsVersion && !u.initial {
		// What only this language has may need its format.
		earlier, _, _ := compileIn(s.env, nil, doc, []uint32{lang.TimersVersion})
		u.initial = earlier == nil
	}
	u.coverage = newCoverage(source.path, doc)
	s.schemas[source.path] = u
	return u, nil
}

// compileIn compiles a schema in the newest language version that accepts it. If none does, it
// returns the newest version's problems.
func compileIn(env *lang.Env, old *program.Compiled, doc *schema.Document, versions []uint32) (c *program.Compiled, version uint32, first []schema.Problem) {
	for _, version := range slices.Backward(versions) {
		at, err := env.At(version)
		if err != nil {
			continue
		}
		c, _, problems := program.Build(old, doc, at)
		if problems == nil {
			if problems = timingProblems(c, doc); len(problems) > 0 {
				return nil, 0, problems
			}
			return c, version, nil
		}
		if first == nil {
			first = problems
		}
	}
	for i := range first {
		first[i].Detail = lang.CorrectAdvice(first[i].Detail)
	}
	return nil, 0, first
}

// Compile returns a schema's problems, or nil if any language version accepts it.
func Compile(env *lang.Env, doc *schema.Document) []schema.Problem {
	_, problems := Build(env, nil, doc)
	return problems
}

// Build compiles the successor of old, which may be nil, in the newest version that accepts it.
func Build(env *lang.Env, old *program.Compiled, doc *schema.Document) (*program.Compiled, []schema.Problem) {
	c, _, problems := compileIn(env, old, doc, env.Versions())
	return c, problems
}

// Report returns the results so far.
func (s *Suite) Report() *Report {
	s.report.Coverage = nil
	for _, path := range testfile.SortedKeys(s.schemas) {
		c := s.schemas[path].coverage
		c.count()
		s.report.Coverage = append(s.report.Coverage, c)
	}
	return &s.report
}

// testRun is the state of a running test.
type testRun struct {
	reader  *reader // collects mistakes in the test itself
	test    *test
	under   *underTest
	replica *replica
	update  bool

	timerRuns int // so far
	testfile.Result
}

// all runs a test from a fresh state.
func (r *testRun) all(env *lang.Env, given []tableRows) (err error) {
	if r.replica, err = newReplica(env, r.under, r.test.stamp); err != nil {
		return err
	}
	defer func() {
		if closed := r.replica.close(); err == nil {
			err = closed
		}
	}()
	if err := r.reader.fill(r.replica, slices.Concat(given, r.test.given)); err != nil {
		return err
	}
	if err := r.reader.Err(); err != nil {
		return err
	}
	for i := range r.test.actions {
		a := &r.test.actions[i]
		if err := r.action(a, fmt.Sprintf("transactions[%d]", i)); errors.Is(err, errTooManyTimers) {
			r.reader.Fail(a.node, "the test needs more than %d runs of timers; let less time pass, and check that no call delays itself by 0s", maxTimerRuns)
			return r.reader.Err()
		} else if err != nil {
			return err
		}
	}
	if err := r.rows(r.test.rows, ""); err != nil {
		return err
	}
	return r.reader.Err()
}

// action lets an action's time pass, runs it, and compares the state after it.
func (r *testRun) action(a *action, place string) error {
	place += " " + a.label + ": "
	failed, err := r.pass(a.after)
	if err != nil {
		return err
	}
	want := r.expectation(a)
	if err := r.expectAborts(want, failed, place); err != nil {
		return err
	}
	if a.assign != "" {
		return r.replica.assign(a.assign)
	}
	if !a.wait {
		if want, err = r.request(want, place); err != nil {
			return err
		}
	}
	if err := r.expectPending(want.fields["pending"], place); err != nil {
		return err
	}
	return r.rows(want.fields["rows"], place)
}

// request runs one transaction or query and compares its outcome. An update may replace the expectation.
func (r *testRun) request(want *expectation, place string) (*expectation, error) {
	a := want.action
	r.replica.trace = r.under.coverage.tracer(a.proc)
	do := func() (response, error) { return r.replica.transact(r.withReceipts(a), a.id, a.caller) }
	if a.query {
		do = func() (response, error) { return r.replica.query(a.doc, a.caller) }
	}
	if a.topic != nil {
		do = func() (response, error) { return a.topic(r.replica) }
	}
	got, err := do()
	r.replica.trace = nil
	if err != nil {
		return nil, fmt.Errorf("%s:%d: %w", r.reader.File, a.node.Line, err)
	}
	r.under.coverage.recordCall(a.proc, got)
	before := len(r.Diff.List)
	want.compare(&r.Diff, got, place)
	if r.update && (len(r.Diff.List) > before || want.empty) {
		if a.expect != nil {
			if err := testfile.OwnCopy(a.expect); err != nil {
				return nil, err
			}
			want = r.expectation(a)
		}
		want.amend(got)
		r.Diff.List, r.Changed = r.Diff.List[:before], true
	}
	return want, nil
}

// expectation is the expected outcome of one action.
type expectation struct {
	action *action
	node   *yaml.Node            // the field expect, or nil
	empty  bool                  // expect is empty, for --update to fill in
	fields map[string]*yaml.Node // of expect
	status string                // expected; empty: the code decides
}

var (
	stateFields   = []string{"rows", "pending", "timer_aborts"}
	outcomeFields = append([]string{"status", "result", "code", "step", "message", "emitted"}, stateFields...)
)

func (r *testRun) expectation(a *action) *expectation {
	e := &expectation{action: a, node: a.expect, status: committed, fields: map[string]*yaml.Node{}}
	if a.query {
		e.status = answered
	}
	if a.expect == nil {
		return e
	}
	if a.wait {
		e.fields = r.reader.Fields(a.expect, "the expect of a wait", stateFields...)
		return e
	}
	if e.empty = testfile.IsNull(testfile.Follow(a.expect)); e.empty {
		return e
	}
	e.fields = r.reader.Fields(a.expect, "expect", outcomeFields...)
	success := e.status
	switch {
	case e.fields["status"] != nil:
		e.status = r.reader.Text(e.fields["status"], "status")
		if e.status != success && e.status != aborted && e.status != refused {
			r.reader.Fail(e.fields["status"], "status must be %s, %s or %s", success, aborted, refused)
		}
	case e.fields["code"] != nil:
		e.status = ""
	case e.fields["step"] != nil || e.fields["message"] != nil:
		e.status = aborted
	}
	return e
}

// line returns the node at which a wrong status is reported.
func (e *expectation) line() *yaml.Node {
	switch {
	case e.fields["status"] != nil:
		return e.fields["status"]
	case e.node != nil:
		return e.node
	}
	return e.action.node
}

func (e *expectation) compare(d *testfile.Differ, got response, place string) {
	failed := got.Status == aborted || got.Status == refused
	if e.status != got.Status && (e.status != "" || !failed) {
		want := cmp.Or(e.status, "aborted or refused")
		if code := e.fields["code"]; code != nil {
			want += " " + code.Value
		}
		d.Add(e.line(), place+"outcome", want, got.String())
		return
	}
	if n := e.fields["result"]; n != nil {
		var result any
		if got.Result != nil && testfile.Decode(got.Result, &result) != nil {
			result = string(got.Result)
		}
		d.Compare(n, result, place+"result")
	}
	if n := e.fields["emitted"]; n != nil {
		d.Compare(n, got.messages(), place+"emitted")
	}
	// An expected message may omit the position and the values, so it holds in all language versions.
	for _, f := range []struct{ name, got string }{{"code", got.Code}, {"step", got.Step}, {"message", got.Message}} {
		if n := e.fields[f.name]; n != nil && testfile.Follow(n).Value != f.got && !program.Extends(f.got, testfile.Follow(n).Value) {
			d.Add(n, place+f.name, testfile.Follow(n).Value, f.got)
		}
	}
}

// messages returns the emitted messages as a JSON value.
func (c response) messages() any {
	list := []any{}
	for _, m := range c.Emitted {
		list = append(list, map[string]any{"topic": m.Topic, "value": testfile.JSONValue(m.Value)})
	}
	return list
}

// String formats the response as one line.
func (c response) String() string {
	switch c.Status {
	case committed, answered:
		return c.Status + " " + string(c.Result)
	}
	text := c.Status + " " + c.Code
	if c.Step != "" {
		text += " at " + c.Step
	}
	return text + ": " + c.Message
}

// rows compares the actual rows with the expected ones.
func (r *testRun) rows(n *yaml.Node, place string) error {
	d := testfile.Differ{}
	tables := r.reader.wantedTables(n, r.replica.machine.Compiled())
	for i := range tables {
		if err := tables[i].check(&d, r.replica); err != nil {
			return err
		}
	}
	if len(d.List) == 0 || len(r.reader.Problems) > 0 {
		return nil
	}
	if r.update {
		return r.amendRows(n)
	}
	for _, f := range d.List {
		f.Place = place + f.Place
		r.Diff.List = append(r.Diff.List, f)
	}
	return nil
}

func (r *testRun) amendRows(n *yaml.Node) error {
	if err := testfile.OwnCopy(n); err != nil {
		return err
	}
	tables := r.reader.wantedTables(n, r.replica.machine.Compiled())
	for i := range tables {
		if err := tables[i].amend(r.replica); err != nil {
			return err
		}
	}
	r.Changed = true
	return nil
}
