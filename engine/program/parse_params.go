package program

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

func itoa(i int) string { return strconv.Itoa(i) }

// quote quotes a user's text for a message and limits its length.
func quote(text string) string { return prose.Quote(clipTo(text, 64)) }

// checkedCall reads a procedure call and explains its errors.
func (p *parser) checkedCall(doc document, c *Compiled) (Typed, *Refusal) {
	i, refusal := c.public(doc.procedure)
	if refusal != nil {
		return Typed{}, refusal
	}
	fields, refusal := p.params(doc, c.Procs[i], false)
	if refusal != nil {
		return Typed{}, refusal
	}
	return Typed{Keyed: doc.id, Proc: i, Params: appendParams(nil, fields)}, nil
}

// params reads the params of a document for a program and reports all errors in them. The
// parser owns the resulting slice.
func (p *parser) params(doc document, program *Program, inline bool) ([]value.Value, *Refusal) {
	p.resetFields(len(program.Params))
	r := &Refusal{Code: CodeInvalid}
	for _, m := range members(doc.params) {
		pointer := "/params/" + escapePointer(m.name)
		i, ok := program.ParamsType.Shape.Index(m.name)
		if !ok {
			r.add(pointer, "unknown param "+quote(m.name)+"; "+listed("params", program.ParamsType.Shape.Fields))
			continue
		}
		dec := jsontext.NewDecoder(bytes.NewBuffer(m.value))
		v, problem := lang.DecodeJSON(dec, program.Params[i].Type)
		p.fields[i], p.seen[i] = v, true
		if problem == nil {
			continue
		}
		detail := problem.Reason
		switch {
		case problem.Malformed:
			r.Code = CodeMalformed
		case inline:
			detail += suggestion(m.name)
		}
		r.add(pointer+problem.Pointer, detail)
	}
	for i, param := range program.Params {
		if !p.seen[i] && !param.Type.Nullable {
			r.add("/params", "the param "+quote(param.Name)+" ("+param.Type.Structure()+") is missing")
		}
	}
	if len(r.Errors) > 0 {
		r.Status = statusOf(r.Code)
		r.summarize()
		return nil, r
	}
	return p.fields, nil
}

func (r *Refusal) add(pointer, detail string) {
	if len(r.Errors) < tree.MaxProblems {
		r.Errors = append(r.Errors, PointerDetail{Pointer: pointer, Detail: detail})
	}
}

// suggestion explains how to declare the type of an inline param.
func suggestion(name string) string {
	return `; "types": {` + prose.Quote(name) + `: "..."} beside params declares another type`
}

// member is a field of a JSON object.
type member struct {
	name  string
	value jsontext.Value
}

// members returns the fields of an object that is known to be valid JSON.
func members(object jsontext.Value) []member {
	if object == nil {
		return nil
	}
	dec := jsontext.NewDecoder(bytes.NewBuffer(object))
	if _, err := dec.ReadToken(); err != nil {
		return nil
	}
	var list []member
	for dec.PeekKind() == '"' {
		tok, err := dec.ReadToken()
		if err != nil {
			return list
		}
		name := tok.String()
		v, err := dec.ReadValue()
		if err != nil {
			return list
		}
		list = append(list, member{name, slices.Clone(v)})
	}
	return list
}

// inlineDocument compiles the steps of a document and returns their canonical text.
func (c *Compiled) inlineDocument(doc document, tx lang.TxScope) (program *Program, done converted, refused *Refusal) {
	if n := len(doc.steps) + len(doc.result) + len(doc.types); n > MaxInlineBytes {
		return nil, done, refusal(CodeInvalid, "/steps", "the steps take "+itoa(n)+" bytes, too long for an inline transaction, which has at most "+itoa(MaxInlineBytes)+"; values belong in params, and long transactions in procedures")
	}
	source, problems := c.canonicalSource(doc)
	if problems != nil {
		return nil, done, refusalOf(problems)
	}
	if done, refused = c.convert(doc, tx, source); refused == nil {
		if doc.charge != nil && c.inline.get(tx, done.source) == nil {
			doc.chargeCompiling(done.source)
		}
		program, refused = c.inlineIn(tx, done.source)
	}
	if misread := c.refuseMisread(program, source); misread != nil {
		program, refused = nil, misread
	}
	if refused != nil {
		suggestTypes(refused, doc)
		schema.HintLanguage(refused.problems, c.Language)
		for i, p := range refused.problems {
			refused.Errors[i].Detail = p.Detail
			doc.placeInBody(p, &refused.Errors[i])
		}
		refused.summarize()
	}
	return program, done, refused
}

// compiledByteCost is for each byte of an inline program, which is mostly names and punctuation. It decides no outcome.
const compiledByteCost = 100

func (d *document) chargeCompiling(source []byte) {
	if d.charge != nil {
		d.charge(compiledByteCost * uint64(len(source)))
	}
}

