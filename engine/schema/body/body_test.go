package body_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

var limits = tree.Limits{Bytes: 1 << 20, Depth: 100, Nodes: 100_000}

func parse(text string) (steps, result *tree.Node, problems []tree.Problem) {
	var ps tree.Problems
	steps, result = body.Parse(tree.Root(&tree.Node{Kind: tree.String, Text: text}, &ps))
	return steps, result, ps.Noted()
}

func canonical(steps, result *tree.Node) string {
	if result == nil {
		return string(steps.AppendCanonical(nil))
	}
	return fmt.Sprintf("%s return %s", steps.AppendCanonical(nil), result.AppendCanonical(nil))
}

func TestTranscripts(t *testing.T) {
	datadriven.RunTest(t, "testdata/statements.txt", func(t *testing.T, d *datadriven.TestData) (out string) {
		steps, result, problems := parse(d.Input)
		for _, p := range problems {
			out += p.Shown("  | ") + "\n"
		}
		if problems != nil {
			return out
		}
		if d.Cmd == "print" {
			out, _ = body.Print(steps, result, nil)
			return out
		}
		for _, step := range steps.Items {
			out += string(step.AppendCanonical(nil)) + "\n"
		}
		if result != nil {
			out += "return " + string(result.AppendCanonical(nil)) + "\n"
		}
		return out
	})
}

// author writes steps as JSON. Its names are mostly words that statements use too.
type author struct{ *rand.Rand }

func (a author) pick(from ...string) string { return from[a.IntN(len(from))] }

func (a author) word() string {
	return a.pick("x", "lot", "as_of", "set", "key", "table_", "limit", "get", "each", "index", "value", "id", "at", "pass", "optional", "collect", "message", "r", "b")
}

func (a author) name() string { return strconv.Quote(a.word()) }

func (a author) cel(depth int) string {
	if depth == 0 {
		return a.pick(a.word(), "params."+a.word(), "1 + 1", "-2u", `'a # b: c, d'`, `"it's // so"`, `'\''`, `r'\'`, `b"\x00"`, "'''two\n  lines'''", "1e-3 * .5", "'é'", "''")
	}
	x, y := a.cel(depth-1), a.cel(a.IntN(depth))
	return a.pick(x+" == "+y, x+">="+y, "("+x+" in "+y+")", x+" ? "+y+" : "+x, "["+x+", "+y+"]", "{"+x+": "+y+"}", "f("+x+", "+y+").g["+y+"]", "!"+x, x+"  && "+y)
}

func (a author) expr() string {
	return a.pick(strconv.Quote(a.cel(a.IntN(3))), strconv.Quote(a.cel(1)), a.pick("1", "-7", "0.5", "1e+21", "true", "null"))
}

func (a author) several(least int, item func(i int) string) string {
	var items []string
	for i := range least + a.IntN(4) {
		items = append(items, item(i))
	}
	return strings.Join(items, ",")
}

func (a author) list() string { return "[" + a.several(0, func(int) string { return a.expr() }) + "]" }

func (a author) record(least int) string {
	return "{" + a.several(least, func(i int) string {
		return fmt.Sprintf(`"%s%.*s":%s`, []string{"set", "key", "to", "n"}[i], a.IntN(2), "_", a.expr())
	}) + "}"
}

// object has names and values in turn. A name with ? may be left out.
func (a author) object(pairs ...string) string {
	var fields []string
	for i := 0; i < len(pairs); i += 2 {
		if name, optional := strings.CutSuffix(pairs[i], "?"); !optional || a.IntN(2) == 0 {
			fields = append(fields, strconv.Quote(name)+":"+pairs[i+1])
		}
	}
	return "{" + strings.Join(fields, ",") + "}"
}

func (a author) steps(depth int) string {
	return "[" + a.several(0, func(int) string { return a.step(depth) }) + "]"
}

func (a author) step(depth int) string {
	o, label := a.object, a.pick(a.name(), `"a.b-c"`, `"it's\"é"`)
	one := func(kind string, pairs ...string) string { return o(kind, o(pairs...)) }
	span := []string{"table", a.name(), "index?", a.name(), "prefix?", a.list(), "from?", a.list(), "to?", a.list(), "where?", a.expr(), "order?", `"desc"`, "limit?", a.expr()}
	if depth < 3 && a.IntN(3) == 0 {
		source := []string{"as", a.name(), "index?", a.name(), "in", a.pick(a.expr(), `"k in m ? a : b"`)}
		if a.IntN(2) == 0 {
			source[4], source[5] = "scan", o(span...)
		}
		return a.pick(one("if", "expr", a.expr(), "then", a.steps(depth+1), "else?", a.steps(depth+1)),
			one("if", "expr", `"a in b"`, "then", "["+one("return", "value?", a.expr())+"]"),
			one("each", append(source, "do", a.steps(depth+1))...),
			one("each", append(source, "do?", a.steps(depth+1), "collect", a.expr(), "into", a.name())...))
	}
	return a.pick(
		one(a.pick("get", "delete"), "table", a.name(), "key", a.list(), "optional?", "true", "as?", a.name()),
		one("scan", append(span, "count?", "true", "partial?", "true", "as?", a.name())...),
		one(a.pick("insert", "upsert"), "table", a.name(), "row", a.record(0), "as?", a.name()),
		one(a.pick("update", "upsert"), "table", a.name(), "key", a.list(), "set", a.record(0), "as?", a.name()),
		one("require", "expr", strconv.Quote(a.cel(2)), "code", a.name(), "message?", a.expr()),
		o("let", a.record(1)),
		one("var", "name", a.name(), "value", a.expr()),
		one("var", "name", a.name(), "value", a.expr(), "type", a.pick(`"int"`, `["lots"]`, `{"a":"int","b?":[{"c":"date"}]}`), "optional?", "true"),
		one("assign", "name", a.name(), "value", a.expr()),
		one(a.pick("break", "continue")),
		one("call", "procedure", a.name(), "params?", a.record(1), "as?", a.name()),
		one("emit", "topic", label, "value", a.expr(), "key?", a.expr(), "delay?", a.pick(a.expr(), `"1h30m"`)),
		one("ack", "receipt", a.expr(), "topic?", label, "consumer?", label),
		one("later", "call", a.name(), "params?", a.record(1), "id", a.expr(), a.pick("in", "at"), a.pick(a.expr(), `"14d"`), "retry?", `{"after":"10s","attempts":3}`, "run_as?", `"caller"`, "shared?", "true"),
		one("forget", "id", a.expr(), "shared?", "true", "as?", a.name()),
		one("expect", "table", a.name(), "key", a.list(), "revision", a.expr()),
		one("expect_task", "task?", label, "task_expr?", a.expr(), "epoch", a.expr()))
}

