package sql

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/program"
)

// maxShapeBytes is enough to recognize a statement.
const maxShapeBytes = 1000

// These find what makes equal statements look different once their literals are gone.
var (
	numberPieces = regexp.MustCompile(`(\(|[,<>=] |\b(?:select|and|between|when|then|else|limit) )(?:[-+] )?(?:\.|x )?\?`)
	valueList    = regexp.MustCompile(`\bin ?\(\?(?:, \?)*\)`)
)

// Shape returns the statement in lower case, without comments, and with ? for each value. Statements
// that differ only in these have the same shape. It is empty for an explanation, which runs nothing.
// Call it before Close.
func (r *Rows) Shape() string {
	s := r.run.statement
	if s.shape == "" && !r.run.explain {
		s.shape = s.findShape()
	}
	return s.shape
}

func (s *statement) findShape() string {
	return shapeOf(s.tree, s.tokens, func(name string) bool {
		_, column := s.kindsByName[name]
		return column || s.mentions[name] > 0
	})
}

// shapeOf keeps an alias or a word in quotes only if it is known as a table or column.
func shapeOf(tree ast.Node, list []token, known func(name string) bool) string {
	aliases := map[string]bool{} // tools make them from values
	ast.Walk(tree, func(n ast.Node) bool {
		if c, ok := n.(*ast.ResultColumn); ok && c.Alias != nil {
			aliases[strings.ToLower(c.Alias.Name)] = true
		}
		return true
	})
	var text strings.Builder
	last := "("
	for i, t := range list {
		word := strings.ToLower(t.text)
		switch {
		case last == "by" && len(word) == 1: // the position of a column
		case strings.IndexByte("'?0123456789", word[0]) >= 0, word == "true", word == "false":
			word = "?"
		case strings.IndexByte("\"`[", word[0]) >= 0, aliases[word] && (i+1 == len(list) || list[i+1].text != "("):
			if !known(unquoted(word)) {
				word = `"?"`
			}
		}
		call := word == "(" && 'a' <= last[0] && last[0] <= 'z' && !strings.Contains(" select from join on where and or not in as exists over ", " "+last+" ")
		if !call && last != "(" && last != "." && word != ")" && word != "," && (word != "." || strings.ContainsAny(last, ",<>=")) {
			text.WriteByte(' ')
		}
		text.WriteString(word)
		last = word
	}
	shape := valueList.ReplaceAllString(numberPieces.ReplaceAllString(text.String(), "$1?"), "in (…)")
	if len(shape) > maxShapeBytes { // the hash tells it from others with the same beginning
		shape = fmt.Sprintf("%s … %.4x", strings.ToValidUTF8(shape[:maxShapeBytes], ""), sha256.Sum256([]byte(shape)))
	}
	return shape
}

// withFirstRow leaves out the later rows of an INSERT, or each number of rows would have its own shape.
func withFirstRow(list []token) []token {
	values := slices.IndexFunc(list, func(t token) bool { return t.open < 0 && strings.EqualFold(t.text, "values") })
	if values < 0 {
		return list
	}
	rows := list[values+1:]
	end := slices.IndexFunc(rows, func(t token) bool { return t.open < 0 && t.text != "(" && t.text != "," })
	if end < 0 {
		end = len(rows)
	}
	comma := slices.IndexFunc(rows[:end], func(t token) bool { return t.open < 0 && t.text == "," })
	if comma < 0 {
		return list
	}
	return slices.Concat(list[:values+1], rows[:comma+1], []token{{text: "…"}}, rows[end:])
}

// findShape ignores underscores when it looks for a name, because "firstName" may mean first_name.
func (w *writer) findShape(list []token) string {
	known := sync.OnceValue(w.knownNames) // most statements have no quotes or aliases
	return shapeOf(w.tree, withFirstRow(list), func(name string) bool { return known()[withoutUnderscores(name)] })
}

// knownNames returns the names of the statement's tables and of their columns, without underscores.
func (w *writer) knownNames() map[string]bool {
	known := map[string]bool{}
	for _, table := range nodesIn[*ast.QualifiedName](w.tree) {
		known[withoutUnderscores(lower(table.Name))] = true
	}
	for _, t := range w.conn.schema.Tables {
		if t == w.table || known[withoutUnderscores(t.Name)] {
			for _, column := range t.RowType.Shape.Fields {
				known[withoutUnderscores(column)] = true
			}
		}
	}
	return known
}

func withoutUnderscores(name string) string { return strings.ReplaceAll(name, "_", "") }

// Used returns what the statement has used so far. Its budget is its limits of rows and memory.
func (r *Rows) Used() program.Usage {
	u := program.Usage{Rows: r.run.rowsRead, Share: float64(r.run.wanted) / spillBytes}
	if r.run.MaxRows > 0 {
		u.Share = max(u.Share, float64(u.Rows)/float64(r.run.MaxRows))
	}
	u.Share = min(u.Share, 1)
	return u
}