// canonicalSource returns the text for Inline: the steps, the return expression, and the
// types of all params. Types that were not declared are inferred from the JSON values.
func (c *Compiled) canonicalSource(doc document) ([]byte, []tree.Problem) {
	text := append([]byte(`{"steps":`), doc.steps...)
	if doc.result != nil {
		text = append(append(text, `,"return":`...), doc.result...)
	}
	if doc.types != nil {
		text = append(append(text, `,"types":`...), doc.types...)
	}
	root, problems := c.parseInline(append(text, '}'))
	if problems != nil {
		return nil, problems
	}
	types := root.Get("types")
	if types == nil {
		types = &tree.Node{Kind: tree.Map}
		root.Keys, root.KeyLine, root.Items = append(root.Keys, "types"), append(root.KeyLine, 0), append(root.Items, types)
	}
	if problems := inferTypes(types, doc.params); problems != nil {
		return nil, problems
	}
	if n := len(types.Items); n > MaxParams {
		return nil, []tree.Problem{{Fault: tree.Invalid, Pointer: "params", JSONPointer: "/params",
			Detail: itoa(n) + " params; a transaction has at most " + itoa(MaxParams) + ", but one may be a list or an object"}}
	}
	return root.AppendCanonical(nil), nil
}

// inferTypes adds the types of params that were not declared.
func inferTypes(types *tree.Node, params jsontext.Value) []tree.Problem {
	for i, t := range types.Items {
		if t.Kind == tree.String && t.Text == nullType {
			at := (*tree.Path)(nil).Key("types").Key(types.Keys[i])
			return []tree.Problem{{Fault: tree.Invalid, Pointer: at.String(), JSONPointer: at.Pointer(), Detail: `"null" is no type to declare`}}
		}
	}
	declared := map[string]bool{}
	for _, key := range types.Keys {
		declared[strings.TrimSuffix(key, "?")] = true
	}
	var ps tree.Problems
	for _, m := range members(params) {
		if declared[m.name] {
			continue
		}
		at := tree.Cursor{Path: (*tree.Path)(nil).Key("params").Key(m.name), Problems: &ps}
		if !schema.ColumnName(at, "param", m.name) {
			continue
		}
		types.Keys = append(types.Keys, m.name)
		types.KeyLine = append(types.KeyLine, 0)
		types.Items = append(types.Items, &tree.Node{Kind: tree.String, Text: inferredType(m.value)})
	}
	if !ps.None() {
		return ps.Noted()
	}
	return nil
}

// inferredType returns the type of a param by its JSON value: a number without fraction
// and exponent is an int.
func inferredType(v jsontext.Value) string {
	switch v.Kind() {
	case 'n':
		return nullType
	case 't', 'f':
		return "bool"
	case '"':
		return "string"
	case '0':
		if bytes.ContainsAny(v, ".eE") {
			return "double"
		}
		return "int"
	}
	return "json"
}

// suggestTypes extends errors in expressions that use params. It says which types were
// inferred, and how to declare others.
func suggestTypes(r *Refusal, doc document) {
	if r.Code != CodeInvalid {
		return
	}
	given := members(doc.params)
	slices.SortFunc(given, func(a, b member) int { return cmp.Compare(a.name, b.name) })
	for i := range r.problems {
		e := &r.problems[i]
		if e.Snippet == "" { // it is not in an expression
			continue
		}
		text := expressionAt(doc, e.JSONPointer)
		for _, m := range given {
			if mentions(text, m.name) && !declaredIn(doc.types, m.name) && !declaredIn(doc.textTypes, m.name) {
				e.Detail += "; params." + m.name + " was taken as " + inferredType(m.value) + suggestion(m.name)
				break
			}
		}
	}
}

// mentions reports whether an expression uses a param.
func mentions(text, name string) bool {
	for {
		_, after, ok := strings.Cut(text, "params."+name)
		if !ok {
			return false
		}
		if after == "" || !isNameByte(after[0]) {
			return true
		}
		text = after
	}
}

func isNameByte(c byte) bool {
	return c == '_' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

func declaredIn(types jsontext.Value, name string) bool {
	return slices.ContainsFunc(members(types), func(m member) bool { return strings.TrimSuffix(m.name, "?") == name })
}

// expressionAt returns the text of the expression that a pointer refers to, or "".
func expressionAt(doc document, pointer string) string {
	section, rest, _ := strings.Cut(strings.TrimPrefix(pointer, "/"), "/")
	v := doc.steps
	if section == "return" {
		v = doc.result
	}
	n, problems := tree.ParseJSON(v, inlineLimits())
	if problems != nil {
		return ""
	}
	for _, key := range strings.Split(rest, "/") {
		switch {
		case rest == "":
		case n.Kind == tree.Map:
			n = n.Get(strings.NewReplacer("~1", "/", "~0", "~").Replace(key))
		case n.Kind == tree.List:
			i, err := strconv.Atoi(key)
			if err != nil || i < 0 || i >= len(n.Items) {
				return ""
			}
			n = n.Items[i]
		}
		if n == nil {
			return ""
		}
	}
	return n.Text
}
