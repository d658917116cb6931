package tree

import (
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// People group thousands with a comma or a point. YAML and CEL give both another meaning.
var (
	// groupedByComma needs a leading zero after the comma, because [100,200] is a usual list.
	groupedByComma = regexp.MustCompile(`^[1-9]\d{0,2},0\d\d(,\d{3})*\b`)
	// groupedByPoint needs only zeros after the point, because a whole number refuses other fractions.
	groupedByPoint = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}\.000$`)
)

// SplitNumber explains a text that begins like 1,000. It returns "" for others.
func SplitNumber(text string) string {
	number := groupedByComma.FindString(text)
	if number == "" {
		return ""
	}
	count := "two"
	if strings.Count(number, ",") > 1 {
		count = "several"
	}
	return fmt.Sprintf("%s is %s numbers; write %s", number, count, strings.ReplaceAll(number, ",", ""))
}

// splitNumberAt is SplitNumber for a child of […] or {…}, and the children that follow it without a space.
func splitNumberAt(parent *yaml.Node, i int) string {
	const maxPieces = 14 // 64 bits have seven groups, and in a mapping each has an empty value
	last := parent.Content[i]
	if parent.Style&yaml.FlowStyle == 0 || last.Style != 0 {
		return ""
	}
	text := last.Value
	for _, next := range parent.Content[i+1 : min(i+maxPieces, len(parent.Content))] {
		if next.Value == "" {
			continue
		}
		followsComma := next.Line == last.Line && next.Column == last.Column+len(last.Value)+1
		if next.Style != 0 || !followsComma {
			break
		}
		text, last = text+","+next.Value, next
	}
	return SplitNumber(strings.TrimLeft(text, "+-"))
}

// doubtSplitNumber warns of a child that is the first piece of a number.
func (r *proofreader) doubtSplitNumber(parent *yaml.Node, i int, at *Path) {
	y := parent.Content[i]
	if detail := splitNumberAt(parent, i); detail != "" {
		r.doubt(y, problemAt(Mark{Line: y.Line, Column: y.Column}, at, "%s", detail))
	}
}

// RefusePoint adds a problem for a number like 1.000. It is for the review of places that want a whole number.
func (c Cursor) RefusePoint() {
	if !c.Here() || !groupedByPoint.MatchString(c.Node.written) {
		return
	}
	whole, fraction, _ := strings.Cut(c.Node.written, ".")
	c.Fail(Invalid, "%s is %s, because the point begins a fraction; write %s or %[2]s", c.Node.written, whole, whole+fraction)
}
