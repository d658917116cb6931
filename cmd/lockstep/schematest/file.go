package schematest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// defaultTime is the default time of a test's first transaction.
var defaultTime = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// File is a parsed test file.
type File struct {
	Path string

	src    []byte
	root   *yaml.Node
	schema schemaSource
	stamp  stamp
	given  []tableRows
	tests  []test
}

// schemaSource is the schema under test.
type schemaSource struct {
	path string // the file that contains it
	src  []byte

	language uint32 // the language version; 0 means the first in which it compiles
}

// reader reads the parts of a file.
type reader struct{ testfile.Reader }

// stamp is the time and seed of a log entry.
type stamp struct {
	millis int64
	seed   [16]byte
}

// tableRows holds the file's rows for one table.
type tableRows struct {
	table *yaml.Node // the name
	rows  []*yaml.Node
}

// test is one test of a file.
type test struct {
	testfile.Case
	stamp   stamp
	given   []tableRows
	actions []action
	rows    *yaml.Node // the expected final rows, or nil
}

// action is a transaction or a query.
type action struct {
	node   *yaml.Node // the mapping
	query  bool
	wait   bool        // only time passes
	assign string      // the task that is assigned, in place of a transaction
	topic  topicAction // in place of a transaction, or nil
	label  string      // its name in messages
	proc   string      // the procedure that it names, or empty
	doc    []byte      // the document, as JSON
	id     string
	after  time.Duration
	caller identity
	expect *yaml.Node // the expected outcome; nil expects success
}

// Read reads a test file. It reports mistakes as a *testfile.BadFile.
func Read(path string) (*File, error) {
	src, root, err := testfile.Load(path, "schema and tests")
	if err != nil {
		return nil, err
	}
	r := &reader{testfile.Reader{File: path}}
	f := &File{Path: path, root: root, src: src}
	f.read(r, f.root.Content[0])
	if err := r.Err(); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *File) read(r *reader, top *yaml.Node) {
	fields := r.Fields(top, "the file", "schema", "language", "time", "seed", "given", "tests")
	f.stamp = r.stamp(fields, stamp{millis: defaultTime.UnixMilli(), seed: seedOf("lockstep")})
	f.given = r.tables(fields["given"])
	if n := fields["schema"]; n != nil {
		f.schema = r.schema(n, f.src)
	} else {
		r.Fail(top, "the file names no schema: write schema: schema.yaml, a path beside this file, or the document itself")
	}
	if n := fields["language"]; n != nil {
		version, err := strconv.ParseUint(r.Text(n, "language"), 10, 32)
		if err != nil || version == 0 {
			r.Fail(n, "language must be a language version, a whole number such as 2")
		}
		f.schema.language = uint32(version)
	}
	f.tests = testfile.ReadTests(&r.Reader, top, fields["tests"], func(n *yaml.Node) test { return r.test(n, f.stamp) })
}

func seedOf(text string) (seed [16]byte) {
	sum := sha256.Sum256([]byte(text))
	copy(seed[:], sum[:])
	return seed
}

// stamp reads time and seed.
func (r *reader) stamp(fields map[string]*yaml.Node, s stamp) stamp {
	if n := fields["time"]; n != nil {
		at, err := time.Parse(time.RFC3339Nano, r.Text(n, "time"))
		if err != nil || at.UnixMilli() < 0 {
			r.Fail(n, "time must be a timestamp in 1970 or later, such as %s", defaultTime.Format(time.RFC3339))
		}
		s.millis = at.UnixMilli()
	}
	if n := fields["seed"]; n != nil {
		s.seed = seedOf(r.Text(n, "seed"))
	}
	return s
}

// tables reads rows by table.
func (r *reader) tables(n *yaml.Node) (list []tableRows) {
	if n == nil || testfile.IsNull(testfile.Follow(n)) {
		return nil
	}
	r.Each(n, "given", func(key, val *yaml.Node) {
		t := tableRows{table: key}
		for _, row := range r.List(val, "given."+key.Value) {
			r.Each(row, "a row of "+key.Value, func(*yaml.Node, *yaml.Node) {})
			t.rows = append(t.rows, row)
		}
		list = append(list, t)
	})
	return list
}

// schema finds the schema: a path, or a document within the file.
func (r *reader) schema(n *yaml.Node, src []byte) schemaSource {
	m := testfile.Follow(n)
	if m.Kind == yaml.MappingNode {
		return schemaSource{path: r.File, src: inlineSchema(r, n, src)}
	}
	name := r.Text(n, "schema")
	if name == "" {
		return schemaSource{}
	}
	path := r.Resolve(name)
	text, err := schemafile.Read(path)
	if err != nil {
		r.Fail(n, "reading the schema: %s", err)
	}
	return schemaSource{path: path, src: text}
}

