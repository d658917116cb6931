package schemafile

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

// ErrJSON is Format's answer to a file in JSON.
var ErrJSON = errors.New("JSON has no text of several lines, so a body would be unreadable: write the schema in YAML")

var (
	beginsAsJSON = regexp.MustCompile(`^\s*\{\s*["}]`)
	yamlLine     = regexp.MustCompile(`[^\r\n\x{85}\x{2028}\x{2029}]*(?:\r\n|[\r\n\x{85}\x{2028}\x{2029}]|$)`)
	lineEnd      = regexp.MustCompile(`\r\n|\r|\n`)
	comment      = regexp.MustCompile(`(?:^|[ \t])#`)
	commentLine  = regexp.MustCompile(`(?m)^ *#.*\n`)
)

// Format rewrites the steps and the return of each procedure as a body, and changes nothing else.
// left names the procedures that stay as they are, with the reasons.
func Format(name, text string) (formatted string, left []*Error, err error) {
	src := strings.TrimPrefix(text, "\ufeff")
	if strings.EqualFold(filepath.Ext(name), ".json") || beginsAsJSON.MatchString(src) {
		return "", nil, fmt.Errorf("%s: %w", name, ErrJSON)
	}
	if _, problems := schema.Parse([]byte(src)); problems != nil {
		return "", nil, &Error{name, problems[0].Line, problems[0].Detail}
	}
	root, _ := tree.Parse([]byte(src), schema.DocumentLimits())
	doc, _ := tree.DecodeYAML([]byte(src))
	root.KeepDigits()
	f := file{lines: yamlLine.FindAllString(src, -1), end: cmp.Or(lineEnd.FindString(src), "\n")}
	f.bare = slices.Clone(f.lines)
	f.mask(doc)
	out := slices.Clone(f.lines) // an element may become several lines, or none
	_, section := entry(doc.Content[0], "procedures")
	for i := 0; section != nil && i < len(section.Content); i += 2 {
		key := section.Content[i]
		if err := f.rewrite(out, key, section.Content[i+1], root.Get("procedures").Get(key.Value)); err != nil {
			left = append(left, &Error{name, key.Line, fmt.Sprintf("the procedure %s stays as it is: %v", key.Value, err)})
		}
	}
	formatted = strings.Join(out, "")
	if meaning(formatted, "procedures") != meaning(src, "procedures") {
		return "", nil, &Error{File: name, Detail: "the file can't be rewritten safely: write its bodies by hand"}
	}
	return text[:len(text)-len(src)] + formatted, left, nil
}

// file has the lines of a document, with their ends.
type file struct {
	lines []string
	bare  []string // with an x for each byte in quotes or in a block of text, so that a # begins a comment
	end   string   // of new lines
}

// mask fills bare. The YAML library keeps comments, but not their lines.
func (f *file) mask(n *yaml.Node) {
	for _, child := range n.Content {
		f.mask(child)
	}
	switch i := n.Line - 1; {
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && strings.TrimSpace(n.Value) != "":
		margin := 0
		for i++; i < len(f.lines); i++ {
			if isBlank(f.lines[i]) {
				continue
			}
			if margin = cmp.Or(margin, indentOf(f.lines[i])-indentOf(strings.TrimLeft(n.Value, "\n"))); indentOf(f.lines[i]) < margin {
				break
			}
			f.bare[i] = strings.Repeat(" ", margin) + "x"
		}
	case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
		before := []rune(f.lines[i])
		at := len(string(before[:min(n.Column, len(before))]))
		for quote := f.lines[i][at-1]; i < len(f.lines); i, at = i+1, 0 {
			line := []byte(f.bare[i])
			for ; at < len(line); at++ {
				if at+1 < len(line) && (quote == '"' && line[at] == '\\' || quote == '\'' && string(line[at:at+2]) == "''") {
					line[at], at = 'x', at+1
				} else if line[at] == quote {
					f.bare[i] = string(line)
					return
				}
				if line[at] != ' ' {
					line[at] = 'x'
				}
			}
			f.bare[i] = string(line)
		}
	}
}

func isBlank(line string) bool { return strings.TrimSpace(line) == "" }
func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// isFiller reports whether a line is empty or only a comment.
func isFiller(line string) bool { return isBlank(line) || strings.TrimSpace(line)[0] == '#' }

// entry returns the key and the value of a field, or nil.
func entry(of *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; of.Kind == yaml.MappingNode && i < len(of.Content); i += 2 {
		if of.Content[i].Value == name {
			return of.Content[i], of.Content[i+1]
		}
	}
	return nil, nil
}

