package program

import (
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// Mistakes lists the text that compiles, but from which a wrong result or a loss can follow without an abort.
// A node refuses it on its way to a log. What a log already has keeps its meaning, so no outcome depends on this.
func Mistakes(c *Compiled) []schema.Problem { return c.mistakes().List() }

func (c *Compiled) mistakes() *tree.Problems {
	ps := &c.Doc.Review(nil).Mistakes
	top := c.Doc.Cursor(ps)
	c.reviewAll(&reviews{schema: c, top: top, meter: &lang.Meter{Limit: constantsCost}, forMistakes: true})
	for _, p := range c.Procs {
		addAll(ps, p.mistakes)
	}
	for _, s := range c.Schedules {
		addAll(ps, s.mistakes)
		for _, param := range top.Field("schedules").Field(s.Name).Field("params").Entries() {
			uses, _ := c.env.Outline(written(param.Value))
			if s.Over != nil && !uses.Names("row") && s.Over.hidesKey(param.Key) != "" {
				param.Value.Fail(tree.Invalid, "%s", s.Over.hidesKey(param.Key))
			}
		}
	}
	if c.Language < lang.SafetyVersion { // afterwards, they abort
		addAll(ps, CutTotals(c))
	}
	return ps
}

// NewMistakes divides the Mistakes of a schema into those that it adds, and those that it keeps from the
// present one, which may be nil. A stored mistake holds up no other change, but excuses no copy of itself.
func NewMistakes(present, next *Compiled) (added, kept []schema.Problem) {
	if present == nil {
		return Mistakes(next), nil
	}
	if next.Language >= lang.SafetyVersion && present.Language < lang.SafetyVersion {
		return switchMistakes(next), nil
	}
	found := next.mistakes().All()
	stored := map[string]int{}
	if len(found) > 0 {
		for _, p := range present.mistakes().All() {
			stored[present.textAt(p)]++
		}
	}
	var fresh, old tree.Problems
	for _, p := range found {
		if text := next.textAt(p); stored[text] > 0 {
			stored[text]--
			old.Add(p)
		} else {
			fresh.Add(p)
		}
	}
	addAll(&fresh, schema.SharedRandomDefaults(present.Schema, next.Schema))
	return fresh.List(), old.List()
}

// switchMistakes lists the edits that a switch to lang.SafetyVersion needs. The switch changes what a total
// over a cut scan does, so its author must say what it means.
func switchMistakes(next *Compiled) []schema.Problem {
	ps := next.mistakes()
	for _, p := range CutTotals(next) {
		p.Detail += ", or remove the limit"
		ps.Add(p)
	}
	return ps.List()
}

// textAt returns the part of the document that has a problem. Unlike its place, that stays when steps move.
func (c *Compiled) textAt(p schema.Problem) string {
	at := c.Doc.Cursor(nil)
	for key := range strings.SplitSeq(strings.TrimPrefix(p.JSONPointer, "/"), "/") {
		next := at.Field(key)
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(at.Elements()) {
			next = at.Elements()[i]
		}
		if !next.Here() {
			break
		}
		at = next
	}
	return written(at)
}

// refuseUndeclaredTopic finds a message that no consumer can get. A schema without topics has only the feed.
func (r *review) refuseUndeclaredTopic(kind string, body tree.Cursor) {
	name := written(body.Field("topic"))
	if kind == "emit" && len(r.schema.Topics) > 0 && r.schema.Topic(name) == nil {
		body.Field("topic").Fail(tree.Invalid, "the schema declares topics, but not %q, so no consumer would get this message; "+
			"correct the name, or declare the topic, whose messages go to the change feed too", name)
	}
}

// refusePoints finds numbers like 1.000 where a step wants a whole number.
func (r *review) refusePoints(kind string, body tree.Cursor) {
	check := func(at tree.Cursor, want lang.Type) {
		if want.Kind == lang.KInt || want.Kind == lang.KUint {
			at.RefusePoint()
		}
	}
	body.Field("limit").RefusePoint()
	calleeField := map[string]string{"call": "procedure", "later": "call"}[kind]
	if at, calls := r.schema.Procedure(written(body.Field(calleeField))); calls {
		for _, param := range r.schema.Procs[at].Params {
			check(body.Field("params").Field(param.Name), param.Type)
		}
	}
	t := r.schema.Table(written(body.Field("table")))
	if t == nil {
		return
	}
	for _, col := range t.Columns {
		check(body.Field("row").Field(col.Name), col.Type)
		check(body.Field("set").Field(col.Name), col.Type)
	}
	order := t.Key
	if x := t.Index(written(body.Field("index"))); x != nil {
		order = slices.Concat(x.Columns, t.Key)
	}
	checkParts := func(field string, first int) (next int) {
		for _, part := range body.Field(field).Elements() {
			if first < len(order) {
				check(part, t.Columns[order[first]].Type)
			}
			first++
		}
		return first
	}
	checkParts("key", 0)
	afterPrefix := checkParts("prefix", 0)
	checkParts("from", afterPrefix)
	checkParts("to", afterPrefix)
}
