package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
)

// An unfinished run is a dependant of a change that ends it or converts its values. If its remaining rows only meet
// other rules, the plan warns, because that is also how one repairs a run.

// UnfinishedStatement is a statement whose run in batches has changed only some of its rows. Like a Run, it has no values.
type UnfinishedStatement struct {
	Table     string `json:"table"`
	Statement string `json:"statement,omitempty"` // unknown before FormatTenants
	ID        string `json:"id,omitempty"`        // for abandoning it, which needs FormatTenants
}

// String names the run in a sentence.
func (s UnfinishedStatement) String() string {
	if s.Statement == "" {
		return "a statement in batches over " + s.Table
	}
	return prose.Sprintf("%q in batches", s.Statement)
}

// AbandonCommand returns the command that gives the run up, or "" if the group's format has none.
func (s UnfinishedStatement) AbandonCommand() string {
	if s.ID == "" {
		return ""
	}
	return `"lockstep sql GROUP --write --batches --abandon ` + s.ID + `"`
}

// UnfinishedStatements lists those of the present tables.
func (v *View) UnfinishedStatements() (list []UnfinishedStatement, err error) {
	err = v.eachUnfinished(func(_ *sqlRun, s UnfinishedStatement) { list = append(list, s) })
	return list, err
}

func (v *View) eachUnfinished(visit func(*sqlRun, UnfinishedStatement)) error {
	return v.eachSQLRun(func(r *sqlRun, s UnfinishedStatement) {
		if r.halfDone() {
			visit(r, s)
		}
	})
}

// eachSQLRun visits the runs over the present tables. An id is the time of the run's start, or the next free one.
// The run's name would let a reader of the schema test guesses of its values.
func (v *View) eachSQLRun(visit func(*sqlRun, UnfinishedStatement)) error {
	all, err := scanSQLRuns(v.Records(), keyspace.SQLRunsPrefix())
	taken := map[int64]bool{}
	for _, r := range all {
		id := r.NowMillis
		for taken[id] {
			id++
		}
		taken[id] = true
		t := v.compiled.TableByID(r.table)
		if t == nil {
			continue
		}
		s := UnfinishedStatement{Table: t.Name}
		if v.pos.Format >= FormatTenants {
			s.ID = strconv.FormatInt(id, 36)
		}
		if r.about != nil {
			s.Statement = r.about.Title
		}
		visit(&r, s)
	}
	return err
}

const otherFold = "its remaining rows will get other results of fold"

// planStatements adds what a change does to the unfinished runs of statements.
func (v *View) planStatements(to *Rehearsal) error {
	return v.eachUnfinished(func(r *sqlRun, s UnfinishedStatement) {
		t, place := v.compiled.TableByID(r.table), "tables."+s.Table
		about := r.about
		if about == nil {
			about = anyStatementOver(t)
		}
		breaks := func(how string) {
			detail := fmt.Sprintf("the run of %s is unfinished, and %s; finish it first", s, how)
			if command := s.AbandonCommand(); command != "" {
				detail += ", or give it up with " + command
			}
			to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnRun, Name: s.Table, Detail: detail})
		}
		switch {
		case lang.FoldsAlike(v.compiled.Language, to.Next.Language):
		case r.about == nil:
			to.Plan.Risk(schema.OnRun, place, "the run of %s is unfinished; if it uses fold, finish it first, because %s", s, otherFold)
		case about.Folds:
			breaks(otherFold)
		}
		lost, renamed := v.fateOfNames(to.Next, about.Names)
		switch {
		case r.about == nil && len(lost)+len(renamed) > 0:
			to.Plan.Risk(schema.OnRun, place, "the run of %s is unfinished, and may use %s; finish it first, because a changed statement starts at the first row",
				s, slices.Concat(lost, renamed)[0])
		case lost != nil:
			breaks("can't continue after the change of " + lost[0])
		case renamed != nil:
			to.Plan.Warn(place, "the run of %s is unfinished; continue it with the new name of %s, and change nothing else in the statement", s, renamed[0])
		}
		if changed := changedRules(to.Next, t, about.Deletes); changed != nil && lost == nil {
			to.Plan.Risk(schema.OnRun, place, "the run of %s is unfinished, and its remaining rows will meet the new rules of %s", s, changed.Name)
		}
	})
}