// span returns the positions of the lines of a field in block style. It includes the indented comments
// at its end, and to is exclusive.
func (f *file) span(key *yaml.Node) (from, to int) {
	to, attached := key.Line, true
	for i := to; i < len(f.bare); i++ {
		line := f.bare[i]
		deeper, rest := indentOf(line) >= key.Column, strings.TrimSpace(line)+" "
		switch {
		case isBlank(line):
		case isFiller(line):
			if attached = attached && deeper; attached {
				to = i + 1
			}
		case deeper || strings.HasPrefix(rest, "- ") || rest[0] == ']' || rest[0] == '}':
			to, attached = i+1, true
		default:
			return key.Line - 1, to
		}
	}
	return key.Line - 1, to
}

// rewrite replaces the lines of one procedure in out, unless it fails.
func (f *file) rewrite(out []string, name, fields *yaml.Node, procedure *tree.Node) error {
	steps, result := procedure.Get("steps"), procedure.Get("return")
	if procedure.Get("body") != nil || result == nil && (steps == nil || len(steps.Items) == 0) {
		return nil
	}
	if fields.Style&yaml.FlowStyle != 0 {
		return errors.New("YAML allows no block of text between { and }; give each of its fields a line of its own")
	}
	first, last := f.span(name)
	lines, place, previous := slices.Clone(f.lines[first:last]), -1, -1
	var comments []body.Comment
	for i := 0; i < len(fields.Content); i += 2 {
		key := fields.Content[i]
		if key.Value != "steps" && key.Value != "return" {
			continue
		}
		from, to := f.span(key)
		if from <= first || to > last {
			return errors.New("its layout is unusual; write its body by hand")
		}
		if place < 0 || key.Value == "steps" {
			place = from
		}
		if previous >= 0 && !slices.ContainsFunc(f.bare[previous:from], func(line string) bool { return !isFiller(line) }) {
			from = previous // the comments between the two fields
		}
		for previous = to; from < to; from++ {
			if at := comment.FindStringIndex(f.bare[from]); at != nil {
				comments = append(comments, body.Comment{Line: from + 1, Text: strings.TrimSpace(f.lines[from][at[0]:])})
			} else if isBlank(f.bare[from]) {
				comments = append(comments, body.Comment{Line: from + 1})
			}
			lines[from-first] = ""
		}
	}
	text, err := body.Print(steps, result, comments)
	if err != nil {
		return err
	}
	margin := strings.Repeat(" ", fields.Column-1)
	block := margin + "body: |" + f.end
	for line := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
		if line != "" {
			line = margin + margin[name.Column-1:] + line
		}
		block += line + f.end
	}
	if lines[place-first] = block; !lineEnd.MatchString(f.lines[last-1]) && strings.Join(lines[place-first+1:], "") == "" {
		lines[place-first] = strings.TrimSuffix(block, f.end)
	}
	if is := meaning(strings.Join(lines, "")); is == "" || is != meaning(strings.Join(f.lines[first:last], "")) {
		return errors.New("its text would not give the same steps; write its body by hand")
	}
	if lost := lostComment(fields, strings.Join(f.lines, ""), strings.Join(slices.Concat(f.lines[:first], lines, f.lines[last:]), "")); lost != "" {
		return fmt.Errorf("the comment %q would be lost; put a space before it", lost)
	}
	copy(out[first:], lines)
	return nil
}

// lostComment returns one at or below a node that a text has less often than before. The YAML library also
// takes those without a space before them.
func lostComment(n *yaml.Node, before, text string) string {
	for line := range strings.Lines(n.HeadComment + "\n" + n.LineComment + "\n" + n.FootComment) {
		if line = strings.TrimSpace(line); line != "" && strings.Count(text, line) < strings.Count(before, line) {
			return line
		}
	}
	for _, child := range n.Content {
		if lost := lostComment(child, before, text); lost != "" {
			return lost
		}
	}
	return ""
}

// meaning returns a document in a form that is the same for steps and for their text. The procedures are
// in the given section, or at the top. It is empty if the document doesn't parse.
func meaning(src string, section ...string) string {
	root, _ := tree.Parse([]byte(src), schema.DocumentLimits())
	if root == nil {
		return ""
	}
	at := tree.Root(root, new(tree.Problems))
	for _, name := range section {
		at = at.Field(name)
	}
	var bodies []string
	for _, p := range at.Entries() {
		body.Expand(p.Value)
		n := p.Value.Node
		n.KeepDigits()
		if text, err := body.Print(n.Get("steps"), n.Get("return"), nil); err == nil {
			bodies = append(bodies, commentLine.ReplaceAllString(text, "")) // those of CEL
			n.Drop("steps")
			n.Drop("return")
		}
	}
	return fmt.Sprintf("%s%q", root.AppendCanonical(nil), bodies)
}
