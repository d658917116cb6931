package tree

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v3"

	"lockstep/txlog/system"
)

// oddSpaces are the characters that look like a space or like nothing, but are text in YAML.
// They come with documents that were copied from web pages and word processors.
const oddSpaces = `[\x{a0}\x{2000}-\x{200b}\x{202f}\x{205f}\x{2060}\x{3000}\x{ad}\x{feff}]`

const secondDocument = "a second document begins here; one is wanted"

var (
	yamlLine  = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)
	directive = regexp.MustCompile(`\A((?:\s|#.*\n)*%YAML +1\.)2`)

	codeFence = regexp.MustCompile("(?m)^ *(```|~~~).*")
	conflict  = regexp.MustCompile(`(?m)^(?:<{7}|={7}|>{7})(?: |$)`)
	tabIndent = regexp.MustCompile(`(?m)^[ -]*\t[ \t]*`)
	oddSpace  = regexp.MustCompile(oddSpaces)
	oddEdge   = regexp.MustCompile(`^` + oddSpaces + `|` + oddSpaces + `$`)
	oddSyntax = regexp.MustCompile(`^([\w.-]+:|-)` + oddSpaces)
)

// DecodeYAML decodes a single document without expanding aliases. Both results are nil if src
// has no document. Use [Scalar] to interpret the values, and show the [Doubts] of a user's document.
func DecodeYAML(src []byte) (*yaml.Node, *Problem) {
	doc, _, p := load(src)
	return doc, p
}

// DecodeStrictYAML is [DecodeYAML] for a document that takes effect. It refuses the first of the [Doubts].
func DecodeStrictYAML(src []byte) (*yaml.Node, *Problem) {
	doc, typed, p := load(src)
	if doubts := doubtsIn(typed); doubts != nil {
		return nil, &doubts[0]
	}
	return doc, p
}

// Doubts returns the warnings about YAML that may mean something else than it shows. A document that
// can't be read has none. They are for [DecodeYAML]; [Parse] keeps them in its nodes, for a review to refuse.
func Doubts(src []byte) (warnings []string) {
	_, typed, _ := load(src)
	for _, p := range doubtsIn(typed) {
		warnings = append(warnings, p.String())
	}
	return warnings
}

func doubtsIn(typed map[*yaml.Node]typing) []Problem {
	var doubts []Problem
	for _, t := range typed {
		if t.doubt != nil {
			doubts = append(doubts, *t.doubt)
		}
	}
	return (&Problems{list: doubts}).List()
}

// load is the only way from YAML to nodes.
func load(src []byte) (*yaml.Node, map[*yaml.Node]typing, *Problem) {
	src, p := decodeText(src)
	if p != nil {
		return nil, nil, p
	}
	src = directive.ReplaceAll(system.UnixLines(src), []byte("${1}1")) // the library only accepts "%YAML 1.1"
	doc, p := decode(src)
	switch {
	case p != nil:
		return nil, nil, explain(src, p)
	case doc == nil:
		return nil, nil, nil
	}
	typed, p := proofread(src, doc)
	if p = cmp.Or(strayOddSpace(doc, false), p); p != nil {
		return nil, nil, p
	}
	return doc, typed, nil
}

func decodeText(src []byte) ([]byte, *Problem) {
	text, err := system.DecodeText(src)
	if e, ok := errors.AsType[*system.EncodingError](err); ok {
		return nil, &Problem{Line: e.Line, Detail: e.Detail}
	}
	return text, nil
}

func decode(src []byte) (*yaml.Node, *Problem) {
	dec := yaml.NewDecoder(bytes.NewReader(src))
	var first *yaml.Node
	for {
		var doc yaml.Node
		switch err := dec.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return first, nil
		case err != nil:
			return nil, syntaxProblem(err)
		case first == nil:
			first = &doc
		case doc.Content[0].Tag != "!!null": // a final "---" is harmless
			return nil, &Problem{Line: doc.Line, Detail: secondDocument}
		}
	}
}

func syntaxProblem(err error) *Problem {
	p := &Problem{Detail: "not YAML: " + yamlLine.ReplaceAllString(err.Error(), "") + flowHint(err.Error()) + aliasHint(err.Error())}
	if m := yamlLine.FindStringSubmatch(err.Error()); m != nil && m[1] != "" {
		p.Line, _ = strconv.Atoi(m[1])
	}
	return p
}

// cause looks for a common cause of a syntax error. All of the suspects are allowed inside of
// text, so it blames one only if the error changes without it.
func cause(src []byte, p *Problem) *Problem {
	if at := conflict.FindIndex(src); at != nil { // no text has a line without indentation
		line := bytes.Count(src[:at[0]], []byte("\n")) + 1
		return &Problem{Line: line, Detail: "not YAML: this line marks a conflict of a merge; keep one version, and remove the markers"}
	}
	comment := func(b []byte) []byte { return []byte(string(b[:bytes.IndexAny(b, "`~")]) + "#") }
	if line, _ := blame(src, p, codeFence, comment); line > 0 {
		return &Problem{Line: line, Detail: "not YAML: this line is a Markdown code fence; remove the fences and any text around them"}
	}
	untab := func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\t"), []byte("  ")) }
	if line, _ := blame(src, p, tabIndent, untab); line > 0 {
		return &Problem{Line: line, Detail: "not YAML: this line is indented with a tab; use spaces"}
	}
	if line, found := blame(src, p, oddSpace, func([]byte) []byte { return []byte(" ") }); line > 0 {
		return oddSpaceProblem(line, found)
	}
	return swallowedInFlow(src, p)
}

// blame returns the first match from the line of the error on, or else the last one before it.
// The line is 0 if repairing all matches doesn't change the error.
func blame(src []byte, p *Problem, suspect *regexp.Regexp, repair func([]byte) []byte) (line int, found string) {
	if !suspect.Match(src) {
		return 0, ""
	}
	if _, after := decode(suspect.ReplaceAllFunc(src, repair)); after != nil && *after == *p {
		return 0, ""
	}
	n := 0
	for text := range bytes.Lines(src) {
		n++
		if m := suspect.Find(text); m != nil {
			if line, found = n, string(m); n >= p.Line {
				break
			}
		}
	}
	return line, found
}

// strayOddSpace finds an odd space that was meant as indentation or as a separator. That is often
// valid YAML, with another structure than its author sees. afterKey is true if n follows its key
// on the same line, where a colon can't have been meant to begin a mapping.
func strayOddSpace(n *yaml.Node, afterKey bool) *Problem {
	if n.Kind == yaml.ScalarNode && n.Style == 0 && (oddEdge.MatchString(n.Value) || !afterKey && oddSyntax.MatchString(n.Value)) {
		return oddSpaceProblem(n.Line, oddSpace.FindString(n.Value))
	}
	for i, child := range n.Content {
		if p := strayOddSpace(child, n.Kind == yaml.MappingNode && i%2 == 1 && n.Content[i-1].Line == child.Line); p != nil {
			return p
		}
	}
	return nil
}

func oddSpaceProblem(line int, space string) *Problem {
	name := "an invisible character"
	if space == "\u00a0" || space == "\u202f" || space == "\u2007" {
		name = "a non-breaking space"
	}
	return &Problem{Line: line, Detail: fmt.Sprintf("this line has %s (%U); use ordinary spaces, or quotes if it is part of a text", name, []rune(space)[0])}
}