// inlineSchema returns a schema that is part of the test file. It pads the schema's lines with
// blank ones, so that errors have the file's line numbers. If those lines are not self-contained
// (flow style, or an alias defined elsewhere), it returns JSON.
func inlineSchema(r *reader, n *yaml.Node, src []byte) []byte {
	asJSON := r.AppendJSON(nil, n)
	if len(n.Content) == 0 {
		return asJSON
	}
	first := n.Content[0].Line
	var out bytes.Buffer
	for i, line := range bytes.SplitAfter(src, []byte("\n")) {
		switch {
		case i+1 < first:
			out.WriteByte('\n')
		case i+1 > first && len(line) > 0 && !bytes.ContainsRune([]byte(" \t\r\n#"), rune(line[0])):
			return sameOr(out.Bytes(), asJSON)
		default:
			out.Write(line)
		}
	}
	return sameOr(out.Bytes(), asJSON)
}

// sameOr returns the text if it means the same as doc, else doc.
func sameOr(text, doc []byte) []byte {
	n, _ := tree.DecodeYAML(text)
	if n == nil {
		return doc
	}
	if got, err := testfile.JSON(n.Content[0]); err != nil || !bytes.Equal(got, doc) {
		return doc
	}
	return text
}

func (r *reader) test(n *yaml.Node, s stamp) test {
	fields := r.Fields(n, "a test", "name", "time", "seed", "given", "transactions", "rows")
	t := test{stamp: r.stamp(fields, s), given: r.tables(fields["given"]), rows: fields["rows"]}
	t.Case = r.Case(n, fields["name"])
	if list := fields["transactions"]; list != nil {
		for i, e := range r.List(list, "transactions") {
			t.actions = append(t.actions, r.action(e, i+1))
		}
	}
	if t.actions == nil && t.rows == nil {
		r.Fail(n, "the test does nothing: add transactions or expected rows")
	}
	return t
}

// action reads a transaction, or a query if it has the field query.
func (r *reader) action(n *yaml.Node, number int) action {
	a := action{node: testfile.Follow(n), id: fmt.Sprintf("t%d", number)}
	fields := r.Fields(n, "a transaction", "procedure", "params", "body", "steps", "return", "types", "query", "assign", "append", "consumer", "receive", "wait", "id", "caller", "after", "expect")
	passes := "after"
	if a.wait = fields["wait"] != nil; a.wait {
		passes = "wait"
	}
	if after := fields[passes]; after != nil {
		text := r.Text(after, passes)
		d, err := time.ParseDuration(text)
		if millis, ok := schema.ParseDuration(text); ok && err != nil { // it has days
			d, err = time.Duration(millis)*time.Millisecond, nil
		}
		if err != nil || d < 0 || d%time.Millisecond != 0 {
			r.Fail(after, "%s must be a duration in whole milliseconds, such as 90s or 1h30m", passes)
		}
		a.after = d
	}
	if id := fields["id"]; id != nil {
		a.id = r.Text(id, "id")
	}
	if by := fields["caller"]; by != nil {
		a.caller = r.caller(by)
	}
	a.expect = fields["expect"]
	if a.wait {
		a.label = "wait"
		if len(fields) > 1 && (len(fields) > 2 || a.expect == nil) {
			r.Fail(n, "wait can only be combined with expect")
		}
		return a
	}
	if task := fields["assign"]; task != nil {
		a.assign, a.label = r.Text(task, "assign"), "assign"
		if len(fields) > 1 && (len(fields) > 2 || fields["after"] == nil) {
			r.Fail(n, "assign can only be combined with after")
		}
		return a
	}
	if r.topicAction(&a, fields) {
		return a
	}
	body := n
	if q := fields["query"]; q != nil {
		for _, name := range []string{"procedure", "params", "body", "steps", "return", "types", "id"} {
			if extra := fields[name]; extra != nil {
				r.Fail(extra, "%s belongs inside the query", name)
			}
		}
		a.query, body = true, q
		fields = r.Fields(q, "a query", "procedure", "params", "body", "steps", "return", "types")
	}
	a.doc = r.document(fields)
	a.label = "steps"
	if p := fields["procedure"]; p != nil {
		a.proc = r.Text(p, "procedure")
		a.label = a.proc
	} else if fields["body"] == nil && fields["steps"] == nil {
		r.Fail(body, "a transaction or query needs a procedure, a body or steps")
	}
	if a.query {
		a.label = "query " + a.label
	}
	return a
}

// checkCommas reports expressions that lack quotes. Their JSON would no longer show that.
func (r *reader) checkCommas(n *yaml.Node) {
	if cut := tree.CutByComma(n); cut != nil {
		r.Fail(n, "%s", cut.Detail)
	}
	for _, child := range n.Content {
		r.checkCommas(child)
	}
}

// document writes a transaction document as a client sends it.
func (r *reader) document(fields map[string]*yaml.Node) []byte {
	doc := []byte{'{'}
	for _, name := range []string{"procedure", "params", "body", "steps", "return", "types"} {
		n := fields[name]
		if n == nil {
			continue
		}
		if len(doc) > 1 {
			doc = append(doc, ',')
		}
		doc = append(testfile.QuoteJSON(doc, name), ':')
		doc = r.AppendJSON(doc, n)
		if name == "steps" {
			r.checkCommas(n)
		}
	}
	return append(doc, '}')
}
