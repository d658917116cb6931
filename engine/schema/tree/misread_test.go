package tree

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var misreadings = []struct {
	src  string
	line int
	want string
}{
	{"a: 1\nwhen: ! row.hidden # why", 2, `drops it; put the whole value in quotes: "! row.hidden"`},
	{"when: !row.hidden", 1, `"!row.hidden"`},
	{"when: !!row.hidden", 1, `"!!row.hidden"`},
	{"when:\n  !\n  row.hidden", 2, `"! row.hidden"`},
	{"é: {ü: 1, when: ! row.hidden}", 1, `"! row.hidden"`},
	{"a: {when: !row.hidden}", 1, `"!row.hidden"`},
	{"- &x ! a", 1, `"! a"`},
	{`- ! "a"`, 1, "as a tag"},
	{"a: 1\nwhen: !(a) && b", 2, `"!(a) && b"`},
	{"a:\n  b: 1\n  when: 'x' in roles\n  c: 1", 3, `"'x' in roles"`},
	{"a: 1\nb: c ? 1 : 2", 2, `"c ? 1 : 2"`},
	{"group: *", 1, `"*"`},
	{"a: 1\nread: [*]", 2, `in quotes: "*"`},
	{"read: ['a, b', *.txt, c]", 1, `in quotes: "*.txt"`},
	{"a: {read: *, b: 1}", 1, `in quotes: "*"`},
	{"a: [b, @c]", 1, `in quotes: "@c"`},
	{"a: 1\nread: [*_log]", 2, "begins with * in quotes"},
	{"write:\n  - a/\n  - {caller.user}/", 3, `in quotes: "{caller.user}/"`},
	{"write: {caller.user}-a/ # why", 1, `in quotes: "{caller.user}-a/"`},
	{"when: a # why\n  && b", 2, "has ended before this line"},
	{"when: tag == 'a #1'", 1, `"tag == 'a #1'"`},
	{"body: >\n  a = 1\n  b = 2 # why\n  c = 3", 3, "swallows line 4; begin it with |"},
	{"when: >-\n  a // why\n  // more\n  && b", 2, "swallows line 4"},
	{"when: a // it's so\n  && b == 'x'", 1, "swallows line 2"},
	{"env: {A: b,c}", 1, "a comma ends the value"},
	{"env:\n  A: #fff", 2, "this value is empty"},
	{"env:\n  A: &b", 2, "this one is empty"},
	{"run:\n- sh\n- >\n  a # why\n  b", 4, "swallows line 5"},
	{"a:\n- b\n  - c", 3, "indent the items equally"},
	{"a: 1\nb: “c: d”", 2, "curly quotes"},
	{"body: |\n  a # why\u2028  b", 2, "U+2028"},
	{"a: 1\n\ufeffb: 2", 2, "U+FEFF"},
	{"a: 1\nb: \x1a\n", 2, "U+001A"},
	{"a: 1\nwhen: && row.id == 1", 2, "can't begin with &&"},
	{"a: 1\nwhen: ! |\n  row.hidden", 2, "write it within the block"},
	{"a: 1\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> theirs\n", 2, "conflict"},
	{"a: 1\nb: [#fff, red]\nc: 1", 2, "'#fff'"},
	{"a: 1\nb: {c: #fff, d: 1}\ne: 1", 2, "'#fff'"},
	{"a: 1\n// why\nb: 2", 2, "begins with #"},
	{"a:\n  b:\n    c: 1\n    d: 1\n   e: 1\n  f: 1", 5, "did not find expected key"},
	{"p:\n  body: |\n    a\n# note\n    b", 4, "this comment ends the block that begins in line 2; indent it"},
	{"p:\n  body: |\n# note\n    b", 3, "this comment ends the block"},
	{"p:\n  body: |- # why\n    a\n\n  # note\n# more\n    b\n    if c:\n      d", 5, "this comment ends the block"},
	{"p:\n  body: |\n    a\n// note\n    b", 4, "this comment ends the block"},
	{"- a: |\n    b\n  c: >\n    d\n# note\n    e", 5, "begins in line 3"},
	{"run:\n- |\n  a\n# note\n  b", 4, "this comment ends the block"},
	{"p:\n  body: |\n      a\n    b", 4, "indented less than line 3"},
	{"p:\n  body: |\n      # note\n    b\n    if c:\n      d", 4, "indented less than line 3"},
	{"p:\n  body: |\n    a\n  emit o\n    b", 4, "this line ends the block that begins in line 2; indent it"},
	{"p:\n  body: |\n    a\n// note\nq: 1", 4, "begins with #"},
	{"p:\n  body: |\n    a\n# note\n  when: !(a) && b", 5, `"!(a) && b"`},
	{"a: 1\nb: J\xf6rg", 2, "Windows-1252"},
}

