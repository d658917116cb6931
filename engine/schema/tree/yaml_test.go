package tree

import (
	"encoding/json"
	"strings"
	"testing"
)

var yamlLimits = Limits{Bytes: 1 << 16, Depth: 16, Nodes: 1000}

func TestErrorsNameTheirCause(t *testing.T) {
	for _, c := range []struct {
		src  string
		line int
		want string
	}{
		{"a:\n\tb: 1\n", 2, "a tab"},
		{"a:\n  b: 1\n\tc: 2\n", 3, "a tab"},
		{"a: |\n  x\n  \ty\nb:\n\tc: 1\n", 5, "a tab"},
		{"```yaml\na: 1\n```\n", 1, "code fence"},
		{"a: 1\n```\n", 2, "code fence"},
		{"a:\n\u00a0\u00a0b: 1\n", 2, "non-breaking space (U+00A0)"},
		{"a: 1\nb:\u00a02\nc: 3\n", 2, "non-breaking space"},
		{"a:\n  -\u00a0b\n", 2, "non-breaking space"},
		{"a: {b:\u00a01}\n", 1, "non-breaking space"},
		{"a: 1\u200b\n", 1, "invisible character (U+200B)"},
		{"a: |\n  ```\n  \tx\u00a0\nb: @\n", 4, "cannot start any token"},
		{"a: 1\n---\n---\nb: 2\n", 3, "second document"},
	} {
		_, ps := Parse([]byte(c.src), yamlLimits)
		if len(ps) != 1 || ps[0].Line != c.line || !strings.Contains(ps[0].Detail, c.want) {
			t.Errorf("%q: got %v, want %q on line %d", c.src, ps, c.want, c.line)
		}
	}
}

func TestBothReadersAgree(t *testing.T) {
	for src, want := range map[string]string{
		"[010, -010, 089, 0o10, 0x10, +1, .5]":        `[10,-10,89,8,16,1,0.5]`,
		"[no, 1:30, 2026-01-02, 0b11, 2026_01, '01']": `["no","1:30","2026-01-02","0b11","2026_01","01"]`,
		"{010: ~, true: True}":                        `{"010":null,"true":true}`,
		"%YAML 1.2\n---\na: 1\n---\n":                 `{"a":1}`,
		"a: prix:\u00a010\nb: '\u00a0'":               "{\"a\":\"prix:\u00a010\",\"b\":\"\u00a0\"}",
	} {
		if got, p := YAMLToJSON([]byte(src), yamlLimits); string(got) != want {
			t.Errorf("YAMLToJSON(%q) = %s, %v; want %s", src, got, p, want)
		}
		if n, ps := Parse([]byte(src), yamlLimits); n == nil || string(n.AppendCanonical(nil)) != want {
			t.Errorf("Parse(%q) = %v, %v; want %s", src, n, ps, want)
		}
	}
}

func TestYAMLToJSON(t *testing.T) {
	for src, want := range map[string]string{
		"a: &a {x: 010}\nb: {<<: *a, z: 1_000}": `{"a":{"x":10},"b":{"x":10,"z":1000}}`,
		"[!!str 010, !!int '010']":              `["010",10]`,
		"a: 1\na: 2":                            `(line 2): not YAML: mapping key "a" already defined`,
		"a: 123456789012345678901":              "does not fit 64 bits",
		"a: .inf":                               "must be finite",
		"&a [*a]":                               "too large",
		"[&a " + strings.Repeat("x", 1<<15) + ", *a, *a]": "too large",
	} {
		got, p := YAMLToJSON([]byte(src), yamlLimits)
		if p != nil {
			got = []byte(p.String())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%.50q: got %.100s, want %s", src, got, want)
		}
	}
}

func TestWrittenYAMLIsTheSameInBothVersions(t *testing.T) {
	cases := map[string]string{`1e21`: "1.0e+21", `1.5E-7`: "1.5e-7", `"n1"`: "n1", `"30s"`: "30s", `"a\u2028"`: `"a\L"`, `{"on":[]}`: `"on": []`}
	for _, text := range strings.Fields("yes No ON off y n = << ~ 010 089 0o7 0b1 1_0 1:30 1:30.5 1e3 1e999 .5 2026-13-45") {
		cases[`"`+text+`"`] = `"` + text + `"`
	}
	for doc, want := range cases {
		if got, err := JSONToYAML([]byte(doc)); string(got) != want+"\n" {
			t.Errorf("%s: got %q, %v; want %s", doc, got, err, want)
		}
	}
}

func TestWrittenTextReadsBack(t *testing.T) {
	parts := []string{"", "a", "1", " ", "\t", "\n", "\r", ":", "#", "-", "\u00a0", "\u0085", "\x7f", "😀"}
	for _, a := range parts {
		for _, b := range parts {
			for _, c := range parts {
				text := a + b + c
				doc, _ := json.Marshal(map[string][]string{text: {text}})
				out, err := JSONToYAML(doc)
				if n, ps := Parse(out, yamlLimits); n == nil || n.Keys[0] != text || n.Items[0].Items[0].Text != text {
					t.Errorf("%q was written as %q: %v, %v", text, out, err, ps)
				}
			}
		}
	}
}
