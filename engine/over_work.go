package engine

import (
	"cmp"
	"regexp"
	"slices"

	"lockstep/engine/program"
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

var wordOrSign = regexp.MustCompile(`\\.|\w+|\S`)

// wordsOf returns the words and signs of a procedure's params and steps, sorted.
func wordsOf(c *program.Compiled, p *program.Program) []string {
	var text []byte
	for _, field := range []string{"params", "steps"} {
		if at := c.Doc.Cursor(&tree.Problems{}).Field("procedures").Field(p.Name).Field(field); at.Here() {
			text = at.Node.AppendCanonical(text)
		}
	}
	return slices.Sorted(slices.Values(wordOrSign.FindAllString(string(text), -1)))
}

// targetsOf returns the tables that a procedure writes, and their columns that it or a called one names.
func targetsOf(c *program.Compiled, p *program.Program) (targets []runTarget) {
	named, reached := map[string]bool{}, []*program.Program{p}
	for i := 0; i < len(reached); i++ {
		for _, word := range wordsOf(c, reached[i]) {
			named[word] = true
		}
		for _, call := range reached[i].Calls() {
			if !slices.Contains(reached, call.Procedure) {
				reached = append(reached, call.Procedure)
			}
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

// followRenames lets an edited procedure count as the one that has run, if it only uses new names.
func (w *runWork) followRenames(old, next *program.Compiled, was, is *program.Program) {
	from, to := old.ProcedureDigest(was.Name), next.ProcedureDigest(is.Name)
	if from == to || !slices.Contains(w.texts, from) {
		return
	}
	present := map[string]string{} // by old name
	for _, c := range []*program.Compiled{old, next} {
		rename := func(from, to string) {
			if from != "" && from != to {
				present[from], present[to] = to, to
			}
		}
		for _, t := range c.Tables {
			rename(t.RenamedFrom, t.Name)
			for i := range t.Columns {
				rename(t.Columns[i].RenamedFrom, t.Columns[i].Name)
			}
		}
		for at, p := range c.Procs {
			for _, name := range c.NamesOf(at) {
				rename(name, p.Name)
			}
		}
	}
	renamed := func(words []string) []string {
		for i, word := range words {
			words[i] = cmp.Or(present[word], word)
		}
		slices.Sort(words) // a new name also changes the order of fields
		return words
	}
	if a, b := wordsOf(old, was), wordsOf(next, is); !slices.Equal(a, b) && slices.Equal(renamed(a), renamed(b)) {
		w.texts = withVersions(w.texts, to)
	}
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
