package sql

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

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
	aliases := map[string]bool{} // tools make them from values
	ast.Walk(s.tree, func(n ast.Node) bool {
		if c, ok := n.(*ast.ResultColumn); ok && c.Alias != nil {
			aliases[strings.ToLower(c.Alias.Name)] = true
		}
		return true
	})
	var text strings.Builder
	last := "("
	for i, t := range s.tokens {
		word := strings.ToLower(t.text)
		switch {
		case last == "by" && len(word) == 1: // the position of a column
		case strings.IndexByte("'?0123456789", word[0]) >= 0, word == "true", word == "false":
			word = "?"
		case strings.IndexByte("\"`[", word[0]) >= 0, aliases[word] && (i+1 == len(s.tokens) || s.tokens[i+1].text != "("):
			if _, column := s.kindsByName[unquoted(word)]; !column && s.mentions[unquoted(word)] == 0 {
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

// Used returns what the statement has used so far. Its budget is its limits of rows and memory.
func (r *Rows) Used() program.Usage {
	u := program.Usage{Rows: r.run.rowsRead, Share: float64(r.run.wanted) / spillBytes}
	if r.run.MaxRows > 0 {
		u.Share = max(u.Share, float64(u.Rows)/float64(r.run.MaxRows))
	}
	u.Share = min(u.Share, 1)
	return u
}
