package lang

import (
	"fmt"
	"strconv"
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// ParseStructure reads a type as Type.Structure writes it. Whatever has fields becomes an
// object without a name, because the text doesn't tell objects from literal maps.
func ParseStructure(text string) (Type, error) {
	p := &structureParser{rest: text}
	t := p.next()
	if p.rest != "" {
		p.fail()
	}
	if p.err != nil {
		return Type{}, fmt.Errorf("reading the type %s: %w", text, p.err)
	}
	return t, nil
}

// structureParser keeps the first error. After it, nothing matches.
type structureParser struct {
	rest string
	err  error
}

func (p *structureParser) next() (t Type) {
	switch {
	case p.take("["):
		t = Type{Kind: KList, Elem: new(p.next())}
		p.expect("]")
	case p.take("map("):
		t = Type{Kind: KMap, Key: new(p.next())}
		p.expect(", ")
		t.Elem = new(p.next())
		p.expect(")")
	case p.take("{"):
		t = Type{Kind: KObject, Object: p.object()}
	default:
		t.Kind = p.scalar()
	}
	t.Nullable = p.take("?")
	return t
}

func (p *structureParser) scalar() Kind {
	name := p.word()
	kind, ok := KindAt(name, NewestVersion)
	if !ok && name != KNull.String() && p.err == nil {
		p.err = fmt.Errorf("unknown type %s", prose.Quote(name))
	}
	return kind
}

func (p *structureParser) object() *ObjectType {
	var s fields
	for p.err == nil && !p.take("}") {
		if len(s.names) > 0 {
			p.expect(", ")
		}
		s.names = append(s.names, p.fieldName())
		p.expect(": ")
		s.types = append(s.types, p.next())
	}
	return &ObjectType{Shape: value.NewShape("", s.names), Fields: s.types}
}

func (p *structureParser) fieldName() string {
	quoted, err := strconv.QuotedPrefix(p.rest)
	if err != nil {
		return p.word()
	}
	p.rest = p.rest[len(quoted):]
	name, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
	return name
}

func (p *structureParser) word() string {
	rest := strings.TrimLeft(p.rest, "abcdefghijklmnopqrstuvwxyz0123456789_")
	word := p.rest[:len(p.rest)-len(rest)]
	if p.rest = rest; word == "" {
		p.fail()
	}
	return word
}

func (p *structureParser) take(prefix string) (found bool) {
	if p.err == nil {
		p.rest, found = strings.CutPrefix(p.rest, prefix)
	}
	return found
}

func (p *structureParser) expect(prefix string) {
	if !p.take(prefix) {
		p.fail()
	}
}

func (p *structureParser) fail() {
	if p.err == nil {
		p.err = fmt.Errorf("unexpected %s", prose.Quote(p.rest))
	}
}
