package lang

import (
	"strings"
	"testing"
)

func TestStructureFitsEveryAlternative(t *testing.T) {
	s := newScene(t)
	for _, version := range []uint32{Version, TypedVersion} {
		env, err := s.env.At(version)
		if err != nil {
			t.Fatal(err)
		}
		for src, want := range map[string]string{
			"n > 0 ? [{'a':1}] : [{'b':2}]":                 "[map(string, int)]",
			"n > 0 ? [[{'a':1}]] : [[{'b':2}]]":             "[[map(string, int)]]",
			"n > 0 ? [{'a':1}] : [{params.to:2}]":           "[map(string, int)]",
			"n > 0 ? [{'a':1,'b':''}] : [{'a':'','b':1}]":   "[map(string, json)]",
			"n > 0 ? {'l':[{'a':1}]} : {'l':[{'b':2}]}":     "{l: [map(string, int)]}",
			"(n > 0 ? {'x':{'a':1}} : {'x':{'b':2}}).x":     "map(string, int)",
			"n > 0 ? {'x':{'a':1}} : {'y':{'b':2}}":         "map(string, map(string, int))",
			"coalesce(when(n > 0, [{'a':1}]), [{'b':2}])":   "[map(string, int)]",
			"[{'a':1}, {'b':2}]":                            "[map(string, int)]",
			"[[{'a':1}], [], [{'b':2}]].flatten()":          "[map(string, int)]",
			"[[{'a':1}]] + [[{'b':2}]]":                     "[[map(string, int)]]",
			"{'x':[{'a':1}], 'y':[{'b':2}]}.y":              "[map(string, int)]",
			"[[{'a':1}], [{'b':2}]].map(l, l[0])":           "[map(string, int)]",
			"n > 0 ? [{'a':1}] : (n > 1 ? [] : [{'b':2}])":  "[map(string, int)]",
			"[{'a':1}, (n > 0 ? [{'a':1}] : [{'b':2}])[0]]": "[map(string, int)]",
			"n > 0 ? [{'a':1}] : [{'a':2}]":                 "[{a: int}]",
			"n > 0 ? [{'a':1}] : []":                        "[{a: int}]",
			"n > 0 ? {'x':{'a':1}} : {}":                    "map(string, {a: int})",
			"[{'a':1,'b':''}, {'a':null,'b':''}]":           "[{a: int?, b: string}]",
		} {
			x, p := env.Compile(src, s.scope, nil)
			if p != nil {
				t.Errorf("version %d: %s: %s", version, src, p)
			} else if got := x.Type().Structure(); got != want {
				t.Errorf("version %d: %s is %s, want %s", version, src, got, want)
			}
		}
	}
}

// Replicas of all releases must refuse the same programs with the same words.
func TestReshapedChecksTheFirstAlternative(t *testing.T) {
	s := newScene(t)
	x := s.compile(t, "(n > 0 ? [{'a':1}] : [{'b':2}])[0]", nil)
	integer := Type{Kind: KInt}
	if _, err := x.Reshaped(Type{Kind: KObject, Object: object("o", "a", integer)}); err != nil {
		t.Error(err)
	}
	if _, err := x.Reshaped(Type{Kind: KObject, Object: object("o", "b", integer)}); err == nil {
		t.Error("the unknown field a is accepted")
	}
	_, err := x.Reshaped(integer)
	if err == nil || !strings.Contains(err.Error(), "{a: int};") {
		t.Errorf("got %v", err)
	}
}

func TestParseStructure(t *testing.T) {
	for _, text := range []string{"null", "json", "[int?]?", "{}", "map(int, [bytes])", `{_revision: int, "a, b": {c: uint}?, "if": null}`} {
		if got, err := ParseStructure(text); err != nil || got.Structure() != text {
			t.Errorf("%s is read as %s (%v)", text, got.Structure(), err)
		}
	}
	for _, text := range []string{"", "money", "list", "[int", "int]", "map(int)", "{a: int", "{a int}", `{"a: int}`} {
		if got, err := ParseStructure(text); err == nil {
			t.Errorf("%s is read as %s", text, got.Structure())
		}
	}
}
