package golden

import (
	"encoding/json"
	"strings"
	"testing"

	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/parser"

	"lockstep/engine/lang"
	"lockstep/engine/outcome"
)

// Every function of the language, including operators and macros, occurs in a recorded
// transaction that commits. So the golden logs show that all replicas compute the same.
// The test fails if a new function was not added to expressions, or if "make golden" was
// not run afterwards.
func TestTheKitchenCallsEveryFunction(t *testing.T) {
	log := readLog(t, "kitchen")
	got := newReport()
	r := newReplica(t)
	defer r.close()
	called := map[string]int{}
	for _, e := range log {
		step(t, r, got, []logged{e})
		sequence, items := originOf(e.Cmd)
		for i, v := range got.replies[sequence] {
			if i < len(items) && v.Kind == outcome.Executed && v.Outcome.Committed {
				countCalls(t, items[i].Source, called)
			}
		}
	}
	env, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	wanted := env.Functions()
	for _, m := range parser.AllMacros {
		wanted = append(wanted, m.Function())
	}
	for _, name := range wanted {
		if called[name] == 0 {
			t.Errorf("no transaction of the kitchen that commits calls %s: add it to expressions and run make golden", name)
		}
	}
}

// countCalls counts the calls in the return expression of an inline transaction.
func countCalls(t *testing.T, source []byte, called map[string]int) {
	if len(source) == 0 {
		return // a procedure call
	}
	var doc struct {
		Return any `json:"return"`
	}
	if err := json.Unmarshal(source, &doc); err != nil {
		t.Fatal(err)
	}
	text, ok := doc.Return.(string)
	if !ok {
		return
	}
	p, err := parser.NewParser() // without macros, so that they remain calls
	if err != nil {
		t.Fatal(err)
	}
	parsed, errs := p.Parse(common.NewTextSource(text))
	if len(errs.GetErrors()) > 0 {
		t.Fatal(text, errs.ToDisplayString())
	}
	ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.CallKind {
			called[calledName(e.AsCall())]++
		}
	}))
}

// calledName returns the name of a function in the table: "math.abs", "size".
func calledName(c ast.CallExpr) string {
	name := c.FunctionName()
	if !c.IsMemberFunction() || c.Target().Kind() != ast.IdentKind {
		return name
	}
	switch space := c.Target().AsIdent(); space {
	case "math", "lists", "sets", "tx":
		return strings.Join([]string{space, name}, ".")
	}
	return name
}