func TestPrintingAndParsingGivesTheSameSteps(t *testing.T) {
	for seed := range uint64(400) {
		a := author{rand.New(rand.NewPCG(seed, 0))}
		program, problems := tree.ParseJSON([]byte(a.object("steps", a.steps(0), "return?", a.expr())), limits)
		if problems != nil {
			t.Fatal(seed, problems)
		}
		text, err := body.Print(program.Get("steps"), program.Get("return"), nil)
		steps, result, problems := parse(text)
		if got, want := canonical(steps, result), canonical(program.Get("steps"), program.Get("return")); got != want || err != nil || problems != nil {
			t.Fatalf("seed %d: %v %v\n%s\n got %s\nwant %s", seed, err, problems, text, got, want)
		}
	}
}

func TestCommentsStayWithTheirSteps(t *testing.T) {
	program, _ := tree.Parse([]byte(`steps:
  - let:
      a: 1

  - if:
      expr: a > 0 // why
      then: [{break: {}}]
return: a`), limits)
	text, err := body.Print(program.Get("steps"), program.Get("return"), []body.Comment{
		{Line: 1, Text: "# first"}, {Line: 3, Text: "# one"}, {Line: 4}, {Line: 5, Text: "# beside"}, {Line: 9, Text: "# last"}})
	if want := "# first\n# one\nlet a = 1\n\n# why\nif a > 0:  # beside\n  break\nreturn a\n# last\n"; text != want || err != nil {
		t.Errorf("got %q, %v", text, err)
	}
}

func TestCommentsStayInTheirLoop(t *testing.T) {
	steps, _ := tree.Parse([]byte("- each:\n    in: l\n    as: x\n    do:\n\n      - break: {}\n    collect: x\n    into: y"), limits)
	if text, err := body.Print(steps, nil, []body.Comment{{Line: 5, Text: "# why"}}); text != "each x in l collect x into y:\n  # why\n  break\n" {
		t.Errorf("got %q, %v", text, err)
	}
}

func TestLargeTextsAreRefused(t *testing.T) {
	var deep strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&deep, "%*sif a:\n", i, "")
	}
	for _, text := range []string{deep.String(), strings.Repeat("if a: ", 50_000), "if a: pass\n" + strings.Repeat("else if a: pass\n", 20_000),
		strings.Repeat("else:", 100_000), "var a: " + strings.Repeat("[", 100_000), strings.Repeat("'''\\", 100_000), strings.Repeat("pass\n", body.MaxBytes)} {
		if _, _, problems := parse(text); problems == nil {
			t.Errorf("%.30q… was accepted", text)
		}
	}
}

// What the printer makes of a parsed text must mean the same.
func FuzzParse(f *testing.F) {
	f.Add("var a: [int]? = null\neach x, i in table t prefix [1] collect x into y:\n  if a ? b : c: break\n  else:\n    update t[1] set a = 'x' as z\nreturn y")
	f.Add("later f(a: 1) id 'a' in 5m retry {attempts: 2} # c\nemit \"a.b\" value {'a':\n  1}")
	f.Fuzz(func(t *testing.T, text string) {
		steps, result, problems := parse(text)
		if problems != nil {
			return
		}
		printed, err := body.Print(steps, result, nil)
		if err != nil {
			return // such as an expression that CEL refuses
		}
		again, resultAgain, problems := parse(printed)
		if problems != nil || canonical(again, resultAgain) != canonical(steps, result) {
			t.Fatalf("%q became %q: %v", text, printed, problems)
		}
	})
}

func TestFieldsThatAndJoinsAreToldOfTheComma(t *testing.T) {
	for text, want := range map[string]string{
		"update t[1] set n = 0 and s = 'x'":    "a comma separates",
		"upsert t[1] set n = 0\n  AND s = 'x'": "a comma separates",
		"update t[1] set n = 0 && s = 'x'":     "a comma separates",
		"let n = 0 and s = 'x'":                "a comma separates",
		"insert t {n: 0 and s: 'x'}":           "a comma separates",
		"call p(n: 0 && s: 'x')":               "a comma separates",
		"update t[1] set ok = a and b == 1":    "and is written &&",
	} {
		if _, _, problems := parse(text); len(problems) != 1 || !strings.Contains(problems[0].Detail, want) {
			t.Errorf("%q: got %v", text, problems)
		}
	}
}
