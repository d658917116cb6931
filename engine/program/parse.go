package program

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Typed is a transaction document that was checked against a schema, in the form for the
// log.
type Typed struct {
	Keyed  string // "id" of the document, or empty
	Proc   int    // index in Compiled.Procs, or -1 for inline steps
	Params []byte // binary form, for the program's DecodeParams
	Source []byte // inline: canonical JSON of steps, return and types, for Inline

	// CompileCost is that of the steps that no cache had. It also comes with a refusal.
	CompileCost uint64
}

// maxID is the maximum length of a transaction's id.
const maxID = 255

// ParseTransaction reads a transaction document and checks it against the group's schema.
// c is nil before the first schema. The result does not refer to raw.
//
// Procedure calls, which are by far the most frequent documents, are read in one pass.
// Only if that fails is the document read again, to produce a good error message.
func ParseTransaction(raw []byte, c *Compiled) (Typed, *Refusal) {
	p := c.getParser()
	defer c.putParser(p)
	t, ok := p.call(raw, c)
	if ok {
		return t, nil
	}
	doc, refusal := p.document(raw, true)
	if refusal != nil {
		return Typed{}, refusal
	}
	if doc.over != nil && c != nil {
		if i, ok := c.Procedure(doc.procedure); ok && c.Procs[i].Private {
			return Typed{}, privateRefusal(doc.procedure)
		}
		return p.overBatch(doc, c)
	}
	if doc.procedure != "" {
		return p.checkedCall(doc, c)
	}
	if c == nil {
		return Typed{}, noSchema()
	}
	if doc.batch != nil {
		return p.importBatch(doc, c)
	}
	var cost uint64
	doc.charge = func(more uint64) { cost += more }
	program, done, refusal := c.inlineDocument(doc, lang.TxFull)
	if refusal != nil {
		return Typed{CompileCost: cost}, refusal
	}
	fields, refusal := p.params(doc, program, true)
	if refusal != nil {
		return Typed{CompileCost: cost}, refusal
	}
	return Typed{Keyed: doc.id, Proc: -1, Params: appendParams(nil, fields), Source: done.source, CompileCost: cost}, nil
}

// ParseQuery reads and checks a query. It is a transaction document without an id, and
// its steps or its procedure may only read.
func ParseQuery(raw []byte, c *Compiled) (*Program, value.Value, *Refusal) {
	return ParseChargedQuery(raw, c, nil)
}

// ParseChargedQuery is like ParseQuery, and calls charge before it compiles steps that no cache has.
func ParseChargedQuery(raw []byte, c *Compiled, charge func(cost uint64)) (*Program, value.Value, *Refusal) {
	p := c.getParser()
	defer c.putParser(p)
	doc, refusal := p.document(raw, false)
	if refusal != nil {
		return nil, value.Value{}, refusal
	}
	var program *Program
	switch {
	case doc.procedure != "":
		program, refusal = c.queryProcedure(doc.procedure)
	case c == nil:
		refusal = noSchema()
	default:
		doc.charge = charge
		program, _, refusal = c.inlineDocument(doc, lang.TxQuery)
	}
	if refusal != nil {
		return nil, value.Value{}, refusal
	}
	fields, refusal := p.params(doc, program, doc.procedure == "")
	if refusal != nil {
		return nil, value.Value{}, refusal
	}
	return program, value.OfObject(program.ParamsType.Shape, slices.Clone(fields)), nil
}

func noSchema() *Refusal {
	return refusal(CodeInvalid, "", "the group has no schema yet; apply one first")
}

func (c *Compiled) unknownProcedure(name string) *Refusal {
	if c == nil {
		return refusal(CodeUnknownProcedure, "/procedure", "the group has no schema yet, so no procedures; apply one first")
	}
	return refusalOffering(offer(prose.Procedures, c.publicNames()), CodeUnknownProcedure, "/procedure", "there is no procedure "+quote(name))
}

func (c *Compiled) queryProcedure(name string) (*Program, *Refusal) {
	i, refused := c.public(name)
	if refused != nil {
		return nil, refused
	}
	q := c.queries[i]()
	if q.program == nil {
		return nil, refusal(CodeInvalid, "/procedure", q.refusal)
	}
	return q.program, nil
}

// parser has the reusable buffers for reading documents.
type parser struct {
	dec    jsontext.Decoder
	src    bytes.Buffer
	fields []value.Value
	seen   []bool
	buf    []byte
}

// getParser returns a parser from the pool, or a new one.
func (c *Compiled) getParser() *parser {
	if c != nil {
		if p, ok := c.scratch.parsers.Get().(*parser); ok {
			return p
		}
	}
	return new(parser)
}

// putParser returns a parser to the pool, without references to its document.
func (c *Compiled) putParser(p *parser) {
	if c == nil {
		return
	}
	p.src = bytes.Buffer{}
	p.dec.Reset(&p.src)
	clear(p.fields)
	if cap(p.buf) <= maxKeptBuffer {
		c.scratch.parsers.Put(p)
	}
}

