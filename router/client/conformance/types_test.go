//go:build clients

package conformance

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// typedProject is a folder for a program that uses generated types. The clients of all three
// languages can be imported there.
type typedProject struct {
	*testing.T
	dir string
	env []string
}

// newTypedProject needs the TypeScript client to be built.
func newTypedProject(t *testing.T, c *cluster, module string) *typedProject {
	t.Helper()
	python, typescript := repository(t, "router/client/python/src"), repository(t, "router/client/typescript")
	p := &typedProject{T: t, dir: t.TempDir()}
	p.env = append(c.env(), "PYTHONPATH="+python, "MYPYPATH="+python, "PYTHONDONTWRITEBYTECODE=1", "GOFLAGS=", "GOWORK=")
	p.write("package.json", `{"type": "module"}`)
	p.write("go.mod", "module "+module+"\n\ngo 1.27.0\n")
	p.write("go.work", fmt.Sprintf("go 1.27.0\n\nuse .\nuse %q\n", repository(t)))
	if err := os.Mkdir(filepath.Join(p.dir, "node_modules"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, target := range map[string]string{"lockstep-client": typescript, "@types": filepath.Join(typescript, "node_modules/@types")} {
		if err := os.Symlink(target, filepath.Join(p.dir, "node_modules", name)); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

func (p *typedProject) write(name, text string) {
	p.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
		p.Fatal(err)
	}
}

// try returns everything that a command prints.
func (p *typedProject) try(command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(p.Context(), wait.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = p.dir, p.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (p *typedProject) run(command ...string) string {
	p.Helper()
	out, err := p.try(command...)
	if err != nil {
		p.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
	}
	return out
}

// tsc checks files with strict options that projects commonly use, and compiles them.
func (p *typedProject) tsc(files ...string) {
	p.Helper()
	p.run(append([]string{repository(p, "router/client/typescript/node_modules/.bin/tsc"), "--strict", "--noUnusedLocals",
		"--noUncheckedIndexedAccess", "--exactOptionalPropertyTypes", "--verbatimModuleSyntax", "--erasableSyntaxOnly",
		"--target", "es2022", "--module", "nodenext", "--types", "node", "--skipLibCheck", "--rewriteRelativeImportExtensions"}, files...)...)
}

// mypy doesn't report errors in the client, which has its own check.
func (p *typedProject) mypy(files ...string) {
	p.Helper()
	p.run(append([]string{"mypy", "--strict", "--python-version", "3.10", "--follow-imports", "silent", "--cache-dir", os.DevNull}, files...)...)
}

func textOfFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Code for an awkward schema passes each language's checks, which refuse wrong params. Every type
// of value makes the round trip.
func TestGeneratedTypes(t *testing.T) {
	file := repository(t, "cmd/lockstep/typegen/testdata/awkward.yaml")
	c := startCluster(t, clusterOptions{Group: "go", Schema: textOfFile(t, file)})
	for _, test := range []struct {
		lang, out, others string
		check             func(*typedProject) (command []string)
	}{
		{"go", "schema/schema.go", "%s/schema.go", checkGoTypes},
		{"ts", "schema.ts", "%s.ts", checkTypeScriptTypes},
		{"python", "schema.py", "%s.py", checkPythonTypes},
	} {
		t.Run(test.lang, func(t *testing.T) {
			t.Parallel()
			group := test.lang
			if group != c.Group {
				c.createGroup(t, group, textOfFile(t, file))
			}
			c.createGroup(t, group+"-other", textOfFile(t, file))
			p := newTypedProject(t, c, "app")
			types := func(args ...string) {
				p.run(append([]string{lockstepBin(t), "schema", "types", "--lang", test.lang}, args...)...)
			}
			types(group, "--out", test.out)
			types("--file", file, "--out", test.out, "--check") // both sources give the same code
			for name, schema := range compiledSchemas {
				types("--file", schemaFile(t, schema), "--out", fmt.Sprintf(test.others, name))
			}
			if out := p.run(append(test.check(p), group)...); out != "ok\n" {
				t.Errorf("the program printed %q", out)
			}
		})
	}
}

// compiledSchemas are only compiled. Partial ones need other imports and supporting code.
var compiledSchemas = map[string]string{
	"empty":       "{}",
	"only_tables": "tables: {t: {columns: {id: {type: int}}, key: [id]}}",
	"only_index":  "tables: {table: {columns: {id: {type: int}, n: {type: int}}, key: [id], indexes: {class: {columns: [n]}}}}",
	"only_topics": "topics: {t: {value: duration}}",
	"only_calls":  "procedures: {p: {steps: []}}",
	"words":       schemaOfWords(),
}

// schemaOfWords uses words of the three languages and of the generated code in every place.
func schemaOfWords() string {
	const words = `any built_in parts one many exports
		async bytes class client constructor date datetime decimal dict error func group int lambda list lockstep marshal_json mro
		name new none options params promise prototype self static str string table tables then to_string topics type typed_group`
	var columns, params, tables, procedures, topics []string
	for word := range strings.FieldsSeq(words) {
		columns, params = append(columns, word+": {type: bytes}"), append(params, `"`+word+`?": [timestamp]`)
		tables = append(tables, fmt.Sprintf("%s: {columns: {%[1]s: {type: int}}, key: [%[1]s]}", word))
		procedures = append(procedures, fmt.Sprintf(`%s: {params: {"%[1]s?": int}, steps: [{let: {n: 1}}], return: "[n]"}`, word))
		topics = append(topics, word+": {value: [int]}")
	}
	join := func(members []string) string { return "{" + strings.Join(members, ", ") + "}" }
	tables = append(tables, "all: {key: [any], columns: "+join(columns)+"}")
	for _, name := range []string{"typed_group", "new_message", "part_of", "abort_code", "async_generator"} {
		table, column, _ := strings.Cut(name, "_") // the type of one_of is named after both
		tables = slices.DeleteFunc(tables, func(t string) bool { return strings.HasPrefix(t, table+":") })
		tables = append(tables, fmt.Sprintf("%s: {key: [%s], columns: {%[2]s: {type: string, one_of: [a]}, %[1]s: {type: date}}}", table, column))
	}
	procedures = append(procedures, "all: {steps: [{let: {p: params}}], return: p, params: "+join(params)+"}")
	return join([]string{"tables: " + join(tables), "procedures: " + join(procedures), "topics: " + join(topics)})
}

func withCompiledSchemas(extension string, files ...string) []string {
	for name := range compiledSchemas {
		files = append(files, name+extension)
	}
	return files
}

func checkGoTypes(p *typedProject) []string {
	program := textOfFile(p.T, "testdata/types/roundtrip.go.txt")
	wrong := regexp.MustCompile(`// (.*) // wrong\n`)
	p.write("main.go", wrong.ReplaceAllString(program, "$1\n"))
	out, _ := p.try("go", "build", "-gcflags=-e") // the errors are expected
	if want := len(wrong.FindAllString(program, -1)); want == 0 || strings.Count(out, "main.go:") != want {
		p.Errorf("want %d errors for wrong params, got:\n%s", want, out)
	}
	p.write("main.go", program)
	p.run("go", "vet", "./...")
	return []string{"go", "run", "."}
}

func checkTypeScriptTypes(p *typedProject) []string {
	p.write("main.ts", textOfFile(p.T, "testdata/types/roundtrip.ts"))
	p.tsc(withCompiledSchemas(".ts", "main.ts")...)
	return []string{"node", "main.js"}
}

func checkPythonTypes(p *typedProject) []string {
	p.write("main.py", textOfFile(p.T, "testdata/types/roundtrip.py"))
	generated := withCompiledSchemas(".py", "schema.py")
	p.run(append([]string{"ruff", "check", "--no-cache", "--select", "E4,E7,E9,F,I"}, generated...)...)
	p.mypy(append(generated, "main.py")...)
	return []string{"python3", "main.py"}
}