func TestYAMLThatMisleadsIsRefused(t *testing.T) {
	for _, c := range misreadings {
		for _, src := range []string{c.src, "\ufeff" + strings.ReplaceAll(c.src, "\n", "\r\n"), strings.ReplaceAll(c.src, "\n", "\r")} {
			_, strict := Parse([]byte(src), yamlLimits)
			_, p := YAMLToJSON([]byte(src), yamlLimits)
			if p == nil || len(strict) != 1 || strict[0] != *p || p.Line != c.line || !strings.Contains(p.Detail, c.want) {
				t.Errorf("%q: got %v and %v, want %q on line %d", src, strict, p, c.want, c.line)
				break
			}
		}
	}
}

func TestSimilarYAMLKeepsItsMeaning(t *testing.T) {
	for src, want := range map[string]string{
		`a: "! b"`:                           "! b",
		"a: b &&\n  ! c":                     "b && ! c",
		"a: >-\n  b == '//'\n  || c // why":  "b == '//' || c // why",
		"a: >-\n  b // why\n    || c":        "b // why\n  || c",
		"a: see https://b.c\n  or d":         "see https://b.c or d",
		"a: it's late # isn't it":            "it's late",
		"a: “b” and more":                    "“b” and more",
		"a: 'b\u2028c'":                      "b\u2028c",
		"\xff\xfea\x00:\x00 \x00\xf6\x00":    "ö",
		"\ufeff{\"a\":\t\"\\ud83d\\ude00\"}": "😀",
	} {
		if n, ps := Parse([]byte(src), yamlLimits); n == nil || n.Get("a").Text != want {
			t.Errorf("%q: got %v, %v", src, n, ps)
		}
	}
	if _, p := DecodeYAML([]byte("given:\n  posts:\n  - body: >\n      see #5\n      again\n    !!str a: 1")); p != nil {
		t.Errorf("a test's data is no code, but got %v", p)
	}
}

// In every style of scalar, a document is refused if and only if a line of code ends up in a comment.
func TestNoStyleLosesALine(t *testing.T) {
	type style struct{ open, end, quote string }
	styles := []style{{"|\n  ", "", "'"}, {">\n  ", "", "'"}, {"&a >- # why\n  ", "", "'"}, {"", "", "'"}, {"'", "'", "''"}, {`"\u00e9\x20\t`, `"`, `\"`}}
	rapid.Check(t, func(t *rapid.T) {
		pick := func(from ...string) string { return rapid.SampledFrom(from).Draw(t, "part") }
		s := rapid.SampledFrom(styles).Draw(t, "style")
		src := "when: " + s.open
		for range rapid.IntRange(1, 4).Draw(t, "lines") {
			src += "code" + pick("", fmt.Sprintf(" %sé//%[1]s", s.quote)) + pick("", " //why", " //why"+s.quote) + pick("\n  ", "\n\n  ", "\n    ", " \r\n  ")
		}
		src += "code" + s.end
		doc, _ := decode([]byte(src))
		lost := false
		for line := range strings.Lines(doc.Content[0].Content[1].Value) {
			_, comment, _ := strings.Cut(line, "//why")
			lost = lost || strings.Contains(comment, "code")
		}
		if _, p := DecodeYAML([]byte(src)); (p != nil) != lost {
			t.Fatalf("%q: got %v", src, p)
		}
	})
}

// The loader never panics, and accepts whatever text the writer has written.
func FuzzLoad(f *testing.F) {
	for _, c := range misreadings {
		f.Add(c.src)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Parse([]byte(text), yamlLimits)
		value := &Node{Kind: String, Text: strings.ToValidUTF8(text, "?")}
		written, _ := JSONToYAML(fmt.Appendf(nil, `{"body":%s}`, value.AppendCanonical(nil)))
		if doc, p := DecodeYAML(written); p != nil || doc.Content[0].Content[1].Value != value.Text {
			t.Fatalf("%q was written as %q: %v", text, written, p)
		}
	})
}

func TestACommentMayFollowAnEmptySetting(t *testing.T) {
	if _, p := DecodeYAML([]byte("env:\n#DEBUG: 1\nlabels:\n## The command\nrun: [a]")); p != nil {
		t.Error(p)
	}
}

func TestALongKeyIsNotRepeatedForEachValue(t *testing.T) {
	_, p := DecodeYAML([]byte("env:\n  ? " + strings.Repeat("k", 100_000) + "\n  : {a: ! b}"))
	if p == nil || len(p.Pointer) > maxPlaceBytes {
		t.Errorf("got %.200v, want a problem with a short place", p)
	}
}

