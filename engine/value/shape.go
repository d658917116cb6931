package value

import "sort"

// Shape has the names of an object type's fields, for example of a table's rows or of
// declared params. Shapes are compared by pointer. They are created by NewShape and must
// not be changed.
type Shape struct {
	Name   string
	Fields []string

	sorted    []int          // positions of Fields in byte order of the names
	index     map[string]int // position by name
	quoted    []string       // for each field its name as a JSON string with a colon
	nameBytes int            // total length of all names
}

// NewShape returns a new shape. It panics if a name is repeated, which the compiler of
// schemas must have rejected.
func NewShape(name string, fields []string) *Shape {
	s := &Shape{
		Name:   name,
		Fields: fields,
		sorted: make([]int, len(fields)),
		index:  make(map[string]int, len(fields)),
		quoted: make([]string, len(fields)),
	}
	for i, f := range fields {
		if _, twice := s.index[f]; twice {
			panic("value: shape " + name + " has field " + f + " twice")
		}
		s.index[f] = i
		s.sorted[i] = i
		s.quoted[i] = string(append(AppendJSONString(nil, f), ':'))
		s.nameBytes += len(f)
	}
	sort.Slice(s.sorted, func(i, j int) bool { return fields[s.sorted[i]] < fields[s.sorted[j]] })
	return s
}

// Index returns the position of a field.
func (s *Shape) Index(name string) (int, bool) {
	i, ok := s.index[name]
	return i, ok
}

// Sorted returns the positions of the fields in byte order of their names, in which they
// are written. The slice must not be changed.
func (s *Shape) Sorted() []int { return s.sorted }
