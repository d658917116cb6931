package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// Warnings says where a schema lets the role's holders do more than its rules suggest. Each starts with
// a place in the schema, and calls the role by a title. upkeep is that of Judge.WithUpkeep.
func (r *Role) Warnings(s *program.Compiled, upkeep bool, title string) (all []string) {
	limited := r.limitedByCaller(s)
	for _, rule := range r.Call {
		at, named := s.Procedure(rule.Name)
		if named {
			all = slices.Concat(all, r.escapes(s, s.Procs[at], rule.Rows, title), rule.idleRows(s, s.Procs[at], title))
		}
		for i, p := range s.Procs {
			if len(limited) > 0 && rule.When == "" && !p.Private && (named && i == at || rule.Name == All) {
				all = append(all, r.bypasses(s, p, rule.Rows, limited, title)...)
			}
		}
	}
	if len(r.Lookups) > 0 && !r.Files.Empty() && r.Files.When == "" {
		all = append(all, "files: "+title+` keeps its files after a row that it looks up is deleted; give files a when with a lookup, or when: "true" if that is intended`)
	}
	if !upkeep {
		all = append(all, r.uncovered(s, title)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// limitedByCaller returns the tables with a condition on rows that uses the caller or a lookup.
func (r *Role) limitedByCaller(s *program.Compiled) (tables []*schema.Table) {
	names := append(slices.Collect(maps.Keys(r.Lookups)), program.CallerName)
	for _, c := range r.rowConditions() {
		if t := s.Table(c.Table); t != nil && slices.ContainsFunc(names, func(name string) bool { return s.Env().Uses(c.When, name) }) {
			tables = append(tables, t)
		}
	}
	return tables
}

// bypasses finds the limited tables in which a procedure does more than the caller's own steps could,
// because its rule has no rows for them.
func (r *Role) bypasses(s *program.Compiled, p *program.Program, rows []RowRule, limited []*schema.Table, title string) []string {
	var open []string
	for _, u := range p.Uses() {
		t := s.Table(u.Table)
		whole := func(rule Rule) bool {
			return !rule.Topic && rule.When == "" && (rule.Name == All || s.Table(rule.Name) == t)
		}
		permitted := slices.ContainsFunc(r.Write, whole) || !u.Writes && slices.ContainsFunc(r.Read, whole)
		if slices.Contains(limited, t) && !permitted && !slices.Contains(open, t.Name) && !slices.ContainsFunc(rows, func(c RowRule) bool { return s.Table(c.Table) == t }) {
			open = append(open, t.Name)
		}
	}
	if open == nil {
		return nil
	}
	return []string{fmt.Sprintf(`procedures.%s: %s reaches all rows of %s here, because conditions of other rules don't apply; give the call rows: {%s: CONDITION}, or when: "true" if that is intended`,
		p.Name, title, strings.Join(open, ", "), strings.Join(open, ": CONDITION, "))}
}

// idleRows finds the conditions of a rule on tables that its procedure can't reach.
func (r *Rule) idleRows(s *program.Compiled, p *program.Program, title string) (all []string) {
	for _, c := range r.Rows {
		if t := s.Table(c.Table); t != nil && !reaches(s, p, t) {
			all = append(all, fmt.Sprintf("procedures.%s: it never uses %s, so the condition that %s has on those rows protects nothing; under rows, name the tables that it uses", p.Name, t.Name, title))
		}
	}
	return all
}

// escapes finds the later steps with which a procedure leaves conditions on rows behind: its own, or
// those that the role has for the delayed procedure.
func (r *Role) escapes(s *program.Compiled, from *program.Program, rows []RowRule, title string) (all []string) {
	remedy := "add run_as: caller to this step"
	if s.Language < lang.UpkeepVersion {
		remedy += ", which needs language 8"
	}
	inherits := func(d program.Delay) bool { return d.RunAs == program.AsCaller && delayedBy(s, d).Private }
	for _, p := range caused(s, from, inherits) {
		for _, d := range p.Delays() {
			if d.RunAs != "" {
				continue
			}
			target, conditions := delayedBy(s, d), slices.Clone(rows)
			for _, rule := range r.Call {
				if at, ok := s.Procedure(rule.Name); ok && s.Procs[at] == target {
					conditions = append(conditions, rule.Rows...)
				}
			}
			for _, c := range conditions {
				if t := s.Table(c.Table); t != nil && reaches(s, target, t) {
					all = append(all, fmt.Sprintf("procedures.%s.%s: %s will run as the group, without the condition that %s has on the rows of %s; %s, or run_as: group if that is intended",
						p.Name, d.Step, target.Name, title, t.Name, remedy))
				}
			}
		}
	}
	return all
}

func delayedBy(s *program.Compiled, d program.Delay) *program.Program {
	at, _ := s.Procedure(d.Procedure)
	return s.Procs[at]
}

// caused returns a procedure with all that it reaches through calls and through some later steps.
func caused(s *program.Compiled, from *program.Program, follows func(program.Delay) bool) (all []*program.Program) {
	seen := map[*program.Program]bool{}
	add := func(p *program.Program) {
		if !seen[p] {
			seen[p], all = true, append(all, p)
		}
	}
	add(from)
	for i := 0; i < len(all); i++ {
		for _, call := range all[i].Calls() {
			add(call.Procedure)
		}
		for _, d := range all[i].Delays() {
			if follows(d) {
				add(delayedBy(s, d))
			}
		}
	}
	return all
}

// reaches reports whether a procedure can read or change a table, at once or later.
func reaches(s *program.Compiled, from *program.Program, t *schema.Table) bool {
	return slices.ContainsFunc(caused(s, from, func(program.Delay) bool { return true }), func(p *program.Program) bool {
		return slices.ContainsFunc(p.Uses(), func(u program.Use) bool {
			return u.Table == t.Name || u.Deletes != nil && slices.Contains(u.Deletes.Cascades(), t)
		})
	})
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
			callable = append(callable, caused(s, p, func(program.Delay) bool { return true })...)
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
