package lang

import (
	"math"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/value"
)

// TestSlowValuesHaveTheTypeOfTheirExpression calls every function and operator with operands
// of known types, and with json in place of each. The result has the type that the
// compiler found, or is a fault. So no text can get into an int column, and ints are
// always written in the same way.
func TestSlowValuesHaveTheTypeOfTheirExpression(t *testing.T) {
	env := newScene(t).env
	typed, err := env.At(TypedVersion)
	if err != nil {
		t.Fatal(err)
	}
	ran := 0
	for _, src := range typedForms() {
		x, p := typed.Compile(src, operandScope(), nil)
		if p != nil {
			continue // these operands can't be combined
		}
		for _, j := range jsonOperands(t) {
			v, ft := x.Eval(operandFrame(j))
			if ft != nil {
				continue
			}
			ran++
			if !isOf(v, x.Type()) {
				t.Errorf("%s is %s, and of %s it is %#v", src, x.Type(), value.AppendJSON(nil, j), v)
			}
		}
	}
	if ran < 10_000 {
		t.Errorf("only %d expressions had a value", ran)
	}
}

// TestComputedIntsAreWrittenAlike: an int that a double can't represent is written as
// text if it was computed, and as a number while it is part of a json value.
func TestComputedIntsAreWrittenAlike(t *testing.T) {
	typed, err := newScene(t).env.At(TypedVersion)
	if err != nil {
		t.Fatal(err)
	}
	const number, text = "9007199254740993", `"9007199254740993"`
	for src, want := range map[string]string{
		"int(j[0])": text, "min(j)": text, "max(j)": text, "sum(j)": text, "math.least(j)": text, "math.greatest(j[0], 1)": text,
		"j[0] + 0": text, "math.abs(j[0])": text, "j.map(e, int(e))[0]": text, "[int(j[0])]": "[" + text + "]", "coalesce(o, int(j[0]))": text,
		"j[0]": number, "j": "[" + number + "]", "coalesce(o, j[0])": number, "when(b, j[0])": number, "[1, j[0]][1]": number, "([1] + j)[1]": number,
	} {
		x, p := typed.Compile(src, operandScope(), nil)
		if p != nil {
			t.Errorf("%s: %s", src, p)
			continue
		}
		v, ft := x.Eval(operandFrame(jsonOperand(t, "["+number+"]")))
		if ft != nil {
			t.Errorf("%s: %s", src, ft.Message())
		} else if got := string(value.AppendJSON(nil, v)); got != want {
			t.Errorf("%s is written %s, want %s", src, got, want)
		}
	}
}

// operands are variables, by the type names in signatures; o may be null.
var operands = map[string][]string{
	"int": {"i", "o"}, "uint": {"u"}, "double": {"d"}, "string": {"s"}, "bytes": {"y"}, "bool": {"b"}, "timestamp": {"t"}, "duration": {"p"},
	"A": {"i", "o", "l"}, "B": {"i", "o"}, "list": {"l", "[o]", "[j]", "[1, 2]", "([1] + j)", "(b ? [1] : [o])"},
	"map": {"m", "{'a': o}", "{'a': j}", "{j: 1}"},
}

func operandScope() *Scope {
	integer := Type{Kind: KInt}
	vars := []Var{{Name: "j", Type: Type{Kind: KJSON}}, {Name: "i", Type: integer}, {Name: "o", Type: Type{Kind: KInt, Nullable: true}},
		{Name: "u", Type: Type{Kind: KUint}}, {Name: "d", Type: Type{Kind: KDouble}}, {Name: "s", Type: Type{Kind: KString}},
		{Name: "y", Type: Type{Kind: KBytes}}, {Name: "b", Type: Type{Kind: KBool}}, {Name: "t", Type: Type{Kind: KTimestamp}},
		{Name: "p", Type: Type{Kind: KDuration}}, {Name: "l", Type: Type{Kind: KList, Elem: &integer}}, {Name: "m", Type: Type{Kind: KMap, Elem: &integer}}}
	for i := range vars {
		vars[i].Slot = i
	}
	return NewScope(TxFull).With(vars...)
}

