package access

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// A role names tables, columns and procedures. Each name means what it meant when the role was
// created or rebound. If it has since passed from something renamed to a namesake, its rule permits nothing.

const stampHead = `{"applied":`

// Stamp adds the time at which a role was created or rebound to its canonical document. Only clusters with
// format 7 may store that. A role without a stamp is older than every retired name.
func Stamp(document string, appliedMillis int64) string {
	if appliedMillis == 0 {
		return document
	}
	return stampHead + strconv.FormatInt(appliedMillis, 10) + "," + document[1:]
}

// Unstamp reverses Stamp.
func Unstamp(stored string) (document string, appliedMillis int64) {
	rest, stamped := strings.CutPrefix(stored, stampHead)
	if !stamped {
		return stored, 0
	}
	number, rest, _ := strings.Cut(rest, ",")
	appliedMillis, _ = strconv.ParseInt(number, 10, 64)
	return "{" + rest, appliedMillis
}

// ParseStored parses a role as the catalog stores it.
func ParseStored(language uint32, stored string) (*Role, []tree.Problem) {
	document, applied := Unstamp(stored)
	r, problems := ParseIn(language, []byte(document))
	if r != nil {
		r.appliedMillis = applied
	}
	return r, problems
}

// AppliedAt makes the role's names mean what they meant at a time. It returns r.
func (r *Role) AppliedAt(millis int64) *Role {
	r.appliedMillis = millis
	return r
}

// current reports whether a name still means what it meant to the role. It now leads to present.
func (c *compiler) current(at tree.Cursor, what string, ref schema.Reference, present string) bool {
	r := c.schema.Namesake(ref, present)
	if r == nil || c.appliedMillis > r.AtMillis {
		return true
	}
	remedy := "change the role"
	if r.Now != "" {
		remedy = "write " + r.Now + " for the former one"
	}
	c.fail(at, "%q meant another %s when the role was created; %s, or run lockstep role apply --rebind for the present one", ref.Name, what, remedy)
	return false
}

var wordWithOwner = regexp.MustCompile(`(\b(?:params|caller)\.)?\b\w+`)

// columnsIn returns the names of columns that a condition may use. Rows can pass through lists and
// maps, so every word counts unless it is plainly a field of something else.
func columnsIn(condition string, t *schema.Table) (names []string) {
	for _, word := range wordWithOwner.FindAllString(condition, -1) {
		if _, ok := t.Column(word); ok && !slices.Contains(names, word) {
			names = append(names, word)
		}
	}
	return names
}

// rowCondition compiles a condition on the rows of a table.
func (c *compiler) rowCondition(at tree.Cursor, src string, scope *lang.Scope, t *schema.Table) *lang.Expr {
	c.checkColumns(at, src, t)
	return c.condition(at, src, scope.With(rowVar(t)), t)
}

// checkColumns checks that the names of a table's columns in an expression still mean the same.
func (c *compiler) checkColumns(at tree.Cursor, src string, t *schema.Table) {
	for _, name := range columnsIn(src, t) {
		i, _ := t.Column(name)
		c.current(at, "column", schema.Reference{Kind: schema.OfColumn, Table: t.ID, Name: name}, t.Columns[i].Name)
	}
}

// rowConditions returns all conditions on rows.
func (r *Role) rowConditions() (all []RowRule) {
	for _, rule := range slices.Concat(r.Read, r.Write) {
		if rule.When != "" {
			all = append(all, RowRule{rule.Name, rule.When})
		}
	}
	for _, rule := range r.Call {
		all = append(all, rule.rowConditions()...)
	}
	return all
}

// rowRules returns all expressions that may use columns, each with their table.
func (r *Role) rowRules(env *lang.Env) []RowRule {
	all, conditions := r.rowConditions(), append(r.rowConditions(), RowRule{When: r.Files.When})
	for _, rule := range r.Call {
		conditions = append(conditions, RowRule{When: rule.When})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Lookups)) {
		l, key := r.Lookups[name], strings.Join(r.Lookups[name].Key, ", ")
		for _, rule := range conditions {
			if env.Uses(rule.When, name) {
				all = append(all, RowRule{l.Table, rule.When}, RowRule{rule.Table, key})
			}
		}
	}
	return all
}

// Broken describes what a schema change does to the role, one sentence each.
func (r *Role) Broken(old, next *program.Compiled) (sentences []string) {
	var problems tree.Problems
	before, after := compile(r, old, old.Env(), nil), compile(r, next, next.Env(), &problems)
	for _, p := range problems.List() {
		had := before.faults[p.Pointer]
		isNew := func(kind string) bool { return !slices.Contains(had, kind) }
		if had == nil || slices.ContainsFunc(after.faults[p.Pointer], isNew) {
			rule := "the rule"
			if strings.HasPrefix(p.Pointer, "lookups.") {
				rule = "each rule that uses"
			}
			sentences = append(sentences, fmt.Sprintf("%s %s of the role %s %s: %s", rule, p.Pointer, r.Name, prose.UntilCorrected, p.Detail))
		}
	}
	for _, rule := range r.rowRules(old.Env()) {
		was, is := old.Table(rule.Table), next.Table(rule.Table)
		if was == nil || is == nil || was.ID != is.ID {
			continue
		}
		for _, name := range columnsIn(rule.When, was) {
			from, _ := was.Column(name)
			if to, kept := is.Column(name); kept && is.Columns[to].ID != was.Columns[from].ID {
				sentences = append(sentences, fmt.Sprintf("a condition of the role %s will see the converted values of %s.%s; check that it still fits: %s", r.Name, is.Name, name, rule.When))
			}
		}
	}
	for _, rule := range r.Call {
		for _, name := range rule.retypedParams(old, next) {
			sentences = append(sentences, fmt.Sprintf("a condition of the role %s will see the param %s of %s with another type; check that it still fits", r.Name, name, rule.Name))
		}
	}
	sentences = append(sentences, r.changedNulls(after.nulls, old.Language, next.Language)...)
	sentences = append(sentences, r.changedFolds(old, next)...)
	return append(sentences, r.lostDeletes(old, next)...)
}

