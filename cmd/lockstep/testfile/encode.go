package testfile

import (
	"bytes"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/schema/tree"
)

// blankMark replaces blank lines, because the YAML library keeps comments but drops blank lines.
const blankMark = "#~blank~"

// Parse reads a file's nodes. Blank lines become comments, unless one is part of a value. Line
// numbers are preserved.
func Parse(src []byte) (*yaml.Node, error) {
	plain, problem := tree.DecodeYAML(src)
	switch {
	case problem != nil:
		return nil, problem.Err()
	case plain == nil:
		return &yaml.Node{}, nil
	}
	marked, _ := tree.DecodeYAML(markBlanks(src))
	if marked == nil {
		return plain, nil
	}
	a, errA := JSON(plain.Content[0])
	b, errB := JSON(marked.Content[0])
	if errA != nil || errB != nil || !bytes.Equal(a, b) {
		return plain, nil
	}
	return marked, nil
}

func markBlanks(src []byte) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(src) {
		if len(bytes.TrimSpace(line)) == 0 {
			out.WriteString(blankMark + "\n")
			continue
		}
		out.Write(line)
	}
	return out.Bytes()
}

// liftComments moves comments that follow a flow-style node, because the library would write a
// comma before them. It returns the comments that have no place inside n.
func liftComments(n *yaml.Node) (after string) {
	switch {
	case n.Style&yaml.FlowStyle != 0:
		return takeComments(n)
	case n.Kind == yaml.MappingNode:
		for i := 1; i < len(n.Content); i += 2 {
			key := n.Content[i-1]
			key.FootComment = joinComments(liftComments(n.Content[i]), key.FootComment)
		}
	default:
		for i, c := range n.Content {
			text := liftComments(c)
			if i+1 == len(n.Content) {
				return text
			}
			next := n.Content[i+1]
			next.HeadComment = joinComments(text, next.HeadComment)
		}
	}
	return ""
}

// takeComments takes the comments that follow a node and everything inside it.
func takeComments(n *yaml.Node) (text string) {
	for _, c := range n.Content {
		text = joinComments(text, takeComments(c))
	}
	text = joinComments(text, n.FootComment)
	n.FootComment = ""
	return text
}

func joinComments(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "\n" + b
}

// Encode writes a file's nodes.
func Encode(root *yaml.Node) ([]byte, error) {
	root.FootComment = joinComments(liftComments(root), root.FootComment)
	text, err := encodeNode(root)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	blank := true // the previous line; drops leading and repeated blank lines that the library adds
	for line := range bytes.Lines(text) {
		trimmed := bytes.TrimSpace(line)
		switch {
		case string(trimmed) == blankMark:
			out.WriteByte('\n')
			blank = true
		case len(trimmed) > 0:
			out.Write(line)
			blank = false
		case !blank:
			out.WriteByte('\n')
			blank = true
		}
	}
	return out.Bytes(), nil
}

func encodeNode(n *yaml.Node) ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(n); err != nil {
		return nil, err
	}
	if err := enc.Close(); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}
