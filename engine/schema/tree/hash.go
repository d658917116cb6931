package tree

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	// hashedWord matches a comment that may be a value, such as a colour. People put a space before their own words.
	hashedWord = regexp.MustCompile(`^[ \t]*(#[^\s#,\]}]+)`)
	// hashInFlow matches such a value within […] or {…}.
	hashInFlow = regexp.MustCompile(`[\[,:] *#\w+ *[,\]}]`)
)

func swallowedValue(text string) string {
	return fmt.Sprintf(`# begins a comment of YAML, so %.40s is lost; if it is text, it needs quotes: write '%.40[1]s', or "'%.40[1]s'" in an expression`, text)
}

// doubtHash warns of a value that has become a comment, if there is one at a position.
func (r *proofreader) doubtHash(y *yaml.Node, i int, at *Path) {
	const maxRunes = 80 // a line may have all values of the document
	ahead := r.text[min(i, len(r.text)):min(i+maxRunes, len(r.text))]
	if m := hashedWord.FindStringSubmatch(string(ahead)); m != nil {
		r.doubt(y, problemAt(r.mark(i), at, "%s", swallowedValue(m[1])))
	}
}

// isListedValue reports whether a place has one of the plain values that a column allows.
func isListedValue(at *Path) bool { return at != nil && at.up != nil && at.up.key == "one_of" }

// swallowedInFlow blames a syntax error on a comment that has swallowed a value, and the bracket after it.
func swallowedInFlow(src []byte, p *Problem) *Problem {
	unhash := func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("#"), nil) }
	line, found := blame(src, p, hashInFlow, unhash)
	if line == 0 {
		return nil
	}
	return &Problem{Line: line, Detail: "not YAML: " + swallowedValue(strings.Trim(found, "[,: ]}"))}
}