// retypedParams returns the params in a rule's conditions that get another type. A limit in cents
// still compiles for a decimal.
func (r *Rule) retypedParams(old, next *program.Compiled) (names []string) {
	i, existed := old.Procedure(r.Name)
	j, exists := next.Procedure(r.Name)
	if !existed || !exists {
		return nil
	}
	words := wordWithOwner.FindAllString(fmt.Sprintln(r.When, r.rowConditions()), -1)
	for _, p := range old.Procs[i].Params {
		if _, is, kept := next.Procs[j].ParamsType.Field(p.Name); kept && !is.Accepts(p.Type) && slices.Contains(words, "params."+p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// Revived returns the places of the role's rules that permit nothing under a schema, but will under
// its successor. Without retired names, nobody knows whether they were written for what they then reach.
func (r *Role) Revived(old, next *program.Compiled) (places []string) {
	after := r.Check(next, next.Env())
	for _, p := range r.Check(old, old.Env()) {
		if !slices.ContainsFunc(after, func(q tree.Problem) bool { return q.Pointer == p.Pointer }) {
			places = append(places, p.Pointer)
		}
	}
	return slices.Compact(places)
}

// Unguarded finds a rule whose condition on a procedure's rows a schema change would attach to a
// new table, while the procedure uses others. That is the mark of a reused name: the procedure then runs
// without the condition. It returns the procedure and the table, or empty texts.
func (r *Role) Unguarded(old, next *program.Compiled) (procedure, table string) {
	revived := r.Revived(old, next)
	for i, rule := range r.Call {
		at, there := next.Procedure(rule.Name)
		if !there {
			continue
		}
		uses, conditions := next.Procs[at].Uses(), rule.rowConditions()
		unlimited := slices.ContainsFunc(uses, func(u program.Use) bool {
			return u.Table != "" && !slices.ContainsFunc(conditions, func(row RowRule) bool { return next.Table(row.Table) == next.Table(u.Table) })
		})
		for _, row := range conditions {
			revivedIn := func(field string) bool {
				return slices.Contains(revived, fmt.Sprintf("call[%d].%s.%s", i, field, row.Table))
			}
			t := next.Table(row.Table)
			isNew := t != nil && t.ID >= old.Layout.NextTable // a restored one is what the role meant
			if isNew && unlimited && (revivedIn("rows") || revivedIn("writes")) &&
				!slices.ContainsFunc(uses, func(u program.Use) bool { return u.Table == t.Name }) {
				return rule.Name, row.Table
			}
		}
	}
	return "", ""
}

// JudgedColumns returns the names of the columns of a table that the conditions of a caller's roles may use.
func (j *Judge) JudgedColumns(who Who, t *schema.Table) (names []string) {
	for _, name := range j.table.RolesOf(who) {
		r := j.parsed[name]
		if r == nil {
			continue
		}
		for _, rule := range r.rowRules(j.schema.Env()) {
			if judged := j.schema.Table(rule.Table); judged != nil && judged.ID == t.ID {
				names = append(names, columnsIn(rule.When, t)...)
			}
		}
	}
	return names
}

// NamesTable reports whether a role of the caller would permit all rows of a table, which may be gone.
func (j *Judge) NamesTable(who Who, table string) bool {
	return slices.ContainsFunc(j.table.RolesOf(who), func(name string) bool {
		r := j.parsed[name]
		return r != nil && slices.ContainsFunc(slices.Concat(r.Read, r.Write), func(rule Rule) bool { return rule.Name == table && !rule.Topic && rule.When == "" })
	})
}

// SeesDropped reports whether a caller may read the earlier values of columns that are gone. No custom
// role may, because its author judged the tables by the columns that they have now.
func (j *Judge) SeesDropped(who Who) bool {
	roles := j.table.RolesOf(who)
	return !j.table.Restricts(who) || free(roles) || slices.Contains(roles, Reader)
}

// Why explains rules of a caller's roles that permit nothing, as an addition to a refusal.
// It is empty if all rules apply. Outcomes never have this text, because it quotes libraries.
func (j *Judge) Why(who Who) string {
	for _, name := range j.table.RolesOf(who) {
		if problems := j.unread[name]; problems != nil {
			return fmt.Sprintf("; its role %s permits nothing in this group: %s", name, problems[0].Detail)
		}
		if role := j.roles[name]; role != nil && len(role().void) > 0 {
			var reasons []string
			for _, p := range role().void {
				reasons = append(reasons, p.Pointer+": "+p.Names.Without(p.Detail)) // the caller may not know other tables
			}
			return fmt.Sprintf("; rules of its role %s permit nothing in this group: %s", name, strings.Join(reasons, ". "))
		}
	}
	return ""
}
