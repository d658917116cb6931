package typegen

import (
	"cmp"
	_ "embed" // for the supporting code
	"fmt"
	"go/format"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	//go:embed support/calls.go.txt
	goCalls string
	//go:embed support/choices.go.txt
	goChoices string
	//go:embed support/fields.go.txt
	goFields string
	//go:embed support/parts.go.txt
	goParts string
	//go:embed support/tables.go.txt
	goTables string
	//go:embed support/topics.go.txt
	goTopics string
)

// goConvention also reserves the methods for which go vet demands the standard signature.
var goConvention = convention{
	typeCase: goCase, memberCase: goCase,
	reservedTypes: "CodeOf HasCode NewMessage TableIndex",
	reservedProcedures: `Tables Topics GobDecode GobEncode MarshalJSON MarshalXML ReadByte ReadRune
		UnmarshalJSON UnmarshalXML UnreadByte UnreadRune WriteByte`,
}

// fitsInTag matches names that encoding/json can take from a struct tag.
var fitsInTag = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

func lacksTags(o *object) bool {
	return slices.ContainsFunc(o.fields, func(f field) bool { return !fitsInTag.MatchString(f.name) })
}

// IsGoPackage reports whether generated Go code can have this package name.
func IsGoPackage(name string) bool { return token.IsIdentifier(name) && name != "_" }

// Go returns a file of the package pkg, for the client in lockstep/router/client.
func (s *Schema) Go(pkg string) ([]byte, error) {
	w := &goWriter{Schema: s, names: goConvention.names(s)}
	w.line("// %s\n\npackage %s\n", Header, pkg)
	w.imports()
	w.group()
	for i, p := range s.procedures {
		w.procedure(w.names.procedures[i], p)
	}
	for _, o := range s.objects {
		w.object(o)
	}
	w.abortCodes()
	w.tableChoices()
	w.parts()
	w.line("%s", goCalls)
	if len(s.choices) > 0 {
		w.line("%s", goChoices)
	}
	if slices.ContainsFunc(s.objects, lacksTags) {
		w.line("%s", goFields)
	}
	if len(s.tables) > 0 {
		w.line("%s", goTables)
	}
	if len(s.topics) > 0 {
		w.line("%s", goTopics)
	}
	code, err := format.Source(w.Bytes())
	if err != nil {
		return nil, fmt.Errorf("formatting the generated code: %w", err)
	}
	return code, nil
}

type goWriter struct {
	source
	*Schema
	names names
}

func (w *goWriter) imports() {
	paths := []string{"context", "encoding/json", "fmt", "reflect", "strings", "time"}
	if len(w.tables) > 0 {
		paths = append(paths, "encoding/base64")
	}
	if len(w.procedures) > 0 {
		paths = append(paths, "errors")
	}
	if len(w.tables)+len(w.topics) > 0 {
		paths = append(paths, "iter")
	}
	w.line("import (")
	for _, path := range paths {
		w.line("%q", path)
	}
	w.line("\n%q\n)\n", "lockstep/router/client")
}

func (w *goWriter) group() {
	w.line("// Group has the procedures, tables and topics of a group. It is safe for concurrent use.")
	w.line("type Group struct {")
	if len(w.tables) > 0 {
		w.line("Tables struct {")
		for i, t := range w.tables {
			w.line("%s Table[%s, %s]", w.names.tables[i], w.names.types[t.key], w.names.types[t.row])
		}
		w.line("}")
	}
	if len(w.topics) > 0 {
		w.line("Topics struct {")
		for i, t := range w.topics {
			w.line("%s Topic[%s]", w.names.topics[i], w.typeOf(t.value))
		}
		w.line("}")
	}
	if len(w.procedures) > 0 {
		w.line("%s Parts", w.names.parts)
	}
	w.line("\nclient *client.Client\nname string\n}\n")
	w.line("// New returns the group with this name. It sends no request.")
	w.line("func New(c *client.Client, name string) *Group {\ng := &Group{client: c, name: name}")
	for i, t := range w.tables {
		w.line("g.Tables.%s = Table[%s, %s]{g, %q}", w.names.tables[i], w.names.types[t.key], w.names.types[t.row], t.name)
	}
	for i, t := range w.topics {
		w.line("g.Topics.%s = Topic[%s]{c.Topic(name, %q)}", w.names.topics[i], w.typeOf(t.value), t.name)
	}
	if len(w.procedures) > 0 {
		w.line("g.%s = Parts{name}", w.names.parts)
	}
	w.line("return g\n}\n")
}

func (w *goWriter) procedure(method string, p procedure) {
	declared, params := "", "struct{}{}"
	if len(p.params.fields) > 0 {
		declared, params = "params "+w.names.types[p.params]+", ", "params"
	}
	result := w.typeOf(p.result)
	codes := ""
	if len(p.codes.values) > 0 {
		codes = "\n// Besides the built-in codes, it may abort with " + strings.Join(p.codes.values, ", ") + "."
	}
	if p.readsOnly {
		w.line("// %s runs the procedure %s as a query.%s", method, p.name, codes)
		w.line("func (g *Group) %s(ctx context.Context, %so client.ReadOptions) (Answer[%s], error) {", method, declared, result)
		w.line("return query[%s](ctx, g, %q, %s, o)\n}\n", result, p.name, params)
		return
	}
	w.line("// %s runs the procedure %s as a transaction, once for each id. An empty id means a new one.%s", method, p.name, codes)
	w.line("func (g *Group) %s(ctx context.Context, %sid string) (Outcome[%s], error) {", method, declared, result)
	w.line("return transact[%s](ctx, g, %q, %s, id)\n}\n", result, p.name, params)
}

