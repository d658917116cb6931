package typegen

import (
	"bytes"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

var rewrite = flag.Bool("rewrite", false, "make the golden files anew")

// compiled reads a schema with the types that the real compiler derives.
func compiled(t *testing.T, yaml string) *Schema {
	t.Helper()
	return read(t, build(t, yaml))
}

func build(t *testing.T, yaml string) *program.Compiled {
	t.Helper()
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(slices.Max(env.Versions()))
	}
	if err != nil {
		t.Fatal(err)
	}
	doc, problems := schema.Parse([]byte(yaml))
	if problems != nil {
		t.Fatal(problems)
	}
	c, _, problems := program.Build(nil, doc, env)
	if problems != nil {
		t.Fatal(problems)
	}
	return c
}

func read(t *testing.T, c *program.Compiled) *Schema {
	t.Helper()
	s, err := Read(fmt.Appendf(nil, `{"derived":%s,%s`, c.AppendDerived(nil), c.Doc.Canonical()[1:]))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func generated(t *testing.T, s *Schema) map[string][]byte {
	t.Helper()
	code, err := s.Go("schema")
	if err != nil {
		t.Fatal(err)
	}
	return map[string][]byte{"go": code, "ts": s.TypeScript(), "py": s.Python(),
		"drizzle.ts": s.Drizzle(Drizzle0, DrizzleOptions{}), "drizzle-1.ts": s.Drizzle(Drizzle1, DrizzleOptions{})}
}

func TestGoldenFiles(t *testing.T) {
	yaml, err := os.ReadFile("testdata/awkward.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for extension, got := range generated(t, compiled(t, string(yaml))) {
		name := "testdata/awkward." + extension + ".golden"
		if *rewrite {
			if err := os.WriteFile(name, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs (%v): run the test with -rewrite, and review the difference", name, err)
		}
	}
}

// Go refuses unused imports, and each part of a schema needs other ones.
func TestGoImportsOnlyWhatItUses(t *testing.T) {
	for _, yaml := range []string{"procedures: {}", "topics: {t: {}}", "tables: {t: {columns: {id: {type: int}}, key: [id]}}"} {
		code := generated(t, compiled(t, yaml))["go"]
		file, err := parser.ParseFile(token.NewFileSet(), "", code, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"base64", "iter"} {
			imported := strings.Contains(string(code[:file.Decls[0].End()]), name+`"`)
			if used := bytes.Contains(code, []byte(" "+name+".")); imported != used {
				t.Errorf("%s: %s is imported: %t, used: %t", yaml, name, imported, used)
			}
		}
	}
}

func TestOnlyResultsLoseTypesWhenTheyAreLong(t *testing.T) {
	var fields []string
	for i := range 100 {
		fields = append(fields, fmt.Sprintf("%s%d: [int]", strings.Repeat("a", 50), i))
	}
	s := compiled(t, "procedures: {echo: {params: {p: {"+strings.Join(fields, ", ")+"}}, steps: [{let: {p: params.p}}], return: p}}")
	if len(s.Warnings) != 1 || !strings.HasPrefix(s.Warnings[0], "procedures.echo: ") {
		t.Errorf("warnings: %q", s.Warnings)
	}
	for _, f := range s.procedures[0].params.fields[0].of.object.fields {
		if f.of.kind != kindList {
			t.Errorf("the param %s is %s", f.name, f.of.kind)
		}
	}
}

func TestUnknownTypesAreRefused(t *testing.T) {
	result := func(structure string) string {
		return fmt.Sprintf(`{"procedures":{"p":{}},"derived":{"procedures":{"p":{"result":%q}}}}`, structure)
	}
	for doc, want := range map[string]string{
		`{"tables":{"t":{"columns":{"c":{"type":"complex"}}}}}`: `tables.t: unknown type "complex"`,
		`{"topics":{"t":{"value":{"a":["int","int"]}}}}`:        "topics.t: [int int] is not a type",
		`{"procedures":{"p":{}}}`:                               "procedures.p: the schema has no derived types",
		result("{a: complex?}"):                                 `unknown type "complex"`,
		result("{a: int"):                                       `unexpected ""`,
		result("[int]]"):                                        `unexpected "]"`,
		result("map(int)"):                                      `unexpected ")"`,
		result(`{"a: int}`):                                     `unexpected "\"a: int}"`,
	} {
		if _, err := Read([]byte(doc)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", doc, err, want)
		}
	}
}

func TestFreeNamesKeepTheirSpelling(t *testing.T) {
	got := spell([]string{"class", "class_", "a-b", "a_b", "1st", "line_1", "line1"}, camelCase, "class")
	if want := []string{"class__", "class_", "aB", "aB_", "x1st", "line_1", "line1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The names of automatic indexes are derived from the document, so they must match the compiler's.
func TestIndexesOfReferences(t *testing.T) {
	c := build(t, `tables:
  p: {key: [a], columns: {a: {type: int}}}
  q: {key: [a, b], columns: {a: {type: int, references: p}, b: {type: int, references: p}}}
  r:
    key: [id]
    columns: {id: {type: int}, x: {type: int, references: p}, y: {type: int}, z: {type: int}}
    indexes: {by_z: {columns: [z, y]}}
    references: {first: {columns: [x, y], table: q}, second: {columns: [y, z], table: q}}`)
	for _, table := range read(t, c).tables[1:] {
		var want []string
		for _, x := range c.Table(table.name).Indexes {
			want = append(want, x.Name)
		}
		if got := table.indexes.values; !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: got %q, want %q", table.name, got, want)
		}
	}
}
