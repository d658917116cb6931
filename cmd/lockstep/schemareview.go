package main

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// review is the difference between two schemas.
type review struct {
	Changed       bool           `json:"changed"`
	DropsData     bool           `json:"drops_data"`
	BreaksCallers bool           `json:"breaks_callers"`
	Changes       []reviewChange `json:"changes"`
	Problems      []string       `json:"problems,omitempty"` // why the new schema can't be applied
}

// reviewChange is one line of a review.
type reviewChange struct {
	Action string `json:"action"`
	Place  string `json:"place"`
	Detail string `json:"detail,omitempty"`
}

func (r *review) add(action, place, detail string) {
	r.Changes = append(r.Changes, reviewChange{action, place, detail})
}

func (r *review) breaks(place, format string, args ...any) {
	r.BreaksCallers = true
	r.add("breaks", place, fmt.Sprintf(format, args...))
}

// compare lists the changes from old to next, the dangerous ones first.
func (r *review) compare(old, next *program.Compiled) {
	plan := schema.PlanOf(old.Schema, next.Schema)
	r.DropsData = len(plan.Lost) > 0
	for _, place := range plan.Drops {
		detail := ""
		if slices.ContainsFunc(plan.Lost, func(l schema.Lost) bool { return l.Place == place }) {
			detail = "with all its data"
		}
		r.add("drops", place, detail)
	}
	for _, place := range slices.Concat(plan.Adds, plan.Changes) {
		if name, ok := expiringTable(place); ok {
			t := next.Table(name)
			r.DropsData = true
			r.add("drops", "tables."+name, "the rows whose time in "+t.Columns[t.Expiry.Columns[0]].Name+" has passed")
		}
	}
	delayed := schematest.DelayedProcedures(old.Doc)
	for _, name := range plan.Retires {
		r.breaks(name.Place, "the old name %s stops working", name.From)
		if is, ok := strings.CutPrefix(name.Place, "procedures."); ok && (slices.Contains(delayed, is) || slices.Contains(delayed, name.From)) {
			r.breaks(name.Place, "delayed calls from before its renaming may fail")
		}
	}
	for _, was := range old.Tables {
		if is := next.TableByID(was.ID); is != nil {
			r.table(was, is)
		}
	}
	for _, was := range old.Topics {
		if is := next.TopicByID(was.ID); is != nil && !is.Value.Provides(was.Value) {
			r.breaks("topics."+is.Name, "consumers get %s instead of %s", is.Value.Structure(), was.Value.Structure())
		}
	}
	r.procedures(old, next, delayed)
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

// expiringTable returns the table if a place of a plan is its field expires.
func expiringTable(place string) (name string, ok bool) {
	parts := strings.Split(place, ".")
	if len(parts) != 3 || parts[0] != "tables" || parts[2] != "expires" {
		return "", false
	}
	return parts[1], true
}

// conversions lists the columns that are computed for existing rows, and returns their places.
func (r *review) conversions(old, next *schema.Schema) map[string]bool {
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

// table finds what breaks callers who read and write a table directly.
func (r *review) table(was, is *schema.Table) {
	for i := range is.Columns {
		col := &is.Columns[i]
		place := "tables." + is.Name + ".columns." + col.Name
		switch at, ok := was.Predecessor(col); {
		case ok && !col.Type.Equal(was.Columns[at].Type):
			r.breaks(place, "the type changes from %s to %s", was.Columns[at].Type, col.Type)
		case col.MustBeGiven() && (!ok || !was.Columns[at].MustBeGiven()):
			r.breaks(place, "inserts must now set it")
		}
	}
	for _, x := range was.Indexes {
		if x != was.Expiry && is.Index(x.Name) == nil {
			r.breaks("tables."+is.Name+".indexes."+x.Name, "scans can no longer use it")
		}
	}
}

// procedures compares signatures. A result can change with a table, so the text does not tell.
// delayed has the procedures that later steps call.
func (r *review) procedures(old, next *program.Compiled, delayed []string) {
	breaksCalls := func(was, place string) {
		if slices.Contains(delayed, was) {
			r.breaks(place, "its pending delayed calls may fail")
		}
	}
	before, after := old.Signatures(), next.Signatures()
	for i, was := range old.Procs {
		j, ok := next.Procedure(was.Name)
		if !ok {
			r.breaks("procedures."+was.Name, "it can no longer be called")
			breaksCalls(was.Name, "procedures."+was.Name)
			continue
		}
		is := next.Procs[j]
		place := "procedures." + is.Name
		known := len(r.Changes)
		if r.params(place, was, is); len(r.Changes) > known {
			breaksCalls(was.Name, place)
		}
		if !is.ResultType.Provides(was.ResultType) {
			r.breaks(place, "the result changes from %s to %s", before[i].Result, after[j].Result)
		}
		if before[i].ReadsOnly && !after[j].ReadsOnly {
			r.breaks(place, "it can no longer run as a query")
		}
	}
}

func (r *review) params(place string, was, is *program.Program) {
	for _, p := range was.Params {
		if _, t, ok := is.ParamsType.Field(p.Name); !ok {
			r.breaks(place, "the param %s is removed", p.Name)
		} else if !t.Accepts(p.Type) {
			r.breaks(place, "the param %s changes from %s to %s", p.Name, p.Type.Structure(), t.Structure())
		}
	}
	for _, p := range is.Params {
		if _, _, ok := was.ParamsType.Field(p.Name); !ok && !p.Type.Nullable {
			r.breaks(place, "the new param %s is required", p.Name)
		}
	}
}

// lines returns the changes as indented text.
func (r *review) lines() string {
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