func (w *goWriter) abortCodes() {
	if w.codes == nil {
		return
	}
	name := w.names.choices[w.codes]
	w.line("// %s is %s.\ntype %[1]s struct{ oneOf[string] }\n", name, w.codes.about)
	w.values("Code", name, kindString, slices.Concat(w.codes.also.values, w.codes.values))
	w.line("// HasCode reports whether err is a *client.Problem with this code.")
	w.line("func HasCode(err error, code %s) bool { return client.HasCode(err, code.value) }\n", name)
	w.line("// CodeOf returns the code of a *client.Problem, for a switch. For other errors and nil, it is empty.")
	w.line("func CodeOf(err error) (code %s) {\nif p, ok := errors.AsType[*client.Problem](err); ok {", name)
	w.line("code.value = p.Code\n}\nreturn code\n}\n")
}

func (w *goWriter) tableChoices() {
	for _, t := range w.tables {
		if c := t.indexes; c != nil {
			name := w.names.choices[c]
			w.line("// %s is %s.\ntype %[1]s = TableIndex[%[3]s]\n", name, c.about, w.names.types[t.row])
			w.line("// These are the values of %s.\nvar (", name)
			for _, index := range c.values {
				w.line("%s = %s{%q}", w.names.claim(name+goCase(index)), name, index)
			}
			w.line(")\n")
		}
		for _, f := range t.row.fields {
			if f.of.choice != nil {
				w.oneOf(f.of.choice)
			}
		}
	}
}

func (w *goWriter) oneOf(c *choice) {
	name, plain := w.names.choices[c], c.kind.row().Go
	w.line("// %s is %s.\ntype %[1]s struct{ oneOf[%[3]s] }\n", name, c.about, plain)
	literals := w.values(name, name, c.kind, c.values)
	parse := w.names.claim("Parse" + name)
	w.line("// %s converts a value that is known only at run time, and reports whether it is allowed.", parse)
	w.line("func %s(value %s) (v %s, ok bool) {\nswitch value {", parse, plain, name)
	w.line("case %s:\nv.value, ok = value, true\n}\nreturn v, ok\n}\n", strings.Join(literals, ", "))
}

// values declares a variable for each value, and returns their literals.
func (w *goWriter) values(prefix, typ string, k kind, values []string) (literals []string) {
	w.line("// These are the values of %s.\nvar (", typ)
	for _, v := range values {
		name := strings.Replace(v, "-", "Minus", 1)
		if k == kindString {
			name, v = goCase(v), strconv.Quote(v)
		}
		w.line("%s = %s{oneOf[%s]{%s}}", w.names.claim(prefix+name), typ, k.row().Go, v)
		literals = append(literals, v)
	}
	w.line(")\n")
	return literals
}

func (w *goWriter) parts() {
	if len(w.procedures) == 0 {
		return
	}
	w.line("%s", goParts)
	for i, p := range w.procedures {
		method := w.names.procedures[i]
		w.line("// %s returns a part that calls %s.", method, p.name)
		if len(p.params.fields) == 0 {
			w.line("func (p Parts) %s(as string) client.Part {\nreturn client.Part{Group: p.group, Procedure: %q, As: as}\n}\n", method, p.name)
			continue
		}
		with, name := &object{about: "the expressions that compute params of " + p.name + " in a part"}, w.names.claim(goCase(p.name+"_with"))
		for _, f := range p.params.fields {
			with.fields = append(with.fields, field{f.name, &valueType{kind: kindString}, true})
		}
		w.line("func (p Parts) %s(params %s, as string, with ...%s) client.Part {", method, w.names.types[p.params], name)
		w.line("return newPart(p.group, %q, params, as, with)\n}\n", p.name)
		w.names.types[with] = name
		w.object(with)
	}
}

func (w *goWriter) object(o *object) {
	name := w.names.types[o]
	fields := spell(o.fields, goFieldName, "UnmarshalJSON")
	tagged := !lacksTags(o)
	w.line("// %s is %s.\ntype %s struct {", name, o.about, name)
	for i, f := range o.fields {
		switch {
		case !tagged:
			w.line("%s %s", fields[i], w.typeOf(f.of))
		case f.optional:
			w.line("%s %s `json:\"%s,omitzero\"`", fields[i], w.typeOf(f.of), f.name)
		default:
			w.line("%s %s `json:\"%s\"`", fields[i], w.typeOf(f.of), f.name)
		}
	}
	w.line("}\n")
	if tagged {
		return
	}
	w.line("// UnmarshalJSON reads the fields, whose names don't all fit into struct tags.")
	w.line("func (v *%s) UnmarshalJSON(data []byte) error {\nreturn unmarshalFields(data, map[string]any{", name)
	for i, f := range o.fields {
		w.line("%q: &v.%s,", f.name, fields[i])
	}
	w.line("})\n}\n")
}

// goFieldName leaves the name Revision to a column.
func goFieldName(f field) string {
	if f.name == revisionField {
		return "RowRevision"
	}
	return goCase(f.name)
}

// typeOf uses a pointer for a nullable type that has no nil of its own.
func (w *goWriter) typeOf(t *valueType) string {
	name := cmp.Or(w.names.choices[t.choice], t.kind.row().Go)
	switch t.kind {
	case kindList:
		return "[]" + w.typeOf(t.elem)
	case kindMap:
		return "map[string]" + w.typeOf(t.elem)
	case kindObject:
		name = w.names.types[t.object]
	}
	if t.addsNull() && t.kind != kindBytes {
		return "*" + name
	}
	return name
}
