package schema

import (
	"slices"

	"lockstep/engine/schema/tree"
)

// maxRetired is the number of retired names at which renames are refused. It is part of the meaning of the log.
const maxRetired = 10_000

// Retired is an old name that has stopped working. Roles and delayed calls refer to the schema by
// name, so those from before must not reach whatever gets the name next.
type Retired struct {
	Reference
	// Now is the present name of what it meant. It is empty if that was dropped, or if the name has
	// meant several things.
	Now string
	// Revision and AtMillis say when it stopped working: delayed calls know their revision, and roles
	// their time.
	Revision uint64
	AtMillis int64
}

// Reference is a name of a table, a column or a procedure.
type Reference struct {
	Kind  NameKind
	Table uint32 // of a column
	Name  string
}

// NameKind says what a Reference names. The numbers are stored.
type NameKind uint32

// The kinds of names.
const (
	OfTable     NameKind = 1
	OfColumn    NameKind = 2
	OfProcedure NameKind = 3
)

// Namesake returns the retirement of a name if it now leads to something else than before, which is
// called present. Otherwise it returns nil.
func (s *Schema) Namesake(ref Reference, present string) *Retired {
	if r := s.retired(ref); r != nil && r.Now != present {
		return r
	}
	return nil
}

func (s *Schema) retired(ref Reference) *Retired {
	if i := slices.IndexFunc(s.Layout.Retired, func(r Retired) bool { return r.Reference == ref }); i >= 0 {
		return &s.Layout.Retired[i]
	}
	return nil
}

// Retire notes the old names that stop working when s replaces old. It must be called before s is shared.
func (s *Schema) Retire(old *Schema, revision uint64, atMillis int64) {
	s.Layout.Retired = slices.Clone(old.Layout.Retired)
	at := Retired{Revision: revision, AtMillis: atMillis}
	section := func(kind NameKind, table uint32, was, is *tree.Node) {
		at.Kind, at.Table = kind, table
		s.retireIn(was, is, at)
	}
	was, is := old.Doc.root.Get("tables"), s.Doc.root.Get("tables")
	section(OfTable, 0, was, is)
	section(OfProcedure, 0, old.Doc.root.Get("procedures"), s.Doc.root.Get("procedures"))
	for _, before := range old.Tables {
		if t := s.TableByID(before.ID); t != nil {
			section(OfColumn, t.ID, member(member(was, before.Name), "columns"), member(member(is, t.Name), "columns"))
		}
	}
}

// retireIn compares one section of two documents. at has everything but the names.
func (s *Schema) retireIn(was, is *tree.Node, at Retired) {
	has, renamed := namesIn(is), newNames(is)
	now := func(name string) string {
		if has[name] {
			return name
		}
		return renamed[name]
	}
	for i := range s.Layout.Retired {
		if r := &s.Layout.Retired[i]; r.Kind == at.Kind && r.Table == at.Table && r.Now != "" {
			r.Now = now(r.Now)
		}
	}
	for i := 0; was != nil && i < len(was.Keys); i++ {
		at.Name, at.Now = OldName(was.Items[i]), now(was.Keys[i])
		if at.Name == "" || now(at.Name) != "" {
			continue
		}
		if earlier := s.retired(at.Reference); earlier == nil {
			s.Layout.Retired = append(s.Layout.Retired, at)
		} else if *earlier = (Retired{at.Reference, earlier.Now, at.Revision, at.AtMillis}); earlier.Now != at.Now {
			earlier.Now = ""
		}
	}
}
