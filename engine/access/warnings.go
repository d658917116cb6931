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
			p := s.Procs[at]
			all = slices.Concat(all, r.escapes(s, p, rule, title), rule.idleRows(s, p, title), rule.blindScans(s, p, title))
		}
		for i, p := range s.Procs {
			if len(limited) > 0 && rule.When == "" && !p.Private && (named && i == at || rule.Name == All) {
				all = append(all, r.bypasses(s, p, rule, limited, title)...)
			}
		}
	}
	if len(r.Lookups) > 0 && !r.Files.Empty() && r.Files.When == "" {
		all = append(all, "files: "+title+` keeps its files after a row that it looks up is deleted; give files a when with a lookup, or when: "true" if that is intended`)
	}
	if !upkeep {
		all = append(all, r.uncovered(s, title)...)
	}
	all = append(all, r.matchingNulls(s, title)...)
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
// because its rule has no condition for them.
func (r *Role) bypasses(s *program.Compiled, p *program.Program, call Rule, limited []*schema.Table, title string) []string {
	var open []string
	for _, u := range p.Uses() {
		t := s.Table(u.Table)
		if !slices.Contains(limited, t) || slices.Contains(open, t.Name) {
			continue
		}
		whole := func(rule Rule) bool {
			return !rule.Topic && rule.When == "" && (rule.Name == All || s.Table(rule.Name) == t)
		}
		permitted := slices.ContainsFunc(r.Write, whole) || !u.Writes && slices.ContainsFunc(r.Read, whole)
		if !permitted && conditionOn(s, call.conditionsIn(s, p), t) == "" {
			open = append(open, t.Name)
		}
	}
	if open == nil {
		return nil
	}
	return []string{fmt.Sprintf("procedures.%s: %s reaches all rows of %s here, because conditions of other rules don't apply; %s",
		p.Name, title, strings.Join(open, ", "), adviseConditions(s, p, open))}
}

// adviseConditions says how to limit a procedure in some tables, without hiding rows from its checks.
func adviseConditions(s *program.Compiled, p *program.Program, tables []string) string {
	var rows, writes, checked, advice []string
	for _, name := range tables {
		t := s.Table(name)
		reads := slices.ContainsFunc(p.Uses(), func(u program.Use) bool { return u.Table == name && !u.Writes })
		switch scans := scansAndWrites(s, p, t); {
		case (reads || scans) && changes(s, p, t):
			writes = append(writes, name+": CONDITION")
		case scans:
			checked = append(checked, name)
		default:
			rows = append(rows, name+": CONDITION")
		}
	}
	if rows != nil {
		advice = append(advice, "give the call rows: {"+strings.Join(rows, ", ")+"}")
	}
	if writes != nil {
		advice = append(advice, "give the call writes: {"+strings.Join(writes, ", ")+"}"+formatOfWrites(s)+", with which it still reads all rows")
	}
	if checked != nil {
		advice = append(advice, "limit the params of its scan of "+strings.Join(checked, ", ")+" with when: CONDITION")
	}
	return strings.Join(advice, ", and ") + `, or when: "true" if that is intended`
}

// intended is the condition with which a role's author answers a warning.
const intended = "true"

// blindScans finds the tables whose rows a rule hides from a procedure that writes. A search for
// conflicts then finds none. Only scans matter, because the request for one hidden row fails.
func (r *Rule) blindScans(s *program.Compiled, p *program.Program, title string) (all []string) {
	for _, c := range r.Rows {
		t := s.Table(c.Table)
		if t == nil || c.When == intended || conditionOn(s, r.Writes, t) == intended || !scansAndWrites(s, p, t) {
			continue
		}
		remedy := "remove it from rows"
		if changes(s, p, t) {
			remedy = "move it from rows to writes"
		}
		all = append(all, fmt.Sprintf("procedures.%s: it writes, and a condition of %s hides rows of %s from its scan, so a check can miss a conflict; "+
			`%s, or add writes: {%[3]s: "true"}%[5]s if it needs only the caller's rows`, p.Name, title, t.Name, remedy, formatOfWrites(s)))
	}
	return all
}

// scansAndWrites reports whether what a procedure writes may depend on a scan of a table.
func scansAndWrites(s *program.Compiled, p *program.Program, t *schema.Table) bool {
	return !p.ReadOnly && slices.ContainsFunc(underSameRule(s, p), func(q *program.Program) bool { return q.ScansTable(t) })
}

