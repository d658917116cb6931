package describe

import (
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// withKnownFields turns the literal maps in a type into objects. Package lang shows their fields
// only in the text of Type.Structure.
func withKnownFields(t lang.Type) lang.Type {
	s := structure(t.Structure())
	return s.next()
}

// structure is the unread rest of a type's text.
type structure string

func (s *structure) skip(prefix string) bool {
	rest, ok := strings.CutPrefix(string(*s), prefix)
	*s = structure(rest)
	return ok
}

// word reads the name of a type or a field.
func (s *structure) word() string {
	if quoted, err := strconv.QuotedPrefix(string(*s)); err == nil {
		s.skip(quoted)
		name, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		return name
	}
	name := string(*s)
	if end := strings.IndexAny(name, ":,?)]}"); end >= 0 {
		name = name[:end]
	}
	s.skip(name)
	return name
}

// next reads one type.
func (s *structure) next() (t lang.Type) {
	switch {
	case s.skip("["):
		t = lang.Type{Kind: lang.KList, Elem: new(s.next())}
		s.skip("]")
	case s.skip("map("):
		s.next() // keys are strings in JSON
		s.skip(", ")
		t = lang.Type{Kind: lang.KMap, Elem: new(s.next())}
		s.skip(")")
	case s.skip("{"):
		t = lang.Type{Kind: lang.KObject, Object: s.fields()}
	default:
		t.Kind, _ = lang.KindOf(s.word()) // the only other word is null, which is the zero kind
	}
	t.Nullable = s.skip("?")
	return t
}

// fields reads the rest of an object.
func (s *structure) fields() *lang.ObjectType {
	var names []string
	var types []lang.Type
	for more := !strings.HasPrefix(string(*s), "}"); more; more = s.skip(", ") {
		names = append(names, s.word())
		s.skip(": ")
		types = append(types, s.next())
	}
	s.skip("}")
	return &lang.ObjectType{Shape: value.NewShape("", names), Fields: types}
}
