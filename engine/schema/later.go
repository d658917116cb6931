package schema

// SameProcedure reports whether a later schema has a procedure of s unchanged, under the same
// name or with it as its old name. The functions that it calls must be unchanged too.
func (s *Schema) SameProcedure(later *Schema, name string) bool {
	was, section := member(s.Doc.root.Get("procedures"), name), later.Doc.root.Get("procedures")
	is := member(section, name)
	if is == nil {
		is = member(section, newNames(section)[name])
	}
	return was != nil && is != nil && sameProcedure(was, is) && !s.calls(was, s.redefined(later))
}

// ReusedName returns a name of a table of s, or of one of its columns, that means another one in
// a later schema. A converted column still means the same. It returns "" if there is none.
func (s *Schema) ReusedName(later *Schema, table string) string {
	was := s.Table(table)
	if was == nil {
		return ""
	}
	is := later.TableByID(was.ID)
	for _, name := range [...]string{was.Name, was.RenamedFrom} {
		if other := later.Table(name); other != nil && other != is {
			return name
		}
	}
	if is == nil {
		return ""
	}
	for i := range was.Columns {
		at, kept := is.ColumnByID(was.Columns[i].ID)
		for _, name := range [...]string{was.Columns[i].Name, was.Columns[i].RenamedFrom} {
			other, used := is.Column(name)
			if used && (kept && other != at || !kept && is.Columns[other].from.text == "") {
				return was.Name + "." + name
			}
		}
	}
	return ""
}
