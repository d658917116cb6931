package typegen

import (
	"fmt"
	"strconv"
	"strings"
)

// maxStructureBytes is the length from which lang.Type.Structure writes json for lists and objects.
const maxStructureBytes = 4 << 10

// parseStructure reads a type as lang.Type.Structure writes it: int, string?, [int],
// map(string, int) or {from: int, "any text": int}.
func parseStructure(text string) (*valueType, error) {
	p := &structureParser{rest: text}
	t := p.valueType()
	if p.rest != "" {
		p.fail()
	}
	if p.err != nil {
		return nil, fmt.Errorf("reading the type %s: %w", text, p.err)
	}
	return t, nil
}

// structureParser keeps the first error. After it, nothing matches.
type structureParser struct {
	rest string
	err  error
}

func (p *structureParser) valueType() *valueType {
	var t *valueType
	switch {
	case p.take("["):
		t = &valueType{kind: kindList, elem: p.valueType()}
		p.expect("]")
	case p.take("map("):
		p.valueType()
		p.expect(", ")
		t = &valueType{kind: kindMap, elem: p.valueType()}
		p.expect(")")
	case p.take("{"):
		t = p.object().asType()
	default:
		if name := p.word(); p.err == nil {
			t, p.err = scalar(name)
		}
	}
	if p.take("?") {
		t.nullable = true
	}
	return t
}

func (p *structureParser) object() *object {
	o := &object{}
	for p.err == nil && !p.take("}") {
		if len(o.fields) > 0 {
			p.expect(", ")
		}
		name := p.fieldName()
		p.expect(": ")
		o.fields = append(o.fields, field{name: name, of: p.valueType()})
	}
	return o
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
		p.err = fmt.Errorf("unexpected %q; upgrade this program to the version of the cluster", p.rest)
	}
}
