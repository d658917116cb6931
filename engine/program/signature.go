package program

import (
	"strconv"

	"lockstep/engine/value"
)

// Signature describes a procedure for people and for client generators. Types are written
// in full, as by lang.Type.Structure.
type Signature struct {
	Name      string
	Params    []TypedName // in byte order of their names
	Result    string      // type of its result; null if it returns nothing
	ReadsOnly bool        // it can run as a query: it writes nothing and uses nothing that only transactions have
	Private   bool
	NoPart    bool // it has parts: false, or calls a procedure that has
}

// TypedName is a param and its type. A param whose type ends in ? is optional.
type TypedName struct{ Name, Type string }

// Signatures returns the signatures of all procedures, in byte order of their names.
func (c *Compiled) Signatures() []Signature {
	list := make([]Signature, len(c.Procs))
	for i, p := range c.Procs {
		list[i] = Signature{Name: p.Name, Private: p.Private, NoPart: p.NoPart != "", Result: p.ResultType.Structure(), ReadsOnly: c.queries[i]().program != nil}
		for _, param := range p.Params {
			list[i].Params = append(list[i].Params, TypedName{param.Name, param.Type.Structure()})
		}
	}
	return list
}

// AppendDerived appends the signatures, the types of topics and the language version as JSON. They are shown
// as the field schema.Derived of the schema document.
func (c *Compiled) AppendDerived(dst []byte) []byte {
	dst = append(dst, `{"language":`...)
	dst = append(dst, itoa(int(c.Language))...)
	dst = append(dst, `,"procedures":{`...)
	for i, s := range c.Signatures() {
		dst = value.AppendJSONString(comma(dst, i), s.Name)
		dst = append(dst, `:{"params":{`...)
		for j, p := range s.Params {
			dst = value.AppendJSONString(comma(dst, j), p.Name)
			dst = value.AppendJSONString(append(dst, ':'), p.Type)
		}
		dst = value.AppendJSONString(append(dst, `},"result":`...), s.Result)
		if s.NoPart {
			dst = append(dst, `,"parts":false`...)
		}
		if s.Private {
			dst = append(dst, `,"private":true`...)
		}
		dst = append(dst, `,"reads_only":`...)
		dst = append(strconv.AppendBool(dst, s.ReadsOnly), '}')
	}
	if len(c.Topics) > 0 {
		dst = append(dst, `},"topics":{`...)
		for i, t := range c.Topics {
			dst = value.AppendJSONString(comma(dst, i), t.Name)
			dst = append(value.AppendJSONString(append(dst, `:{"value":`...), t.Value.Structure()), '}')
		}
	}
	return append(dst, "}}"...)
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
