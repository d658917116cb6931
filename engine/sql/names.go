package sql

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"
	"golang.org/x/text/unicode/norm"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// names are the places where a statement names tables, or those where it names columns.
type names struct {
	all     []*ast.Ident
	defined map[string]bool // by the statement, as an alias or in WITH
}

func (n *names) add(defines bool, list ...*ast.Ident) {
	for _, name := range list {
		if name != nil {
			n.all = append(n.all, name)
			n.defined[lower(name)] = n.defined[lower(name)] || defines
		}
	}
}

// namesIn returns the names in a statement. A prefix is the "us" of us.invoices.
func namesIn(tree ast.Node) (prefixes []*ast.Ident, tables, columns names) {
	tables.defined, columns.defined = map[string]bool{}, map[string]bool{}
	placed := map[*ast.Ident]bool{} // not a reference to a column
	place := func(in *names, defines bool, list ...*ast.Ident) {
		for _, name := range list {
			if placed[name] = true; in != nil {
				in.add(defines, name)
			}
		}
	}
	prefix := func(name *ast.Ident) {
		if place(nil, false, name); name != nil {
			prefixes = append(prefixes, name)
		}
	}
	ast.Walk(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.QualifiedName:
			prefix(n.Schema)
			place(&tables, false, n.Name)
		case *ast.QualifiedRef:
			if place(&tables, false, n.Parts[len(n.Parts)-2]); len(n.Parts) == 3 {
				prefix(n.Parts[0])
			}
		case *ast.Star:
			place(&tables, false, n.Table)
		case *ast.TableRef:
			place(&tables, true, n.Alias)
			place(nil, false, n.IndexedBy)
		case *ast.CTE:
			place(&tables, true, n.Name)
			place(&columns, true, n.Columns...)
		case *ast.ResultColumn:
			place(&columns, true, n.Alias)
		case *ast.FuncCall:
			place(nil, false, n.Name)
		case *ast.LikeExpr:
			place(nil, false, n.Op)
		case *ast.CollateExpr:
			place(nil, false, n.Name)
		case *ast.WindowDef:
			place(nil, false, n.Name, n.Base)
		case *ast.Ident:
			if !placed[n] {
				columns.add(false, n)
			}
		}
		return true
	})
	return prefixes, tables, columns
}

// checkPrefixes refuses the tables of other groups. SQLite finds a virtual table under any prefix.
func (s *statement) checkPrefixes(group string) error {
	for _, prefix := range s.prefixes {
		if lower(prefix) != "main" && (group == "" || !strings.EqualFold(prefix.Name, group)) {
			return refusal(404, program.CodeUnknownTable,
				"the prefix %.100q is not this group: a statement reads only one group, so send it to that one, or remove the prefix", prefix.Name)
		}
	}
	return nil
}

var (
	plainLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l")
	ornaments    = regexp.MustCompile(`[^\p{L}\p{N}]+`) // letters of other scripts stay, because they may tell two names apart
)

// essence returns what is left of a name in every spelling, also in the one that an import gives it.
func essence(name string) string {
	return ornaments.ReplaceAllString(plainLetters.Replace(strings.ToLower(norm.NFKD.String(name))), "")
}

// respell returns the schema's name for each name that has another spelling, such as InvoiceLine for
// invoice_line. A name changes at all its places, so the statement means what it meant in a database
// with that spelling. kind is the word that an import puts before a name that begins with a digit.
func (n *names) respell(kind string, known []string, changes *edits) (map[string]string, error) {
	byEssence, isKnown := map[string][]string{}, map[string]bool{}
	for _, name := range known {
		if key := essence(name); !isKnown[name] {
			byEssence[key], isKnown[name] = append(byEssence[key], name), true
		}
	}
	renamed := map[string]string{}
	for _, name := range n.all {
		written, key := lower(name), essence(name.Name)
		if key != "" && key[0] <= '9' {
			key = kind + key
		}
		matches := byEssence[key]
		if kind == "table" && strings.HasPrefix(written, writtenPrefix) && isKnown[written[len(writtenPrefix):]] {
			continue
		}
		if len(matches) == 0 || isKnown[name.Name] || written == schema.RevisionField || len(matches) == 1 && isKnown[written] {
			continue
		}
		// An import numbers the second of two names that it would spell alike.
		if len(matches) > 1 || isKnown[matches[0]+"_2"] {
			if n.defined[written] {
				continue
			}
			return nil, invalid("%.100s may mean more than one %s: write the name as lockstep schema show has it", name.Name, kind)
		}
		switch defined, used := n.defined[matches[0]]; {
		case used && n.defined[written]: // the statement tells the two apart
		case defined: // its own name must not hide the schema's
			renamed[written], renamed[matches[0]] = matches[0], matches[0]+" (alias)"
		default:
			renamed[written] = matches[0]
		}
	}
	for _, name := range n.all {
		if to := renamed[lower(name)]; to != "" {
			changes.replace(name, " "+sqlite3.QuoteIdentifier(to)+" ")
		}
	}
	return renamed, nil
}

// respell returns the edits that give a statement the schema's names. restore gives the columns of its
// result the names that the author wrote.
func (c *conn) respell(s *statement) (changes edits, restore func([]string), err error) {
	var known []string
	prefixes, tables, columns := namesIn(s.tree)
	for _, prefix := range prefixes { // SQLite knows bank.accounts.id only as main.accounts.id
		changes.replace(prefix, " main")
	}
	for _, t := range c.schema.Tables {
		known = append(known, t.Name)
	}
	renamed, err := tables.respell("table", append(known, tableFunctions...), &changes)
	if err != nil {
		return nil, nil, err
	}
	known = nil
	for name := range tables.defined {
		if to := renamed[name]; to != "" {
			name = to
		}
		if t := c.table(name); t != nil {
			if _, err := c.run.filter(t); err != nil && !tables.defined[name] { // only readers learn about its columns
				return nil, nil, err
			}
			for _, column := range t.Columns {
				known = append(known, column.Name)
			}
			for _, old := range t.RowType.Shape.Aliases {
				known = append(known, old.Name)
			}
		} else if slices.Contains(tableFunctions, name) {
			known = append(known, jsonColumns...)
		}
	}
	if renamed, err = columns.respell("column", known, &changes); err != nil {
		return nil, nil, err
	}
	return changes, func(result []string) { s.restoreNames(result, columns, renamed) }, nil
}

func (s *statement) restoreNames(result []string, columns names, renamed map[string]string) {
	aliases := map[string]string{} // a * may pass them on
	for _, name := range slices.Backward(columns.all) {
		if columns.defined[lower(name)] {
			aliases[renamed[lower(name)]] = name.Name
		}
	}
	for i, name := range result {
		if written, ok := aliases[name]; ok && name != "" {
			result[i] = written
		}
	}
	q, ok := s.tree.Cores[0].(*ast.SelectQuery)
	if !ok {
		return
	}
	isStar := func(c *ast.ResultColumn) bool { _, ok := c.Expr.(*ast.Star); return ok }
	for i := 0; i < len(q.Columns) && !isStar(q.Columns[i]); i++ {
		result[i] = nameOf(q.Columns[i], s.text)
	}
	for i := 1; i <= len(q.Columns) && !isStar(q.Columns[len(q.Columns)-i]); i++ {
		result[len(result)-i] = nameOf(q.Columns[len(q.Columns)-i], s.text)
	}
}
