package tree

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

// The digest is that of a program built with Go 1.26.8.
func TestLookalikesNeverChange(t *testing.T) {
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		h.Write([]byte(Lookalike(r)))
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "89cff4a5de66fc85" {
		t.Errorf("got %s", got)
	}
}

func TestProblemsEscapeCharactersAfterUnicode15(t *testing.T) {
	for src, want := range map[string]string{
		"{\"a\": \U0001fae9}":        `not JSON: invalid character '\U0001fae9' at start of value`,
		"{\"a\": \"\\u\U0001fae9\"}": `not JSON: invalid escape sequence "\\u\U0001fae9" in string`,
		`{"a": "\uéé"}`:              "not JSON: invalid escape sequence `\\uéé` in string",
		"{\"\U0001fae9\": 1}":        `unknown field "\U0001fae9"; known here: a`,
	} {
		root, problems := Parse([]byte(src), Limits{Bytes: 100, Nodes: 10, Depth: 10})
		if root != nil {
			var ps Problems
			Root(root, &ps).Object(nil, "a")
			problems = ps.List()
		}
		if len(problems) == 0 || problems[0].Detail != want {
			t.Errorf("%s: got %v, want %s", src, problems, want)
		}
	}
}
