package schema

import (
	"fmt"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// proposedFrom returns a from for a changed column, in quotes, and what its user should know about it.
func proposedFrom(col, was *Column) string {
	old, note := "old."+was.Name, ""
	from, to := was.Type.Kind, col.Type.Kind
	text := converted(old, from, to)
	if to == lang.KDecimal && (from == lang.KDouble || from == lang.KDuration) {
		text = fmt.Sprintf("round(%s, %d, 'half_even')", text, col.Scale)
	}
	if isTime(from) && isNumber(to) || isNumber(from) && isTime(to) {
		note = ", where the number counts seconds"
	}
	if was.Optional && !col.Optional {
		filler := fillers[to]
		if len(col.OneOf) > 0 {
			first := prose.Quote(string(value.AppendText(nil, col.OneOf[0])))
			filler = converted("'"+strings.ReplaceAll(first[1:len(first)-1], "'", `\'`)+"'", lang.KString, to)
		}
		text, note = old+" == null ? "+filler+" : "+text, note+", with your own value for null"
	}
	for was.from.node != nil && isWrapped(was.from.node.Text, text) {
		text = "dyn(" + text + ")" // an earlier from doesn't run again
	}
	return prose.Quote(text) + note
}

// isWrapped reports whether an expression is another one within any number of calls of dyn.
func isWrapped(outer, inner string) bool {
	outer, inner = withoutSpaces(outer), withoutSpaces(inner)
	for len(inner) < len(outer) {
		inner = "dyn(" + inner + ")"
	}
	return inner == outer
}

// FromToRequire returns a from that makes an optional column required, in quotes and with a note for its user.
func (c *Column) FromToRequire() string {
	required := *c
	required.Optional = false
	return proposedFrom(&required, c)
}

// howToRepeat says what makes the from of a column run again.
func (t *Table) howToRepeat(column string) string {
	if t.language < lang.UpkeepVersion {
		return "change its text"
	}
	at, _ := t.Column(column)
	return fmt.Sprintf("set again: %d", t.Columns[at].from.again+1)
}

var fillers = map[lang.Kind]string{
	lang.KBool: "false", lang.KInt: "0", lang.KUint: "0u", lang.KDouble: "0.0", lang.KDecimal: "decimal(0)", lang.KString: "''", lang.KBytes: "b''",
	lang.KTimestamp: "timestamp(0)", lang.KDate: "date('1970-01-01')", lang.KDuration: "duration('0s')", lang.KJSON: "dyn({})",
}

func isNumber(k lang.Kind) bool {
	return k == lang.KInt || k == lang.KUint || k == lang.KDouble || k == lang.KDecimal
}

func isTime(k lang.Kind) bool { return k == lang.KTimestamp || k == lang.KDate || k == lang.KDuration }

// converted returns an expression that converts x. Types without a direct conversion pass through a third.
func converted(x string, from, to lang.Kind) string {
	through := func(k lang.Kind) string { return converted(converted(x, from, k), k, to) }
	switch {
	case from == to, to == lang.KJSON:
		return x
	case from == lang.KString, to == lang.KString, from == lang.KJSON && to != lang.KDecimal:
	case from == lang.KBytes, to == lang.KBytes, to == lang.KDecimal && (from == lang.KDouble || from == lang.KJSON):
		return through(lang.KString)
	case from == lang.KBool:
		return converted("("+x+" ? 1 : 0)", lang.KInt, to)
	case to == lang.KBool: // != would turn null into true
		return "math.abs(" + converted(x, from, lang.KDouble) + ") > 0.0"
	case from == lang.KDate:
		return converted(x+".startOfDay('UTC')", lang.KTimestamp, to)
	case to == lang.KDate:
		return "date(" + converted(x, from, lang.KTimestamp) + ", 'UTC')"
	case from == lang.KDuration && (to == lang.KDouble || to == lang.KDecimal):
		return converted("string("+x+").replace('s', '')", lang.KString, to)
	case from == lang.KDuration:
		return converted(x+".getSeconds()", lang.KInt, to)
	case to == lang.KDuration && isNumber(from):
		return "duration(string(" + x + ") + 's')"
	case from != lang.KInt && to != lang.KInt && (isTime(from) || isTime(to) || from == lang.KDecimal && to == lang.KUint):
		return through(lang.KInt)
	}
	return to.String() + "(" + x + ")"
}
