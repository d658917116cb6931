package access

import (
	"fmt"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
)

// Warnings lists what is odd about the role in a schema, but is no Breach. Each starts with a place in
// the schema, and calls the role by a title. upkeep is that of Judge.WithUpkeep.
func (r *Role) Warnings(s *program.Compiled, upkeep bool, title string) (all []string) {
	for _, c := range r.permittedCalls(s, compile(r, s, s.Env(), nil)) {
		for _, reason := range c.idleConditions() {
			all = append(all, fmt.Sprintf("procedures.%s: %s, so that condition of %s protects nothing; remove it, unless a coming schema needs it",
				c.procedure.Name, reason, title))
		}
	}
	if !upkeep {
		all = append(all, r.uncovered(s, title)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// changedNulls says what another language does to the conditions at some places.
func (r *Role) changedNulls(places []string, from, to uint32) (sentences []string) {
	matched, matches := from < lang.TenantsVersion, to < lang.TenantsVersion
	if matched == matches {
		return nil
	}
	effect := "no longer equal another null; test both with == null if that is intended"
	if matches {
		effect = "equal every other null; test it with != null first"
	}
	for _, place := range places {
		sentences = append(sentences, fmt.Sprintf("at %s of the role %s, a lookup's null column will %s", place, r.Name, effect))
	}
	return sentences
}

const raiseFormat = "; an admin of the cluster ends that with lockstep cluster format 8"

// Displaceable warns of the private calls that AdmitDisplacing doesn't protect before format 8.
func Displaceable(s *program.Compiled) (all []string) {
	for _, p := range s.Procs {
		for _, d := range p.Delays() {
			if target := delayedBy(s, d); target.Private {
				all = append(all, "procedures."+p.Name+"."+d.Step+": a writer can forget or replace this call, although "+target.Name+" is private"+raiseFormat)
			}
		}
	}
	return all
}

// uncovered lists what the role permits only because the group lacks format 8.
func (r *Role) uncovered(s *program.Compiled, title string) (all []string) {
	has := compile(r, s, s.Env(), nil)
	if !has.evaluates(All) && len(s.Doc.Cursor(new(tree.Problems)).Field("functions").Entries()) > 0 {
		all = append(all, "functions: "+title+" can evaluate all functions, and so see their constants"+raiseFormat+", after which it evaluates only those that it lists under functions, so list them first")
	}
	var callable []*program.Program
	for _, p := range s.Procs {
		if !p.Private && callExtent([]*rights{has}, p) != Never {
			callable = append(callable, caused(s, p, anyDelay)...)
		}
	}
	for _, t := range s.Tables {
		g := gateOf([]*rights{has}, t.Name)
		numbers := func(p *program.Program) bool {
			return slices.ContainsFunc(p.Uses(), func(u program.Use) bool { return u.Numbers && u.Table == t.Name })
		}
		if len(t.Sequences) > 0 && !g.writeAll && (g.writes() || slices.ContainsFunc(callable, numbers)) {
			all = append(all, "tables."+t.Name+": "+title+" can use up the sequence of "+t.Name+" wherever it chooses the number"+raiseFormat)
		}
	}
	return all
}