func operandFrame(j value.Value) *Frame {
	m, _ := value.OfMap([]value.Value{value.OfString("a")}, []value.Value{value.OfInt(math.MaxInt64)})
	return &Frame{Meter: &Meter{Limit: 100_000}, Tx: &Tx{ID: "t"}, Slots: []value.Value{j, value.OfInt(1), {}, value.OfUint(1), value.OfDouble(1.5), value.OfString("a"),
		value.OfBytes("a"), value.OfBool(true), value.OfTimestamp(1, 0), value.OfDuration(1), value.OfList([]value.Value{value.OfInt(math.MaxInt64), value.OfInt(1)}), m}}
}

func jsonOperands(t *testing.T) (all []value.Value) {
	for _, doc := range []string{`null`, `true`, `1`, `9007199254740993`, `1.5`, `"a"`, `[]`, `[9007199254740993]`, `["a"]`, `[null]`, `[1.5, 2.5]`,
		`[[9007199254740993]]`, `[["a"], [null]]`, `{"a": 9007199254740993}`, `{"a": "b"}`, `{"a": null}`, `{"a": [1]}`} {
		all = append(all, jsonOperand(t, doc))
	}
	return all
}

func jsonOperand(t *testing.T, doc string) value.Value {
	v, err := value.FromJSON([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// typedForms returns calls of all functions, and some calls with their results.
func typedForms() []string {
	var all []string
	for _, fn := range functions() {
		for _, s := range fn.signatures {
			in, _, _ := strings.Cut(strings.TrimPrefix(s, "."), " -> ")
			for _, args := range operandTuples(splitTypes(in)) {
				all = append(all, callText(fn.name, strings.HasPrefix(s, "."), args))
			}
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	for _, list := range operands["list"] {
		for _, other := range append(operands["list"], "j") {
			for _, both := range []string{"(" + list + " + " + other + ")", "(b ? " + list + " : " + other + ")", "[" + list + ", " + other + "][1]", "[" + list + ", " + other + "].flatten()", "coalesce(" + other + ", " + list + ")"} {
				for _, of := range []string{"", "[0]", "[1]", ".map(e, e)", ".filter(e, true)[0]", ".slice(0, 1)", ".sort()", ".distinct()[0]", ".reverse()[0]"} {
					all = append(all, both+of)
				}
				all = append(all, "min("+both+")", "sum("+both+")", "{'a': "+both+"}.a[0]", "{'a': "+both+"}['a'][0]")
			}
		}
	}
	return all
}

// operandTuples returns the possible operands of a signature.
func operandTuples(types []string) [][]string {
	if len(types) == 0 {
		return [][]string{nil}
	}
	kind, _, _ := strings.Cut(types[0], "(")
	var all [][]string
	for _, rest := range operandTuples(types[1:]) {
		for _, o := range append([]string{"j"}, operands[kind]...) {
			all = append(all, append([]string{o}, rest...))
		}
	}
	return all
}

func callText(name string, method bool, args []string) string {
	switch op := operatorText(name); {
	case name == "_?_:_":
		return args[0] + " ? " + args[1] + " : " + args[2]
	case name == "_[_]":
		return args[0] + "[" + args[1] + "]"
	case op != "" && len(args) == 1:
		return op + args[0]
	case op != "":
		return args[0] + " " + op + " " + args[1]
	case method:
		return args[0] + "." + name + "(" + strings.Join(args[1:], ", ") + ")"
	}
	return name + "(" + strings.Join(args, ", ") + ")"
}

// isOf reports whether a value has a type without conversion.
func isOf(v value.Value, t Type) bool {
	each := func(vals []value.Value, t Type) bool {
		return !slices.ContainsFunc(vals, func(e value.Value) bool { return !isOf(e, t) })
	}
	switch {
	case t.Kind == KJSON:
		return true
	case v.IsNull():
		return t.takesNull()
	case t.Kind == KList:
		return v.Kind() == value.List && each(v.Elems(), t.elem())
	case t.Kind == KMap:
		return v.Kind() == value.Map && each(v.Keys(), t.key()) && each(v.Elems(), t.elem())
	case t.Kind == KInt:
		return v.Kind() == value.Int && value.Same(v, value.OfInt(v.Int()))
	}
	return v.Kind() == scalarKind(t.Kind)
}