func (p *parser) reset(raw []byte) {
	p.src = *bytes.NewBuffer(raw)
	p.dec.Reset(&p.src)
}

// resetFields prepares space for n params, all null and not seen.
func (p *parser) resetFields(n int) {
	p.fields = slices.Grow(p.fields[:0], n)[:n]
	p.seen = slices.Grow(p.seen[:0], n)[:n]
	clear(p.fields)
	clear(p.seen)
}

// call reads a procedure call in one pass. For anything else, and for any error, it
// returns false without a reason.
func (p *parser) call(raw []byte, c *Compiled) (t Typed, ok bool) {
	if c == nil {
		return Typed{}, false
	}
	p.reset(raw)
	if tok, err := p.dec.ReadToken(); err != nil || tok.Kind() != '{' {
		return Typed{}, false
	}
	t.Proc = -1
	done := false
	var before []byte // params that came before the name of the procedure
	for p.dec.PeekKind() == '"' {
		name, err := p.dec.ReadValue()
		if err != nil {
			return Typed{}, false
		}
		switch string(name) {
		case `"procedure"`:
			t.Proc = p.procedure(c)
			ok = t.Proc >= 0
		case `"params"`:
			if t.Proc < 0 { // many libraries sort an object's names alphabetically
				v, err := p.dec.ReadValue()
				end := int(p.dec.InputOffset())
				before, ok = raw[end-len(v):end], err == nil
				break
			}
			ok = p.callParams(c.Procs[t.Proc])
			done = ok
		case `"id"`:
			t.Keyed, ok = p.id()
		default:
			return Typed{}, false
		}
		if !ok {
			return Typed{}, false
		}
	}
	if t.Proc < 0 || !p.end() {
		return Typed{}, false
	}
	if before != nil {
		p.reset(before)
		if !p.callParams(c.Procs[t.Proc]) {
			return Typed{}, false
		}
	} else if !done {
		p.resetFields(len(c.Procs[t.Proc].Params))
		if !p.complete(c.Procs[t.Proc]) {
			return Typed{}, false
		}
	}
	p.buf = appendParams(p.buf[:0], p.fields)
	t.Params = slices.Clone(p.buf)
	return t, true
}

// end reads the end of the object and checks that nothing follows.
func (p *parser) end() bool {
	if tok, err := p.dec.ReadToken(); err != nil || tok.Kind() != '}' {
		return false
	}
	_, err := p.dec.ReadToken()
	return errors.Is(err, io.EOF)
}

// procedure reads the name of a procedure and returns its index, -1 if there is none.
func (p *parser) procedure(c *Compiled) int {
	v, err := p.dec.ReadValue()
	if err != nil || len(v) < 2 || v[0] != '"' {
		return -1
	}
	i, ok := c.byName[string(v[1:len(v)-1])]
	if !ok || c.Procs[i].Private {
		return -1
	}
	return i
}

func (p *parser) id() (string, bool) {
	tok, err := p.dec.ReadToken()
	if err != nil || tok.Kind() != '"' {
		return "", false
	}
	id := tok.String()
	return id, validID(id)
}

// validID reports whether an id has 1 to 255 printable characters.
func validID(id string) bool {
	if id == "" || len(id) > maxID {
		return false
	}
	for i := range len(id) {
		if id[i] < 0x20 || id[i] > 0x7e {
			return false
		}
	}
	return true
}

// callParams reads the params of a call into p.fields. It returns false if any of them is
// wrong.
func (p *parser) callParams(program *Program) bool {
	if tok, err := p.dec.ReadToken(); err != nil || tok.Kind() != '{' {
		return false
	}
	p.resetFields(len(program.Params))
	for p.dec.PeekKind() == '"' {
		name, err := p.dec.ReadValue()
		if err != nil {
			return false
		}
		i, ok := program.ParamsType.Shape.Index(string(name[1 : len(name)-1]))
		if !ok {
			return false
		}
		v, problem := lang.DecodeJSON(&p.dec, program.Params[i].Type)
		if problem != nil {
			return false
		}
		p.fields[i], p.seen[i] = v, true
	}
	tok, err := p.dec.ReadToken()
	return err == nil && tok.Kind() == '}' && p.complete(program)
}

// complete reports whether all required params were given.
func (p *parser) complete(program *Program) bool {
	for i := range p.seen {
		if !p.seen[i] && !program.Params[i].Type.Nullable {
			return false
		}
	}
	return true
}

// document has the fields of a transaction document as raw JSON, nil if they are missing.
type document struct {
	id, procedure                string
	params, steps, result, types jsontext.Value
	batch                        jsontext.Value // of an import
	over, textTypes              jsontext.Value

	body     jsontext.Value
	expanded *tree.Node // the steps and the return that the body has become

	charge func(cost uint64) // for compiling it; may be nil
}

