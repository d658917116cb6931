package engine

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// A conversion or a new type may change what values mean, as from cents to a decimal. Only rows are
// converted, so a plan names everything else in the group that may have old values.

func usesTable(p *program.Program, t *schema.Table) bool {
	return slices.ContainsFunc(p.Uses(), func(u program.Use) bool { return u.Table == t.Name })
}

// oldParams says how a call that fits the next schema may be misread there, or returns "".
func oldParams(d *timer.Delayed, old, next *program.Compiled, revalued []schema.Revalued) string {
	i, existed := old.Procedure(d.Procedure)
	j, exists := next.Procedure(d.Procedure)
	if !existed || !exists || d.Row != nil {
		return ""
	}
	typeOf := func(p *program.Program) lang.Type { return lang.Type{Kind: lang.KObject, Object: p.ParamsType} }
	find := func(what func(path string, was, is lang.Type) string) string {
		return findInParams("", d.Params, typeOf(old.Procs[i]), typeOf(next.Procs[j]), what)
	}
	const remedy = "; if the value's meaning changes, keep the procedure for such calls and add another one, or forget them"
	if what := find(func(path string, was, is lang.Type) string {
		if was.Kind == is.Kind || is.Kind == lang.KJSON && was.Kind != lang.KDecimal { // which JSON has as text
			return ""
		}
		return fmt.Sprintf("will pass %s as %s instead of %s, without a conversion", path, is.Kind, was.Kind)
	}); what != "" {
		return what + remedy
	}
	return find(func(_ string, was, _ lang.Type) string {
		for _, c := range revalued {
			if (was.Kind == c.Column.Type.Kind || was.Kind == lang.KJSON) && usesTable(old.Procs[i], c.Table) {
				return fmt.Sprintf("may have old values of %s, because params aren't converted", c) + remedy
			}
		}
		return ""
	})
}

// findInParams returns the first text that what has for a part of v, given that part's old and new type.
func findInParams(path string, v value.Value, was, is lang.Type, what func(path string, was, is lang.Type) string) (found string) {
	switch {
	case v.IsNull():
	case was.Kind == lang.KList && is.Kind == lang.KList && v.Kind() == value.List:
		for i := 0; found == "" && i < len(v.Elems()); i++ {
			found = findInParams(path, v.Elems()[i], *was.Elem, *is.Elem, what)
		}
	case was.Kind == lang.KObject && is.Kind == lang.KObject && v.Kind() == value.Map:
		for i := 0; found == "" && i < len(v.Elems()); i++ {
			name := v.Keys()[i].Str()
			_, from, _ := was.Object.Field(name)
			_, to, _ := is.Object.Field(name)
			found = findInParams(path+"."+name, v.Elems()[i], from, to, what)
		}
	default:
		found = what(strings.TrimPrefix(path, "."), was, is)
	}
	return found
}

// planOldMessages names the topics that have a field with the name of a converted column, or share a
// procedure with its table. The others that can hold its values are risks, because clients append too.
func (v *View) planOldMessages(to *Rehearsal) error {
	for _, t := range v.compiled.Topics {
		at := slices.IndexFunc(to.Plan.Revalued, func(c schema.Revalued) bool {
			return t.Value.Kind == lang.KObject && slices.Contains(t.Value.Object.Shape.Fields, c.Column.Name) ||
				slices.ContainsFunc(v.compiled.Procs, func(p *program.Program) bool {
					return usesTable(p, c.Table) && slices.ContainsFunc(p.Uses(), func(u program.Use) bool { return u.Topic == t.Name })
				})
		})
		possible := slices.IndexFunc(to.Plan.Revalued, func(c schema.Revalued) bool { return canHold(t.Value, c.Column.Type.Kind) })
		if at < 0 && possible < 0 || to.Next.TopicByID(t.ID) == nil {
			continue
		}
		status, err := v.Topics().Topic(t.Name)
		if err != nil {
			return err
		}
		if status.Messages > 0 && at < 0 {
			to.Plan.Risk(schema.OnTopic, "topics."+t.Name,
				"its messages aren't converted; if they have values of %s, let its consumers finish first", to.Plan.Revalued[possible])
		} else if status.Messages > 0 {
			to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnTopic, Name: t.Name, Count: status.Messages, Detail: fmt.Sprintf(
				"the messages of the topic %s may have old values of %s, because they aren't converted; let its consumers finish first, or emit new values to another topic", t.Name, to.Plan.Revalued[at])})
		}
	}
	return nil
}

func canHold(t lang.Type, kind lang.Kind) bool {
	return t.Kind == kind || t.Kind == lang.KJSON || kind == lang.KJSON || t.Elem != nil && canHold(*t.Elem, kind) ||
		t.Object != nil && slices.ContainsFunc(t.Object.Fields, func(field lang.Type) bool { return canHold(field, kind) })
}

// planOldSchedules notes the values that schedules still give to the procedures of a converted table.
func (v *View) planOldSchedules(to *Rehearsal) {
	for _, s := range v.compiled.Schedules {
		params := func(c *program.Compiled) tree.Cursor {
			return c.Doc.Cursor(&tree.Problems{}).Field("schedules").Field(s.Name).Field("params")
		}
		at, _ := v.compiled.Procedure(s.Procedure())
		called := v.compiled.Procs[at]
		for _, param := range params(v.compiled).Entries() {
			_, t, _ := called.ParamsType.Field(param.Key)
			i := slices.IndexFunc(to.Plan.Revalued, func(c schema.Revalued) bool { return c.Column.Type.Kind == t.Kind && usesTable(called, c.Table) })
			if next := params(to.Next).Field(param.Key); i >= 0 && next.Here() && slices.Equal(next.Node.AppendCanonical(nil), param.Value.Node.AppendCanonical(nil)) {
				to.Plan.Risk(schema.OnSchedule, next.Path.String(),
					"it stays the same although %s is converted; check that it fits the new values", to.Plan.Revalued[i])
			}
		}
	}
}

// missedConversions returns the columns that were converted since a drop: for a column, those of its table.
func (d *drop) missedConversions(present *schema.Schema) (names []string) {
	for _, c := range present.Layout.History.Conversions {
		if table, column := c.ColumnIn(present); table != "" && !c.Cast && c.Revision >= d.revision && (d.Column == "" || c.Table == d.Table.ID) {
			names = append(names, table+"."+column)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