// anyStatementOver stands for a statement that the group hasn't recorded.
func anyStatementOver(t *schema.Table) *program.RunStatement {
	s := &program.RunStatement{Deletes: true, Names: []program.UsedName{{Name: t.Name, Table: t.ID}, {Name: t.RenamedFrom, Table: t.ID}}}
	for _, c := range t.Columns {
		for _, name := range []string{c.Name, c.RenamedFrom} {
			s.Names = append(s.Names, program.UsedName{Name: name, Table: t.ID, Column: c.ID})
		}
	}
	return s
}

// fateOfNames returns what a schema drops or converts of the things that some names mean, and what needs another name in it.
func (v *View) fateOfNames(next *program.Compiled, names []program.UsedName) (lost, renamed []string) {
	for _, n := range names {
		target := runTarget{n.Table, n.Column}
		was, is := target.nameIn(v.compiled), target.nameIn(next)
		namesake := otherNamesake(next, n, presentName(next, n), names)
		worked := worksAs(v.compiled, n, n.Name, names)
		switch {
		case n.Table != 0 && was == "": // an earlier change has ended the run
			return nil, nil
		case was != "" && is == "", n.Name == program.AllColumns && v.revises(next, n.Table):
			lost = append(lost, was)
		case was != is && namesake != "":
			lost = append(lost, was)
		case was != is:
			renamed = append(renamed, was)
		case worksAs(next, n, n.Name, names):
		case namesake != "" && (worked || worksAs(v.compiled, n, presentName(v.compiled, n), names)):
			lost = append(lost, namesake)
		case worked:
			renamed = append(renamed, was)
		}
	}
	return lost, renamed
}

// presentName returns the name that a schema has for the column that a name meant. Any other name stays.
func presentName(c *program.Compiled, n program.UsedName) string {
	_, column, isColumn := strings.Cut(runTarget{n.Table, n.Column}.nameIn(c), ".")
	if !isColumn {
		return n.Name
	}
	return column
}

// worksAs reports whether a statement continues its run if it spells one of its names in some way.
func worksAs(c *program.Compiled, n program.UsedName, spelling string, names []program.UsedName) bool {
	if namesTable(n) {
		return c.Table(spelling) == c.TableByID(n.Table)
	}
	return otherNamesake(c, n, spelling, names) == ""
}

// namesTable is also true of program.AllColumns.
func namesTable(n program.UsedName) bool { return n.Table != 0 && n.Column == 0 }

// otherNamesake returns where a spelling fits another column of a statement's tables than the name did in the last batch, or "".
// The identity and the meaning of a run have all columns that a name fits, so the run can't continue with that spelling.
func otherNamesake(c *program.Compiled, n program.UsedName, spelling string, names []program.UsedName) string {
	if namesTable(n) {
		return ""
	}
	fitted := map[uint32]uint32{} // columns by table
	for _, other := range names {
		if other.Name == n.Name && other.Column != 0 {
			fitted[other.Table] = other.Column
		}
	}
	for _, table := range names {
		t := c.TableByID(table.Table)
		if namesTable(table) && t != nil && numberOfColumnNamed(t, spelling) != fitted[t.ID] {
			return t.Name + "." + spelling
		}
	}
	return ""
}

// numberOfColumnNamed returns 0 if the column doesn't exist.
func numberOfColumnNamed(t *schema.Table, name string) uint32 {
	if at, ok := t.Column(name); ok {
		return t.Columns[at].ID
	}
	return 0
}

func (v *View) revises(next *program.Compiled, table uint32) bool {
	notices := schema.Notices(&v.compiled.Layout, &next.Layout, next.Doc)
	return slices.ContainsFunc(notices, func(n schema.Notice) bool { return n.Table != "" && n.Number == table })
}

