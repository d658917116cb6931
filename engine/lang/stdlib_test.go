package lang

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"cel.dev/cel-go/common/operators"

	"lockstep/engine/value"
)

const stdlibPage = "STDLIB.md"

// libraryEntry describes a function, an operator or a macro for the page. Signatures, the
// example's result and cost, and the effect of null come from the engine.
type libraryEntry struct {
	name    string // in the table of functions; that of a macro or a field of tx begins with "="
	does    string
	example string
}

type librarySection struct {
	title, text string
	entries     []libraryEntry
}

// TestStandardLibraryPage compares STDLIB.md with the code. The page must have exactly
// the functions of the table. -rewrite updates the page.
func TestStandardLibraryPage(t *testing.T) {
	p := newPage(t)
	p.write(librarySections())
	for name := range p.functions {
		if name != operators.NotStrictlyFalse { // only in expanded macros
			t.Errorf("the function %s is not on the page: add it to librarySections", name)
		}
	}
	text := p.out.String()
	if f := flag.Lookup("rewrite"); f != nil && f.Value.String() == "true" {
		if err := os.WriteFile(stdlibPage, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	have, err := os.ReadFile(stdlibPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != text {
		t.Errorf("%s differs from the code; to update it: go test ./engine/lang -run StandardLibrary -rewrite", stdlibPage)
	}
}

// page generates the page.
type page struct {
	t         *testing.T
	env       *Env
	scope     *Scope
	functions map[string]function // not on the page yet
	out       strings.Builder
}

func newPage(t *testing.T) *page {
	p := &page{t: t, env: newestEnv(t), scope: NewScope(TxFull), functions: map[string]function{}}
	for _, fn := range extendedTable(append(functions(), upkeepTable()...)) {
		p.functions[fn.name] = fn
	}
	return p
}

// eval evaluates an expression as in a transaction.
func (p *page) eval(src string) (result string, cost uint64, bad bool) {
	x, problem := p.env.Compile(src, p.scope, nil)
	if problem != nil {
		return problem.Error(), 0, true
	}
	f := Frame{Meter: &Meter{Limit: 1_000_000}, Tx: &Tx{
		ID: "transfer-7", Revision: 42, Now: value.OfTimestamp(1_795_428_000, 123_000_000), Seed: [16]byte{1, 2, 3},
	}}
	v, fault := x.Eval(&f)
	if fault != nil {
		return fault.Code() + ": " + fault.Message(), f.Meter.Used, true
	}
	return string(value.AppendJSON(nil, v)), f.Meter.Used, false
}

func (p *page) write(sections []librarySection) {
	fmt.Fprintf(&p.out, libraryPreface, NewestVersion)
	fmt.Fprintf(&p.out, libraryCosts, bytesPerUnit, keyUnits, hashUnits, patternUnitsPerByte, MaxPatternProgram, decimalUnits, roundUnits, zoneUnits)
	for _, s := range sections {
		fmt.Fprintf(&p.out, "\n## %s\n", s.title)
		if s.text != "" {
			p.out.WriteString("\n" + p.filled(s.text))
		}
		if len(s.entries) == 0 {
			continue
		}
		p.out.WriteString("\n| | signatures | does | example | result | cost | of null |\n|---|---|---|---|---|---|---|\n")
		for _, e := range s.entries {
			p.entry(e)
		}
	}
	p.out.WriteString("\n## Left out of CEL, and why\n\n| | what happens | why |\n|---|---|---|\n")
	for _, l := range leftOut() {
		result, _, bad := p.eval(l.example)
		if !bad {
			p.t.Errorf("%s should not be supported, but gives %s", l.example, result)
		}
		fmt.Fprintf(&p.out, "| %s | %s | %s |\n", code(l.example), cell(result), l.why)
	}
}

// filled evaluates the lines of a text that begin with "> " and appends their results.
func (p *page) filled(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if src, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "> "); ok {
			result, _, _ := p.eval(src)
			fmt.Fprintf(&out, "```cel\n%s\n// %s\n```\n", src, result)
			continue
		}
		out.WriteString(line)
	}
	return out.String()
}

func (p *page) entry(e libraryEntry) {
	name, signatures, null := strings.TrimPrefix(e.name, "="), "", ""
	if name == e.name {
		fn, ok := p.functions[e.name]
		if !ok {
			p.t.Errorf("%s is on the page twice, or is not a function", e.name)
			return
		}
		delete(p.functions, e.name)
		signatures, null = shortened(fn), p.ofNull(fn)
		if text := operatorText(name); text != "" {
			name = text
		}
	}
	result, cost, bad := p.eval(e.example)
	if bad && !strings.Contains(e.does, "fault") {
		p.t.Errorf("the example of %s, %s, fails: %s", e.name, e.example, result)
	}
	fmt.Fprintf(&p.out, "| %s | %s | %s | %s | %s | %d | %s |\n", code(name), signatures, cell(e.does), code(e.example), code(result), cost, null)
}

// shortened returns a function's signatures, and combines those for every scalar type.
func shortened(fn function) string {
	var list []string
	for _, s := range fn.signatures {
		if method, ok := strings.CutPrefix(s, "."); ok {
			in, out, _ := strings.Cut(method, " -> ")
			args := splitTypes(in)
			s = args[0] + "." + fn.name + "(" + strings.Join(args[1:], ", ") + ") -> " + out
		}
		list = append(list, code(s))
	}
	const most = 12
	if len(list) > most {
		list = append(list[:most-4], "and so on for the other types")
	}
	return strings.Join(list, "<br>")
}

// ofNull calls a function with null as its first argument.
func (p *page) ofNull(fn function) string {
	in, _, _ := strings.Cut(strings.TrimPrefix(fn.signatures[0], "."), " -> ")
	args := splitTypes(in)
	for i := range args {
		if args[i] = sampleOf(args[i]); args[i] == "'a'" {
			args[i] = "string('a')" // a literal mode or zone would be refused at once
		}
	}
	args[0] = "dyn(null)"
	result, _, bad := p.eval(called(fn, args))
	if bad {
		return cell(strings.TrimPrefix(result, "evaluation_error: "))
	}
	return code(result)
}

func sampleOf(kind string) string {
	switch kind {
	case "bool":
		return "true"
	case "uint":
		return "1u"
	case "double":
		return "1.0"
	case "string":
		return "'a'"
	case "bytes":
		return "b'a'"
	case "timestamp":
		return "timestamp(0)"
	case "duration":
		return "duration('1s')"
	}
	if strings.HasPrefix(kind, "list(") {
		return "[" + sampleOf(strings.TrimSuffix(strings.TrimPrefix(kind, "list("), ")")) + "]"
	}
	if strings.HasPrefix(kind, "map(") {
		return "{1: 1}"
	}
	return "1"
}

// called formats a call as in sources.
func called(fn function, args []string) string {
	op := operatorText(fn.name)
	switch {
	case fn.name == operators.Conditional:
		return args[0] + " ? " + args[1] + " : " + args[2]
	case fn.name == operators.Index:
		return args[0] + "[" + args[1] + "]"
	case op != "" && len(args) == 1:
		return op + args[0]
	case op != "":
		return args[0] + " " + op + " " + args[1]
	case strings.HasPrefix(fn.signatures[0], "."):
		return args[0] + "." + fn.name + "(" + strings.Join(args[1:], ", ") + ")"
	}
	return fn.name + "(" + strings.Join(args, ", ") + ")"
}

// code formats text as code in a table's cell.
func code(s string) string { return "`" + cell(s) + "`" }

func cell(s string) string {
	return strings.ReplaceAll(strings.ReplaceAll(s, "\n", " "), "|", `\|`)
}

// Evaluating an example twice gives the same result and cost: the library has no state.
func TestLibraryRemembersNothing(t *testing.T) {
	p := newPage(t)
	for _, s := range librarySections() {
		for _, e := range slices.Concat(s.entries, s.entries) {
			first, cost, _ := p.eval(e.example)
			if again, same, _ := p.eval(e.example); again != first || cost != same {
				t.Errorf("%s gives %s for %d, then %s for %d", e.example, first, cost, again, same)
			}
		}
	}
}