// formatOfWrites names the format of writes, unless the schema shows that the cluster has it.
func formatOfWrites(s *program.Compiled) string {
	if s.Language < lang.TenantsVersion {
		return " (from format 9 on)"
	}
	return ""
}

// conditionOn returns the first condition on a table, or "".
func conditionOn(s *program.Compiled, conditions []RowRule, t *schema.Table) string {
	for _, c := range conditions {
		if s.Table(c.Table) == t {
			return c.When
		}
	}
	return ""
}

// matchingNulls finds the conditions in which an earlier language lets a lookup's null equal another.
func (r *Role) matchingNulls(s *program.Compiled, title string) (all []string) {
	if len(r.Lookups) == 0 || s.Language >= lang.TenantsVersion {
		return nil
	}
	for _, place := range compile(r, s, s.Env(), nil).nulls {
		all = append(all, fmt.Sprintf("%s: in this condition of %s, a lookup's null column equals every other null; "+
			"write LOOKUP.COLUMN != null && before the comparison, or move to language %d with lockstep schema upgrade", place, title, lang.TenantsVersion))
	}
	return all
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

// idleRows finds the conditions of a rule on tables that its procedure can't reach.
func (r *Rule) idleRows(s *program.Compiled, p *program.Program, title string) (all []string) {
	for _, c := range r.Rows {
		if t := s.Table(c.Table); t != nil && !reaches(s, p, t) {
			all = append(all, fmt.Sprintf("procedures.%s: it never uses %s, so the condition that %s has on those rows protects nothing; under rows, name the tables that it uses", p.Name, t.Name, title))
		}
	}
	for _, c := range r.Writes {
		if t := s.Table(c.Table); t != nil && c.When != intended && !changes(s, p, t) {
			all = append(all, fmt.Sprintf("procedures.%s: it never writes to %s, so the condition that %s has under writes protects nothing; "+
				"to limit what it reads, use rows", p.Name, t.Name, title))
		}
	}
	return all
}

// escapes finds the later steps with which a procedure leaves conditions on rows behind: its own, or
// those that the role has for the delayed procedure.
func (r *Role) escapes(s *program.Compiled, from *program.Program, own Rule, title string) (all []string) {
	remedy := "add run_as: caller to this step"
	if s.Language < lang.UpkeepVersion {
		remedy += ", which needs language 8"
	}
	for _, p := range underSameRule(s, from) {
		for _, d := range p.Delays() {
			if d.RunAs != "" {
				continue
			}
			target, conditions := delayedBy(s, d), own.conditionsIn(s, delayedBy(s, d))
			for _, rule := range r.Call {
				if at, ok := s.Procedure(rule.Name); ok && s.Procs[at] == target {
					conditions = append(conditions, rule.conditionsIn(s, target)...)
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

// conditionsIn returns the rule's conditions on rows, without those on writes that a procedure never makes.
func (r *Rule) conditionsIn(s *program.Compiled, p *program.Program) []RowRule {
	all := slices.Clone(r.Rows)
	for _, c := range r.Writes {
		if t := s.Table(c.Table); t != nil && changes(s, p, t) {
			all = append(all, c)
		}
	}
	return all
}

// underSameRule returns a procedure with all those to which the conditions of its call apply.
func underSameRule(s *program.Compiled, from *program.Program) []*program.Program {
	return caused(s, from, func(d program.Delay) bool { return d.RunAs == program.AsCaller && delayedBy(s, d).Private })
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
	return causesUse(s, from, func(u program.Use) bool { return touches(u, t) })
}

// changes reports whether a procedure can change a table, at once or later.
func changes(s *program.Compiled, from *program.Program, t *schema.Table) bool {
	return causesUse(s, from, func(u program.Use) bool { return u.Writes && touches(u, t) })
}

func causesUse(s *program.Compiled, from *program.Program, wanted func(program.Use) bool) bool {
	all := caused(s, from, func(program.Delay) bool { return true })
	return slices.ContainsFunc(all, func(p *program.Program) bool { return slices.ContainsFunc(p.Uses(), wanted) })
}

func touches(u program.Use, t *schema.Table) bool {
	return u.Table == t.Name || u.Deletes != nil && slices.Contains(u.Deletes.Cascades(), t)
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
