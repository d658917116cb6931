package configuration

import (
	"bytes"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// readable returns a document of the object in YAML. Groups store steps, and people read bodies.
func (o *object) readable(doc []byte) []byte {
	withSteps := asYAML(doc)
	if o.Kind != kindSchema {
		return withSteps
	}
	withBodies, _, err := schemafile.Format("", string(withSteps))
	if err != nil {
		return withSteps
	}
	return keepSpelling(withSteps, []byte(withBodies))
}

// keepSpelling takes the steps of each procedure that a group would count as changed by its body. That
// happens to some that were written as steps, such as those with a number in quotes.
func keepSpelling(withSteps, withBodies []byte) []byte {
	before, after := storedProcedures(withSteps), storedProcedures(withBodies)
	if maps.Equal(before, after) {
		return withBodies
	}
	steps, _ := tree.DecodeYAML(withSteps) // Format has parsed both
	mixed, _ := tree.DecodeYAML(withBodies)
	sections := mixed.Content[0].Content
	at := slices.IndexFunc(sections, func(key *yaml.Node) bool { return key.Value == "procedures" }) + 1
	from, to := steps.Content[0].Content[at].Content, sections[at].Content
	for i := 0; i < len(to); i += 2 {
		if name := to[i].Value; before[name] != after[name] {
			to[i+1] = from[i+1]
		}
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if errors.Join(enc.Encode(mixed), enc.Close()) != nil {
		return withSteps
	}
	return out.Bytes()
}

// storedProcedures returns the canonical form of each.
func storedProcedures(text []byte) map[string]string {
	all := map[string]string{}
	if doc, _ := schema.Parse(text); doc != nil {
		for _, p := range doc.Cursor(new(tree.Problems)).Field("procedures").Entries() {
			all[p.Key] = string(p.Value.Node.AppendCanonical(nil))
		}
	}
	return all
}

// sameAs reports whether two objects mean the same. A body gives the fields of steps its own order.
func (o *object) sameAs(other *object) bool {
	return same(o.doc, other.doc) || o.sameSchema(other) && bytes.Equal(o.readable(o.doc), o.readable(other.doc))
}

// sameSchema reports whether two schemas differ at most in the order of their keys.
func (o *object) sameSchema(other *object) bool {
	if o.Kind != kindSchema {
		return false
	}
	a, _ := schema.Parse(o.doc)
	b, _ := schema.Parse(other.doc)
	return a != nil && b != nil && bytes.Equal(a.Canonical(), b.Canonical())
}

// quoteOrComment has a comment of YAML, a body or an expression in its group. It passes over quotes and URLs.
var quoteOrComment = regexp.MustCompile(`"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w://\S*|((?:#|//)[^\r\n]*)`)

// losesComments reports whether a file has a comment that its new text lacks.
func losesComments(source, text []byte) bool {
	comments := commentsIn(string(source))
	if doc, _ := tree.DecodeYAML(source); doc != nil {
		comments = append(comments, commentsBelow(doc)...)
	}
	return slices.ContainsFunc(comments, func(comment string) bool { return !bytes.Contains(text, []byte(strings.TrimSpace(comment))) })
}

func commentsIn(text string) (all []string) {
	for _, match := range quoteOrComment.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

// commentsBelow also finds the comments of code that is in quotes.
func commentsBelow(n *yaml.Node) []string {
	all := append(commentsIn(n.Value), n.HeadComment, n.LineComment, n.FootComment)
	for _, child := range n.Content {
		all = append(all, commentsBelow(child)...)
	}
	return all
}