// outdated reports whether what a name meant has been renamed, converted or dropped.
func outdated(c *program.Compiled, n program.UsedName) bool {
	present := runTarget{n.Table, n.Column}.nameIn(c)
	return n.Table != 0 && n.Name != program.AllColumns && present != n.Name && !strings.HasSuffix(present, "."+n.Name)
}

// changedRules returns a table that a write to t reaches and whose rules differ in a schema, or nil.
func changedRules(next *program.Compiled, t *schema.Table, deletes bool) *schema.Table {
	reached := []*schema.Table{t}
	if deletes {
		reached = append(reached, t.Cascades()...)
	}
	for _, was := range reached {
		if is := next.TableByID(was.ID); is == nil || !slices.Equal(rulesOf(was, deletes), rulesOf(is, deletes)) {
			return was
		}
	}
	return nil
}

// rulesOf describes what may refuse a write to a table, or carry it further.
func rulesOf(t *schema.Table, deletes bool) (rules []string) {
	for _, c := range t.Checks {
		rules = append(rules, c.Expr.Source()+c.Expr.Basis())
	}
	for _, x := range t.Indexes {
		if x.Unique {
			rules = append(rules, fmt.Sprint("unique ", x.ID))
		}
	}
	references := t.References
	if deletes {
		references = t.Referrers
	}
	for _, f := range references {
		rules = append(rules, fmt.Sprintln(f.Table.ID, f.Table.Columns[f.Columns[0]].ID, f.Target.ID, f.OnDelete))
	}
	slices.Sort(rules)
	return rules
}

// planUnfinished adds what a change does to the unfinished run of a procedure.
func (v *View) planUnfinished(to *Rehearsal, r Run) {
	old, next := v.compiled, to.Next
	subject := fmt.Sprintf("the run of %s over %s is unfinished", r.Procedure, r.Table)
	breaks := func(how string) {
		to.Dependants = append(to.Dependants, schema.Dependant{Kind: schema.OnRun, Name: r.Procedure, Detail: subject + ", and " + how + "; finish it first"})
	}
	risks := func(how string) { to.Plan.Risk(schema.OnRun, "procedures."+r.Procedure, "%s, and %s", subject, how) }
	at, _ := old.Procedure(r.Procedure)
	procedure, table := old.Procs[at], old.Table(r.Table)
	for _, c := range to.Plan.Revalued {
		if c.Table.ID == table.ID || usesTable(procedure, old.TableByID(c.Table.ID)) {
			breaks("its remaining rows will have the converted values of " + c.String())
			return
		}
	}
	folds := func(p *program.Program) bool { return old.Schema.ProcedureFolds(p.Name) }
	if !lang.FoldsAlike(old.Language, next.Language) && slices.ContainsFunc(reachedFrom(old, procedure, false), folds) {
		breaks(otherFold)
		return
	}
	at, kept := next.Procedure(r.Procedure)
	nextTable := next.TableByID(table.ID)
	switch {
	case nextTable == nil:
		breaks("its table is dropped")
		return
	case !kept: // the group keeps the run, in case the procedure returns
		risks("can't continue without its procedure")
		return
	case next.Procs[at].Name != procedure.Name || nextTable.Name != table.Name:
		to.Plan.Warn("procedures."+r.Procedure, "%s, and continues as that of %s over %s", subject, next.Procs[at].Name, nextTable.Name)
	}
	for _, param := range next.Procs[at].Params {
		_, had := table.Column(param.Name)
		if _, has := nextTable.Column(param.Name); had && !has {
			breaks("its param " + param.Name + " loses its column")
		}
	}
	for _, p := range reachedFrom(old, procedure, false) {
		if at, kept := next.Procedure(p.Name); kept && next.ProcedureDigest(next.Procs[at].Name) != old.ProcedureDigest(p.Name) {
			risks("only its remaining rows will get the new text of " + p.Name)
			return
		}
	}
	for _, use := range procedure.Uses() {
		if t := old.Table(use.Table); t != nil && use.Writes && changedRules(next, t, use.Deletes != nil) != nil {
			risks("its remaining rows will meet new rules when it writes " + t.Name)
			return
		}
	}
}
