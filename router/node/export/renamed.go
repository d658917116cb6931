package export

import (
	"fmt"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
)

// table returns the table with a name or old name, or nil.
func (f *feedFilter) table(name string) *schema.Table {
	if f.schema == nil {
		return nil
	}
	return f.schema.Table(name)
}

// lists reports whether tables= has one of a table's names.
func (f *feedFilter) lists(t *schema.Table) bool {
	return slices.Contains(f.tables, t.Name) || t.RenamedFrom != "" && slices.Contains(f.tables, t.RenamedFrom)
}

// compares reports whether where= compares the table with a name.
func (f *feedFilter) compares(name string) bool {
	for _, c := range f.outline.Compared {
		if c.Field == "table" && c.Text == name {
			return true
		}
	}
	return false
}

// names reports whether the reader uses a name for a table.
func (f *feedFilter) names(name string) bool {
	return slices.Contains(f.tables, name) || f.compares(name)
}

// followRenames moves the feed to the next schema. It ends a feed that uses an old name which
// no longer works, because that feed would silently miss changes.
func (f *feedFilter) followRenames(next *program.Compiled) error {
	if f.schema == nil || next == nil {
		return nil
	}
	var moved []string
	for _, was := range f.schema.Tables {
		t := next.TableByID(was.ID)
		if t == nil || !f.shown[was.Name] {
			continue
		}
		for _, name := range []string{was.Name, was.RenamedFrom} {
			if f.names(name) && next.Table(name) != t {
				return &api.Problem{Code: program.CodeUnknownTable, Detail: fmt.Sprintf("the table %s is now called %s: continue with that name", name, t.Name)}
			}
		}
		if err := f.checkColumns(was, t); err != nil {
			return err
		}
		if t.Name != was.Name {
			delete(f.shown, was.Name)
			moved = append(moved, t.Name)
		}
	}
	for _, name := range moved {
		f.shown[name], f.unannounced = true, f.unannounced || f.all
	}
	return nil
}

func (f *feedFilter) checkColumns(was, t *schema.Table) error {
	for i := range was.Columns {
		at, kept := t.ColumnByID(was.Columns[i].ID)
		for _, name := range []string{was.Columns[i].Name, was.Columns[i].RenamedFrom} {
			_, works := t.Column(name)
			if kept && !works && (slices.Contains(f.outline.Reads, "old."+name) || slices.Contains(f.outline.Reads, "new."+name)) {
				return invalidWhere(fmt.Sprintf("the column %s.%s is now called %s: continue with that name", t.Name, name, t.Columns[at].Name), "")
			}
		}
	}
	return nil
}
