package engine

import (
	"regexp"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// runWork says what the runs of a procedure have done. A run must not pass for another migration that
// took the procedure's name, nor for its own after a rollback dropped what it filled.
// It is empty before FormatUpkeep.
type runWork struct {
	texts, earlier []string // digests of the procedure in the latest run, and in those before
	targets        []runTarget
}

// runTarget has the numbers of a table and a column that a run may have written. Column 0 is the table itself.
type runTarget struct{ table, column uint32 }

// nameIn returns "" if the target is dropped.
func (g runTarget) nameIn(c *program.Compiled) string {
	t := c.TableByID(g.table)
	if t == nil {
		return ""
	}
	if g.column == 0 {
		return t.Name
	}
	if at, ok := t.ColumnByID(g.column); ok {
		return t.Name + "." + t.Columns[at].Name
	}
	return ""
}

// quoted matches a string in an expression.
const quoted = `(?s:'{3}.*?'{3}|"{3}.*?"{3}|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")`

var (
	wordInJSON        = regexp.MustCompile(`\\.|\w+`)
	tokenInExpression = regexp.MustCompile(quoted + `|//.*|\w+|\S`)
)

func definitionOf(c *program.Compiled, p *program.Program) tree.Cursor {
	return c.Doc.Cursor(&tree.Problems{}).Field("procedures").Field(p.Name)
}

// workOf returns the params and steps of a procedure.
func workOf(c *program.Compiled, p *program.Program) *tree.Node {
	work := &tree.Node{Kind: tree.List}
	for _, field := range []string{"params", "steps"} {
		if at := definitionOf(c, p).Field(field); at.Here() {
			work.Items = append(work.Items, at.Node)
		}
	}
	return work
}

// reachedFrom returns a procedure and all that it calls, optionally also in later steps.
func reachedFrom(c *program.Compiled, p *program.Program, later bool) []*program.Program {
	reached := []*program.Program{p}
	for i := 0; i < len(reached); i++ {
		for _, call := range reached[i].Calls() {
			reached = withNew(reached, call.Procedure)
		}
		for _, d := range reached[i].Delays() {
			if at, ok := c.Procedure(d.Procedure); ok && later {
				reached = withNew(reached, c.Procs[at])
			}
		}
	}
	return reached
}

// targetsOf returns the tables that a procedure writes, and their columns that it or a called one names.
func targetsOf(c *program.Compiled, p *program.Program) (targets []runTarget) {
	named := map[string]bool{}
	for _, reached := range reachedFrom(c, p, false) {
		for _, word := range wordInJSON.FindAllString(string(workOf(c, reached).AppendCanonical(nil)), -1) {
			named[word] = true
		}
	}
	for _, use := range p.Uses() {
		if t := c.Table(use.Table); t != nil && use.Writes && !slices.Contains(targets, runTarget{t.ID, 0}) {
			targets = append(targets, runTarget{t.ID, 0})
			for i := range t.Columns {
				if col := &t.Columns[i]; named[col.Name] || named[col.RenamedFrom] {
					targets = append(targets, runTarget{t.ID, col.ID})
				}
			}
		}
	}
	return targets
}

// withVersions adds the versions that a list lacks, and keeps the latest ones.
func withVersions(list []string, versions ...string) []string {
	for _, version := range versions {
		if !slices.Contains(list, version) {
			list = append(list[max(0, len(list)+1-maxRunVersions):], version)
		}
	}
	return list
}

// note records that a procedure takes part in the latest run.
func (w *runWork) note(c *program.Compiled, p *program.Program) {
	present := targetsOf(c, p)
	w.texts = withVersions(w.texts, c.ProcedureDigest(p.Name))
	w.targets = append(slices.DeleteFunc(w.targets, func(g runTarget) bool { return g.nameIn(c) == "" || slices.Contains(present, g) }), present...)
}

// followRenames lets an edited procedure count as the one that has run over a table, if it only uses new names.
func (w *runWork) followRenames(old, next *program.Compiled, was, is *program.Program, over uint32) {
	from, to := old.ProcedureDigest(was.Name), next.ProcedureDigest(is.Name)
	if from == to || !slices.Contains(w.texts, from) {
		return
	}
	r := renames{names: map[string][]string{}}
	r.add(old, was, over)
	r.add(next, is, over)
	if r.same(workOf(old, was), workOf(next, is)) && r.used {
		w.texts = withVersions(w.texts, to)
	}
}

// renames compares two texts of a procedure, place by place.
type renames struct {
	names  map[string][]string // the new ones, by old name
	tables []*schema.Table     // whose rows the procedure sees
	used   bool                // the texts differ in a name
}

func (r *renames) add(c *program.Compiled, p *program.Program, over uint32) {
	rename := func(from, to string) {
		if from != "" {
			r.names[from] = withNew(r.names[from], to)
		}
	}
	for _, t := range c.Tables {
		rename(t.RenamedFrom, t.Name)
		if t.ID != over && !usesTable(p, t) {
			continue
		}
		r.tables = append(r.tables, t)
		for i := range t.Columns {
			rename(t.Columns[i].RenamedFrom, t.Columns[i].Name)
		}
		for _, x := range t.Indexes {
			rename(x.RenamedFrom, x.Name)
		}
	}
	for at, other := range c.Procs {
		for _, name := range c.NamesOf(at) {
			rename(name, other.Name)
		}
	}
}

// sameToken takes no new name for the old one if they may also mean two columns.
func (r *renames) sameToken(was, is string) bool {
	renamed := was != is && slices.Contains(r.names[was], is) && !slices.ContainsFunc(r.tables, func(t *schema.Table) bool {
		i, hasOld := t.Column(was)
		j, hasNew := t.Column(is)
		return hasOld && hasNew && i != j
	})
	r.used = r.used || renamed
	return was == is || renamed
}

func (r *renames) sameText(was, is string) bool {
	return was == is || slices.EqualFunc(tokenInExpression.FindAllString(was, -1), tokenInExpression.FindAllString(is, -1), r.sameToken)
}

func (r *renames) same(was, is *tree.Node) bool {
	if was.Kind != is.Kind || was.Bool != is.Bool || len(was.Items) != len(is.Items) {
		return false
	}
	if was.Kind != tree.Map {
		return r.sameText(was.Text, is.Text) && slices.EqualFunc(was.Items, is.Items, r.same)
	}
	left := tree.Root(is, nil).Entries() // sorted, because a replica that has restarted has lost the written order
	for _, field := range tree.Root(was, nil).Entries() {
		at := slices.IndexFunc(left, func(e tree.Entry) bool { return e.Key == field.Key })
		if at < 0 {
			at = slices.IndexFunc(left, func(e tree.Entry) bool { return r.sameText(field.Key, e.Key) })
		}
		if at < 0 || !r.same(field.Value.Node, left[at].Value.Node) {
			return false
		}
		left = slices.Delete(left, at, at+1)
	}
	return true
}

// followConversions gives converted targets their new numbers.
func (w *runWork) followConversions(old, next *program.Compiled) {
	for i, g := range w.targets {
		if was, is := old.TableByID(g.table), next.TableByID(g.table); was != nil && is != nil {
			if from, ok := was.ColumnByID(g.column); ok {
				if to, kept := is.Column(was.Columns[from].Name); kept {
					w.targets[i].column = is.Columns[to].ID
				}
			}
		}
	}
}

// doubtAbout says why the run may not be the one that a caller of a procedure means, or returns "".
func (p *runProgress) doubtAbout(c *program.Compiled, procedure *program.Program, digest string) string {
	latest, earlier := len(p.texts) == 0 || slices.Contains(p.texts, digest), slices.Contains(p.earlier, digest)
	switch {
	case p.done && !latest && !earlier:
		return "the procedure has changed since its run finished; if it is another migration, start a new run; otherwise nothing is left to do"
	case !p.done && !latest && earlier:
		return "this text of the procedure made an earlier run, and another text began the latest; to finish that, apply its schema again"
	case slices.ContainsFunc(p.targets, func(g runTarget) bool { return g.nameIn(c) == "" }):
		for _, g := range targetsOf(c, procedure) {
			if !slices.Contains(p.targets, g) {
				return g.nameIn(c) + " is new, and the run used one that was dropped; start a new run to fill it"
			}
		}
	}
	return ""
}
