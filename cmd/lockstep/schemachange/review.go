package schemachange

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/zones"
)

// Review is the difference between two schemas.
type Review struct {
	Changed       bool     `json:"changed"`
	DropsData     bool     `json:"drops_data"`
	BreaksCallers bool     `json:"breaks_callers"`
	BreaksFeed    bool     `json:"breaks_feed,omitempty"`
	Changes       []Change `json:"changes"`
	Problems      []string `json:"problems,omitempty"` // why the new schema can't be applied
}

// Change is one line of a review.
type Change struct {
	Action string `json:"action"`
	Place  string `json:"place"`
	Detail string `json:"detail,omitempty"`
}

func (r *Review) add(action, place, detail string) {
	r.Changes = append(r.Changes, Change{action, place, detail})
}

// compare lists the changes from old to next, the dangerous ones first.
func (r *Review) compare(old, next *program.Compiled) {
	plan := schema.PlanOf(old.Schema, next.Schema)
	r.DropsData = len(plan.Lost) > 0
	for _, place := range plan.Drops {
		detail := ""
		if slices.ContainsFunc(plan.Lost, func(l schema.Lost) bool { return l.Place == place && l.Deletes == "" }) {
			detail = "with all its data"
		}
		r.add("drops", place, detail)
	}
	for _, l := range plan.Lost {
		if l.Deletes != "" {
			r.add("drops", l.Place[:strings.LastIndex(l.Place, ".")], "only "+l.Deletes)
		}
	}
	r.callers(old, program.Breaks(old, next, &plan))
	for _, d := range plan.Risks {
		r.BreaksCallers = true
		r.add("breaks", d.Name, strings.TrimPrefix(d.Detail, d.Name+": "))
	}
	for _, d := range plan.ReaderDependants() {
		r.BreaksFeed = true
		r.add("warns", d.Name, strings.TrimPrefix(d.Detail, d.Name+": "))
	}
	for _, text := range plan.Warnings {
		place, detail, _ := strings.Cut(text, ": ")
		r.add("warns", place, detail)
	}
	for _, name := range plan.Renames {
		r.add("renames", name.Place, "from "+name.From)
	}
	converted := r.conversions(old.Schema, next.Schema)
	for _, place := range plan.Changes {
		if !converted[place] {
			r.add("changes", place, "")
		}
	}
	for _, place := range plan.Adds {
		r.add("adds", place, "")
	}
}

// callers lists what breaks callers. Files don't show which calls are pending, only which
// procedures the old schema delays.
func (r *Review) callers(old *program.Compiled, breaks []program.Break) {
	delayed := map[*program.Program]bool{}
	for _, name := range schematest.DelayedProcedures(old.Doc) {
		if i, ok := old.Procedure(name); ok {
			delayed[old.Procs[i]] = true
		}
	}
	before := len(r.Changes)
	for i, b := range breaks {
		if !b.OnlyDelayed() {
			r.add("breaks", b.Place, b.Detail)
		}
		switch {
		case !delayed[b.Procedure]:
		case b.Retired:
			r.add("breaks", b.Place, "delayed calls from before its renaming may fail")
		case i+1 == len(breaks) || breaks[i+1].Procedure != b.Procedure: // once for all params
			r.add("breaks", b.Place, "its pending delayed calls may fail")
		}
	}
	r.BreaksCallers = len(r.Changes) > before
}

// conversions lists the columns that are computed for existing rows, and returns their places.
func (r *Review) conversions(old, next *schema.Schema) map[string]bool {
	places := map[string]bool{}
	tables := next.Doc.Cursor(new(tree.Problems)).Field("tables")
	for _, is := range next.Tables {
		was := old.TableByID(is.ID)
		for i := 0; was != nil && i < len(is.Columns); i++ {
			col := &is.Columns[i]
			from := tables.Field(is.Name).Field("columns").Field(col.Name).Field("from")
			if _, kept := was.ColumnByID(col.ID); !kept && from.Here() {
				place := "tables." + is.Name + ".columns." + col.Name
				places[place] = true
				r.add("converts", place, "from "+string(from.Node.AppendCanonical(nil)))
			}
		}
	}
	return places
}

// Lines returns the changes as indented text.
func (r *Review) Lines() string {
	var text []byte
	for _, c := range r.Changes {
		text = fmt.Appendf(text, "  %-8s %s", c.Action, c.Place)
		if c.Detail != "" {
			text = append(text, ", "+c.Detail...)
		}
		text = append(text, '\n')
	}
	if r.Changed && len(text) == 0 {
		return "  the text differs, without an effect on data or callers\n"
	}
	return string(text)
}

// Compare compares two documents. If the new one has problems, it returns them both in the
// review and as an error.
func Compare(oldName string, was []byte, newName string, is []byte) (*Review, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("making the language's environment: %w", err)
	}
	old, problems := Build(env, nil, was)
	if len(problems) > 0 {
		return nil, cli.Exit(cli.ExitUsage, cli.ProblemsOf(oldName, problems))
	}
	r := &Review{Changed: true, Changes: []Change{}}
	next, problems := Build(env, old, is)
	if len(problems) > 0 {
		for _, p := range problems {
			r.Problems = append(r.Problems, p.String())
		}
		return r, cli.ProblemsOf(newName, problems)
	}
	if r.Changed = !bytes.Equal(old.Doc.Canonical(), next.Doc.Canonical()); r.Changed {
		r.compare(old, next)
	}
	for _, d := range schema.ReorderedTables(old.Schema, next.Schema, next.Doc) {
		r.add("breaks", d.Name, strings.TrimPrefix(d.Detail, d.Name+": "))
		r.Changed, r.BreaksCallers = true, true
	}
	return r, nil
}

// Build compiles a document as the successor of old, which may be nil.
func Build(env *lang.Env, old *program.Compiled, src []byte) (*program.Compiled, []schema.Problem) {
	doc, problems := zones.ParseSchema(src)
	if len(problems) == 0 {
		return schematest.Build(env, old, doc)
	}
	if doc = schema.ParseSoundPart(src); doc == nil {
		return nil, problems
	}
	if doc, _ = zones.Attach(doc, nil); doc != nil {
		problems = append(problems, schematest.Compile(env, doc)...)
	}
	var all tree.Problems
	for _, p := range problems {
		all.Add(p)
	}
	return nil, all.List()
}
