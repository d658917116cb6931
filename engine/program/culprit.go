package program

import (
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// From lang.EvolutionVersion on, these texts introduce additions to the system's messages.
const (
	positionIntro = " (at position "
	valuesIntro   = "; the row has "
)

// Limits of the values in a message, in bytes.
const (
	maxValueInText  = 100
	maxValuesInText = 400
)

// culprit is what a run knows about the row that caused an abort.
type culprit struct {
	ownMessage bool          // the user wrote the message, so nothing is added
	positions  []int         // in the enclosing each steps, innermost first
	table      *schema.Table // nil unless a rule of the table rejected row
	row        value.Value
	stored     bool     // the state has the row until the transaction is undone
	within     *Program // the outermost called procedure, if it aborted in one
}

// failed returns the abort of a check or a require step. If the user gave no message, or it
// fails, the abort has the fallback, because the code matters more.
func (r *run) failed(code, at string, message *lang.Expr, fallback string) *Abort {
	if message != nil {
		if v, fault := message.Eval(r.f); fault == nil && v.Kind() == value.String {
			return &Abort{Code: code, Step: at, Message: clip(v.Str()), culprit: culprit{ownMessage: true}}
		}
	}
	return &Abort{Code: code, Step: at, Message: clip(fallback)}
}

// atPosition records the element that an each step had reached. a may be nil.
func (a *Abort) atPosition(i int) *Abort {
	if a != nil {
		a.positions = append(a.positions, i)
	}
	return a
}

// namePosition adds the positions in each steps to the message. a may be nil.
func (p *Program) namePosition(a *Abort) {
	if a == nil || !p.namesRows || a.ownMessage || len(a.positions) == 0 {
		return
	}
	var list []string
	for _, i := range slices.Backward(a.positions) {
		list = append(list, strconv.Itoa(i))
	}
	a.extend(positionIntro + strings.Join(list, ", then ") + " in each)")
}

// NameValues adds the values that a check or a unique index rejected to the message. They may
// come from any table of the program, so sees must allow all of them. A caller's own steps read
// only what it may see, but the procedures that they call don't. Call it directly after Run.
func (p *Program) NameValues(a *Abort, sees func(table string) bool) {
	if !p.namesRows || a.ownMessage || a.table == nil || len(a.Columns) == 0 {
		return
	}
	if p.Name == "" {
		p = a.within
	}
	hidden := func(u Use) bool { return u.Table != "" && !sees(u.Table) }
	if p != nil && (slices.ContainsFunc(p.uses, hidden) || !sees(a.table.Name)) { // set_null writes tables that no step names
		return
	}
	var list []string
	for _, name := range a.Columns {
		if c, ok := a.table.Column(name); ok {
			list = append(list, name+" = "+clipTo(string(value.AppendJSON(nil, a.row.Field(c))), maxValueInText))
		}
	}
	a.extend(valuesIntro + clipTo(strings.Join(list, ", "), maxValuesInText))
}

// extend appends to the message. It shortens the message first if both would not fit.
func (a *Abort) extend(text string) {
	text = clipTo(text, maxMessage/2)
	a.Message = clipTo(a.Message, maxMessage-len(text)) + text
}

// Extends reports whether a message is base followed by a position or values.
func Extends(message, base string) bool {
	return strings.HasPrefix(message, base+positionIntro) || strings.HasPrefix(message, base+valuesIntro)
}