// document splits a document into its fields and checks their types.
func (p *parser) document(raw []byte, mayHaveID bool) (document, *Refusal) {
	p.reset(raw)
	var d document
	if p.dec.PeekKind() != '{' {
		if _, err := p.dec.ReadValue(); err != nil {
			return d, p.malformed(err)
		}
		return d, refusal(CodeMalformed, "", "a transaction is a JSON object")
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return d, p.malformed(err)
	}
	for p.dec.PeekKind() != '}' {
		tok, err := p.dec.ReadToken()
		if err != nil {
			return d, p.malformed(err)
		}
		name := tok.String()
		val, err := p.dec.ReadValue()
		if err != nil {
			return d, p.malformed(err)
		}
		if refusal := d.field(name, slices.Clone(val), mayHaveID); refusal != nil {
			return d, refusal
		}
	}
	if _, err := p.dec.ReadToken(); err != nil {
		return d, p.malformed(err)
	}
	if _, err := p.dec.ReadToken(); !errors.Is(err, io.EOF) {
		return d, refusal(CodeMalformed, "", "something follows after the end of the document")
	}
	if refusal := d.expand(); refusal != nil {
		return d, refusal
	}
	return d, d.shape()
}

// malformed returns the error for invalid JSON.
func (p *parser) malformed(err error) *Refusal {
	pointer, offset := string(p.dec.StackPointer()), p.dec.InputOffset()
	if se := (*jsontext.SyntacticError)(nil); errors.As(err, &se) {
		pointer, offset = string(se.JSONPointer), se.ByteOffset
	}
	return refusal(CodeMalformed, pointer, "not JSON: "+tree.Reason(err)+" (after "+itoa(int(offset))+" bytes)")
}

// field checks and stores one field of the document.
func (d *document) field(name string, v jsontext.Value, mayHaveID bool) *Refusal {
	wanted, what := jsontext.Kind(0), ""
	switch name {
	case "procedure":
		wanted, what = '"', "the name of a procedure"
	case "id":
		if !mayHaveID {
			return refusal(CodeMalformed, "/id", "a query has no id")
		}
		wanted, what = '"', "text"
	case "params":
		d.params, wanted, what = v, '{', "an object"
	case "types":
		d.types, wanted, what = v, '{', "an object"
	case "text_types":
		d.textTypes, wanted, what = v, '{', "an object"
	case "steps":
		d.steps, wanted, what = v, '[', "a list of steps"
	case "body":
		d.body, wanted, what = v, '"', "text"
	case "return":
		d.result = v
	case "over":
		if !mayHaveID {
			return refusal(CodeMalformed, "/over", "a query only reads; over belongs in a transaction")
		}
		d.over, wanted, what = v, '{', "an object"
	case "import":
		if !mayHaveID {
			return refusal(CodeMalformed, "/import", "a query only reads; import belongs in a transaction")
		}
		d.batch, wanted, what = v, '{', "an object"
	default:
		return refusal(CodeMalformed, "/"+escapePointer(name), "unknown field "+quote(name)+"; known here: id, procedure, params, body, steps, return, types")
	}
	if wanted != 0 && v.Kind() != wanted {
		return refusal(CodeMalformed, "/"+name, what+" is wanted here, not "+kindText(v.Kind()))
	}
	if wanted != '"' {
		return nil
	}
	text, _ := jsontext.AppendUnquote(nil, v)
	switch {
	case name == "procedure":
		if d.procedure = string(text); d.procedure == "" {
			return refusal(CodeUnknownProcedure, "/procedure", "the name of the procedure is empty")
		}
	case name == "id":
		if d.id = string(text); !validID(d.id) {
			return refusal(CodeMalformed, "/id", "an id has 1 to 255 printable ASCII characters")
		}
	}
	return nil
}

// shape rejects combinations of fields that are not allowed.
func (d *document) shape() *Refusal {
	switch {
	case d.over != nil && d.procedure == "":
		return refusal(CodeMalformed, "/over", `"over" needs the field "procedure"`)
	case d.batch != nil && (d.procedure != "" || d.steps != nil || d.params != nil || d.result != nil || d.types != nil):
		return refusal(CodeMalformed, "/import", `only "id" may stand next to "import"`)
	case d.procedure == "" && d.steps == nil && d.batch == nil:
		return refusal(CodeMalformed, "", "the field \"procedure\" or \"steps\" is missing")
	case d.textTypes != nil && d.steps == nil:
		return refusal(CodeMalformed, "/text_types", `"text_types" belongs to "steps"; a procedure declares the types of its params itself`)
	case d.procedure == "":
		return nil
	case d.steps != nil:
		return refusal(CodeMalformed, "/steps", "a document has either \"procedure\" or \"steps\"")
	case d.result != nil:
		return refusal(CodeMalformed, "/return", "a procedure call has no \"return\" of its own")
	case d.types != nil:
		return refusal(CodeMalformed, "/types", "a procedure declares the types of its params itself")
	}
	return nil
}

func kindText(k jsontext.Kind) string {
	switch k {
	case 'n':
		return "null"
	case 't', 'f':
		return "a boolean"
	case '0':
		return "a number"
	case '"':
		return "text"
	case '[':
		return "a list"
	}
	return "an object"
}

func escapePointer(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "~", "~0"), "/", "~1")
}
