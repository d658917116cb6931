package tree

import "strings"

// Written returns a value for messages: as it was typed, such as 010 or 1.10, or else as JSON.
func (n *Node) Written() string {
	if n.written != "" {
		return n.written
	}
	return string(n.AppendCanonical(nil))
}

// KeepDigits gives each Float in a tree the digits that were written, instead of those of the
// nearest double. Decimals need them. n may be nil.
func (n *Node) KeepDigits() {
	if n == nil {
		return
	}
	if n.Kind == Float && n.written != "" {
		n.Text = plainFloat(n.written)
	}
	for _, item := range n.Items {
		item.KeepDigits()
	}
}

// plainFloat turns a float of YAML, such as +.5 or 1., into one of JSON.
func plainFloat(text string) string {
	sign := ""
	if text[0] == '-' {
		sign = "-"
	}
	text = strings.TrimLeft(text, "+-")
	end := strings.IndexAny(text, ".eE")
	whole, rest := plainInt("0"+text[:end]), text[end:]
	if rest[0] == '.' && (len(rest) == 1 || rest[1] > '9') {
		rest = ".0" + rest[1:]
	}
	return sign + whole + rest
}
