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

var (
	// operation matches a comparison, a logical operator, a negated field or the call of a method.
	operation = regexp.MustCompile(`[\w)\]] *(?:[=!<>]=|&&|\|\|) *[-\w(\[!]|[\w)\]] +[<>] +[-\w(]|\w in (?:\[|\w+\.\w)|^!\w+\.\w|\w\.\w+\(`)
	// notOnlyCode matches two words in a row, or a key or an item of YAML.
	notOnlyCode = regexp.MustCompile(`\w,? +\w|^- |^[^?{]*: `)
)

func looksLikeExpression(text string) bool {
	text = quotedText.ReplaceAllString(text, "x")
	return operation.MatchString(text) && !notOnlyCode.MatchString(strings.ReplaceAll(text, " in ", "=="))
}

// doubtCommentedExpression warns of an empty value at a position, if a comment has its expression.
// An empty condition often means that there is none.
func (r *proofreader) doubtCommentedExpression(y *yaml.Node, i int, at *Path) {
	if y.Style&blockStyles != 0 {
		i = r.until(i, blanks)
	}
	hash := r.afterSpaces(i)
	if r.at(hash) == '\n' && hash < len(r.text) {
		keyLine := r.starts[r.mark(i).Line-1]
		nextLine := hash + 1
		hash = r.afterSpaces(nextLine)
		if hash-nextLine <= r.afterSpaces(keyLine)-keyLine {
			return // the comment belongs to the next key
		}
	}
	if r.at(hash) == '#' && looksLikeExpression(strings.TrimSpace(r.restOfLine(hash+1))) {
		r.doubt(y, problemAt(r.mark(hash), at,
			"# begins a comment of YAML, so this value is empty; remove the # to use the expression, or remove the key if you want none"))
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
