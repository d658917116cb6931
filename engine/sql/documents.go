package sql

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// A json column keeps a document, not its text: SQLite sees sorted names and no spaces. So whatever is compared with
// the column gets the text that the column would have, if that value were written into it.

// compareDocuments adapts a comparison with a document, and reports whether it is one. Its arguments are those of compare.
func (a *analysis) compareDocuments(ordered bool, list []operand, keep bool) bool {
	if len(list) < 2 {
		return false
	}
	isOther := func(o operand) bool { return !o.document }
	isAmongDocuments := !slices.ContainsFunc(list[1:], isOther)
	if isOther(list[0]) && !isAmongDocuments {
		return false
	}
	if union(list).comparedKind() != lang.KNull && !union(list).only(fromJSON|fromString|anyGiven|fromNumber) {
		return false // another type has its own rules for text from JSON
	}
	if keep && (ordered || !list[0].isOnlyDocument()) { // it would return the converted text
		return false
	}
	hasColumn := slices.ContainsFunc(list, func(o operand) bool { return o.document && o.column != "" })
	c := conversion{kind: lang.KJSON, digits: hasColumn || !ordered} // SQLite would give the column text too
	isNumeric := func(o operand) bool { return o.has(fromNumber) && (ordered || o.column != "") }
	if slices.ContainsFunc(list, isNumeric) { // beside such a column, SQLite reads the document as a number, and uses its index
		return false
	}
	for _, o := range list {
		if !o.isOnlyDocument() {
			a.asDocument(o, c)
		}
	}
	return true
}

func (f form) isOnlyDocument() bool { return f.document && f.origin == fromJSON }

func (a *analysis) asDocument(o operand, c conversion) {
	if p, ok := o.node.(*ast.BindParam); ok {
		a.documentUses[p.Number]++
	}
	word, isWord := o.node.(*ast.Ident)
	if isWord && o.only(fromNumberLiteral) && slices.Contains([]string{"true", "false"}, strings.ToLower(word.Raw)) {
		a.edits.replace(word, " '"+strings.ToLower(word.Raw)+"' ") // SQLite has only 1 and 0
		return
	}
	a.convert(o, c)
}

// document returns the text of a json column with this value. It returns null if no column has it.
func (c *conversion) document(v value.Value) value.Value {
	var text []byte
	switch {
	case v.Kind() == value.String:
		text = []byte(v.Str())
	case v.Kind() == value.Int && c.digits:
		text = strconv.AppendInt(nil, v.Int(), 10)
	case v.Kind() == value.Double && c.digits:
		text = strconv.AppendFloat(nil, v.Double(), 'g', -1, 64)
	}
	parsed, err := value.FromJSON(text)
	if err != nil || parsed.IsNull() {
		return value.Value{}
	}
	return value.OfString(string(value.AppendRawJSON(nil, parsed)))
}

// spellBools gives JSON's words to the parameters that are bools for documents. asJSON and uses count by their numbers.
func spellBools(args []value.Value, asJSON, uses map[int]int) error {
	for i, v := range args {
		switch count := asJSON[i+1]; {
		case count == 0 || v.Kind() != value.Bool:
		case count < uses[i+1]:
			return invalid("parameter %d is a bool for a json column, and a number in its other uses: send it as two parameters", i+1)
		default:
			args[i] = value.OfString(strconv.FormatBool(v.Bool()))
		}
	}
	return nil
}
