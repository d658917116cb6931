package access

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// cascades checks a caller's own delete step for the tables that it can change through references.
// The answer doesn't depend on their rows, and so says nothing about them.
func (p *Pass) cascades(caller string, use program.Use, list []*rights) *program.Abort {
	if use.Deletes == nil {
		return nil
	}
	for _, t := range use.Deletes.Cascades() {
		g := gateOf(list, t.Name)
		if !g.writes() {
			return refuse(use.Step, caller+" may not write to "+t.Name+", which a delete in "+use.Table+" changes through on_delete")
		}
		p.limit(t.Name, g)
	}
	return nil
}

// Referring refuses a row that on_delete would change against the caller's conditions. It does so
// before a check can quote the row, and without its key. Hidden rows restrict like any other.
func (g *guarded) Referring(f *schema.ForeignKey, key []value.Value, visit func(value.Value) bool) error {
	may := g.pass.gates[f.Table.Name]
	if !may.protects() || f.OnDelete == schema.Restrict {
		return g.State.Referring(f, key, visit)
	}
	var failed error
	err := g.State.Referring(f, key, func(row value.Value) (ok bool) {
		if ok, failed = g.pass.mayWrite(may, row); failed == nil && !ok {
			failed = refuse(Step, "the delete would change a row of "+f.Table.Name+" that the caller may not write")
		}
		return failed == nil && visit(row)
	})
	return cmp.Or(err, failed)
}

// lostDeletes describes the deletes that a new on_delete takes from the role.
func (r *Role) lostDeletes(old, next *program.Compiled) (sentences []string) {
	barrier := func(s *program.Compiled, t *schema.Table) *schema.Table {
		for _, reached := range t.Cascades() {
			if !slices.ContainsFunc(r.Write, func(w Rule) bool { return !w.Topic && (w.Name == All || s.Table(w.Name) == reached) }) {
				return reached
			}
		}
		return nil
	}
	for _, rule := range r.Write {
		was, is := old.Table(rule.Name), next.Table(rule.Name)
		if rule.Topic || was == nil || is == nil || barrier(old, was) != nil {
			continue
		}
		if t := barrier(next, is); t != nil {
			sentences = append(sentences, fmt.Sprintf("the role %s will not permit deletes in %s, because on_delete changes %s; let it write there too, or delete in a procedure", r.Name, is.Name, t.Name))
		}
	}
	return slices.Compact(sentences)
}