// Released exports have written such texts without quotes.
func TestCurlyQuotesAroundPlainTextAreOnlyADoubt(t *testing.T) {
	for _, src := range []string{"a: “Hello”", "a: ‘it’", "a: “Hello", "“a”: b"} {
		n, problems := Parse([]byte(src), yamlLimits)
		if n == nil || !strings.Contains(n.Items[0].Doubt, "curly quotes") {
			t.Errorf("%q: got %v, %v", src, n, problems)
		}
	}
}

func TestAValueThatACommentSwallowsIsADoubt(t *testing.T) {
	for src, want := range map[string]int{
		"a: #fff": 1, "a:\n- #fff\n- b": 1, "one_of: [red, #fff,\n  blue]": 1, "one_of: ['red', #fff\n  ]": 1, "one_of: [#fff,\n  red]": 1,
		"a: # why": 0, "a: #why\n  b: 1": 0, "a:\n#b: 1": 0, "a: ## why": 0, "one_of: [red, # why\n  blue]": 0,
	} {
		if doubts := Doubts([]byte(src)); len(doubts) != want || want > 0 && !strings.Contains(doubts[0], "'#fff'") {
			t.Errorf("%q: got %q", src, doubts)
		}
	}
}

func TestAnExpressionThatIsOnlyACommentIsADoubt(t *testing.T) {
	for _, value := range []string{
		" # key == 'a'", " #key != 'a b c'", " # a && b\nb: 1", " # value.n > 5", " # key in ['a']", " # key.startsWith('a')",
		" # !value.paid", "\n  # key == 'a'\nb: 1", " | # key == 'a'",
	} {
		doubts := Doubts([]byte("filter:" + value))
		if len(doubts) != 1 || !strings.HasPrefix(doubts[0], "filter (line ") || !strings.Contains(doubts[0], "remove the #") {
			t.Errorf("%q: got %q", value, doubts)
		}
	}
	for _, value := range []string{
		" # the tables\n  a: 1", " # a == b\n  a: 1", " # a == b\n  c == d", " a # b == c", " # none for now", " # must be > 0", " # ==== a ====",
		" # none, because a == b is slow", " # a -> b", " # <name>", " # set in production", "\n# a == b\nb: 1", "\n  # - a > 0", "\n  # a: b > 0",
	} {
		if doubts := Doubts([]byte("filter:" + value)); len(doubts) > 0 {
			t.Errorf("%q: got %q", value, doubts)
		}
	}
}

func TestAnAnchorIsToldFromText(t *testing.T) {
	for src, want := range map[string]string{
		"columns: &c\n  a: 1": "anchors (&c) are not supported; remove it, and write the value out wherever it is used",
		"key: &c [id]":        "write the value out wherever it is used",
		"type: &c 'int'":      "write the value out wherever it is used",
		"- &c a: 1":           "write the value out wherever it is used, or put a text that begins with & in quotes",
		"type: &c int":        "write the value out wherever it is used, or put a text that begins with & in quotes",
		"a: &c":               "are not supported; put a text that begins with & in quotes",
	} {
		if _, ps := Parse([]byte(src), yamlLimits); len(ps) != 1 || !strings.HasSuffix(ps[0].Detail, want) {
			t.Errorf("%q: got %v", src, ps)
		}
	}
}

func TestANumberThatACommaSplitsIsADoubt(t *testing.T) {
	for src, want := range map[string]string{
		"a: [500, 1,000]":                     "a[1] (line 1): 1,000 is two numbers; write 1000",
		"a: [-1,050.5]":                       "1,050 is two numbers",
		"a: {n: 1,000}":                       "1,000 is two numbers",
		"a: [[2,000,000]]":                    "2,000,000 is several numbers; write 2000000",
		"a: [100,200,300]":                    "",
		"a: [1, 000, 1,0]":                    "",
		"a: ['1,000', 1,\n              000]": "",
		"a:\n- 1,000":                         "",
	} {
		got := strings.Join(Doubts([]byte(src)), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q", src, got)
		}
	}
}

func TestAPlaceholderWithoutQuotesExplainsItsProblem(t *testing.T) {
	n, _ := Parse([]byte("a: {caller.user}"), yamlLimits)
	var ps Problems
	Root(n, &ps).Field("a").Text()
	if got := fmt.Sprint(ps.List()); !strings.Contains(got, `in quotes: "{caller.user}"`) {
		t.Errorf("got %s", got)
	}
}
