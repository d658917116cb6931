package value

import (
	"slices"
	"sort"
	"strings"
)

// Shape has the names of an object type's fields, for example of a table's rows or of
// declared params. Shapes are compared by pointer. They are created by NewShape and must
// not be changed.
type Shape struct {
	Name    string
	Fields  []string
	Aliases []Alias

	sorted    []int          // positions of Fields in byte order of the names
	index     map[string]int // position by name
	members   []jsonName     // fields and aliases in byte order of the names
	nameBytes int            // total length of all names
}

// Alias is a second name of a field. The JSON form of an object has the value under both.
type Alias struct {
	Name  string
	Field int
}

// jsonName is a name in the JSON form of an object.
type jsonName struct {
	name   string
	quoted string // as a JSON string with a colon
	field  int
}

// NewShape returns a new shape. It panics if a name is repeated, which the compiler of
// schemas must have rejected.
func NewShape(name string, fields []string, aliases ...Alias) *Shape {
	s := &Shape{
		Name:    name,
		Fields:  fields,
		Aliases: aliases,
		sorted:  make([]int, len(fields)),
		index:   make(map[string]int, len(fields)),
		members: make([]jsonName, 0, len(fields)+len(aliases)),
	}
	for i, f := range fields {
		s.addName(f, i)
		s.sorted[i] = i
		s.nameBytes += len(f)
	}
	sort.Slice(s.sorted, func(i, j int) bool { return fields[s.sorted[i]] < fields[s.sorted[j]] })
	for _, a := range aliases {
		s.addName(a.Name, a.Field)
	}
	slices.SortFunc(s.members, func(a, b jsonName) int { return strings.Compare(a.name, b.name) })
	return s
}

func (s *Shape) addName(name string, field int) {
	if _, twice := s.index[name]; twice {
		panic("value: shape " + s.Name + " has field " + name + " twice")
	}
	s.index[name] = field
	s.members = append(s.members, jsonName{name, string(append(AppendJSONString(nil, name), ':')), field})
}

// Index returns the position of a field.
func (s *Shape) Index(name string) (int, bool) {
	i, ok := s.index[name]
	return i, ok
}

// Sorted returns the positions of the fields in byte order of their names, in which they
// are written. The slice must not be changed.
func (s *Shape) Sorted() []int { return s.sorted }
