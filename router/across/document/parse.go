package document

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
)

const (
	maxParts = 32
	maxHold  = 5 * time.Minute
)

// Document is a transaction across groups.
type Document struct {
	ID    string // may be empty
	Hold  time.Duration
	Parts []*Part

	// Misread is set if an expression means something else than it shows. The document must not run, but an
	// earlier release may have run it.
	Misread *program.Refusal
}

// Part is the work of one group.
type Part struct {
	Group, As string
	Needs     []int // the earlier parts whose results it uses
	Barrier   bool  // it holds the whole group, for a consistent backup

	fields object // of an ordinary transaction
	params object
	with   []computed

	texts       object   // the text types of params
	earlier     []string // "as" of the parts before it
	expressions *cache
	warnings    []string // of the last call of Document
}

// Parser reads documents. Its zero value is ready, and it is safe for concurrent use.
type Parser struct{ expressions cache }

// Has reports whether a transaction document is meant for Parse. It is cheap for other documents.
func Has(raw []byte) bool {
	if !bytes.Contains(raw, []byte(`"parts"`)) {
		return false
	}
	dec := jsontext.NewDecoder(bytes.NewBuffer(raw))
	if open, err := dec.ReadToken(); err != nil || open.Kind() != '{' {
		return false
	}
	for dec.PeekKind() == '"' {
		name, err := dec.ReadValue()
		if string(name) == `"parts"` {
			return true
		}
		if err != nil || dec.SkipValue() != nil {
			break
		}
	}
	return false
}

// skipped stands for any JSON value. A list of them takes no memory, however long it is.
type skipped struct{}

func (*skipped) UnmarshalJSONFrom(d *jsontext.Decoder) error { return d.SkipValue() }

// Parse reads a document. The result does not alias raw.
func (p *Parser) Parse(raw []byte) (*Document, *program.Refusal) {
	r := &reader{expressions: &p.expressions}
	top := r.object("", raw, "id", "parts", "hold", "text_types")
	d := &Document{ID: r.text("/id", top["id"]), Hold: r.hold(top["hold"])}
	if wrong := entry.CheckKey(d.ID); top["id"] != nil && wrong != "" {
		r.refuse(program.CodeMalformed, "/id", wrong)
	}
	var counted []skipped
	r.decode("/parts", top["parts"], &counted, "a list of parts")
	var list []jsontext.Value
	if len(counted) == 0 || len(counted) > maxParts {
		r.refuse(program.CodeInvalid, "/parts", fmt.Sprintf("a transaction has 1 to %d parts, not %d", maxParts, len(counted)))
	} else {
		r.decode("/parts", top["parts"], &list, "a list of parts")
	}
	for i := 0; i < len(list) && r.refusal == nil; i++ {
		d.Parts = append(d.Parts, r.part(pointerTo(i), list[i]))
	}
	r.textTypes(top["text_types"], d.Parts)
	if r.refusal != nil {
		return nil, r.refusal
	}
	d.Misread = r.misread
	return d, nil
}

// textTypes gives each part its entry. They stand beside the parts, where the fingerprint leaves them out.
func (r *reader) textTypes(raw jsontext.Value, parts []*Part) {
	var list []jsontext.Value
	if r.decode("/text_types", raw, &list, "a list"); raw != nil && len(list) != len(parts) {
		r.refuse(program.CodeMalformed, "/text_types", "give an object or null for each part")
	}
	for i := 0; i < len(list) && r.refusal == nil; i++ {
		if list[i].Kind() != 'n' {
			parts[i].fields["text_types"], parts[i].texts = list[i], r.object(jsontext.Pointer("/text_types/"+strconv.Itoa(i)), list[i])
		}
	}
}

// Warnings says where the parts have computed with text, although it stands for another type.
func (d *Document) Warnings() (all []string) {
	for i, p := range d.Parts {
		for _, w := range p.warnings {
			all = append(all, string(pointerTo(i))+w)
		}
	}
	return all
}

func pointerTo(part int) jsontext.Pointer { return jsontext.Pointer("/parts/" + strconv.Itoa(part)) }

// Locate turns a pointer into a part's own document into one into the whole document.
func (d *Document) Locate(part int, pointer string) string {
	if rest, ok := strings.CutPrefix(pointer, "/text_types"); ok {
		return "/text_types/" + strconv.Itoa(part) + rest
	}
	for _, c := range d.Parts[part].with {
		if strings.HasPrefix(pointer+"/", "/params/"+c.param+"/") {
			pointer = "/with/" + c.param
		}
	}
	return string(pointerTo(part)) + pointer
}

type object map[string]jsontext.Value

func (o object) names() []string { return slices.Sorted(maps.Keys(o)) }

// reader reads one document and keeps the first error.
type reader struct {
	expressions *cache
	results     []string // "as" of each part so far
	work        int      // of checking the expressions so far
	refusal     *program.Refusal
	misread     *program.Refusal
}

func (r *reader) refuse(code string, at jsontext.Pointer, detail string) {
	if r.refusal != nil {
		return
	}
	r.refusal = &program.Refusal{Code: code, Detail: detail, Errors: []program.PointerDetail{{Pointer: string(at), Detail: detail}}}
	if at != "" {
		r.refusal.Detail = string(at) + ": " + detail
	}
}

// decode reads a value unless it is absent.
func (r *reader) decode(at jsontext.Pointer, raw jsontext.Value, into any, wanted string) {
	if raw == nil {
		return
	}
	var syntax *jsontext.SyntacticError
	if err := json.Unmarshal(raw, into); errors.As(err, &syntax) {
		r.refuse(program.CodeMalformed, at+syntax.JSONPointer, "not JSON: "+tree.Reason(err))
	} else if err != nil || raw.Kind() == 'n' {
		r.refuse(program.CodeMalformed, at, wanted+" is wanted here")
	}
}

func (r *reader) text(at jsontext.Pointer, raw jsontext.Value) (text string) {
	r.decode(at, raw, &text, "text")
	return text
}

// object reads an object. If known fields are given, it refuses all others.
func (r *reader) object(at jsontext.Pointer, raw jsontext.Value, known ...string) (o object) {
	r.decode(at, raw, &o, "an object")
	for _, name := range o.names() {
		if known != nil && !slices.Contains(known, name) {
			r.refuse(program.CodeMalformed, at.AppendToken(name), fmt.Sprintf("unknown field %.64q; known here: %s", name, strings.Join(known, ", ")))
			break
		}
	}
	return o
}

func (r *reader) hold(raw jsontext.Value) time.Duration {
	if raw == nil {
		return 0
	}
	d, err := time.ParseDuration(r.text("/hold", raw))
	if err != nil || d < time.Millisecond || d > maxHold {
		r.refuse(program.CodeInvalid, "/hold", fmt.Sprintf(`write a duration from 1ms to %.0fm, such as "30s"`, maxHold.Minutes()))
	}
	return d
}

func (r *reader) part(at jsontext.Pointer, raw jsontext.Value) *Part {
	o := r.object(at, raw, "group", "procedure", "params", "body", "steps", "return", "types", "as", "with", "barrier")
	p := &Part{Group: r.text(at+"/group", o["group"]), As: r.text(at+"/as", o["as"]), Barrier: o["barrier"] != nil, fields: o}
	switch {
	case p.Group == "":
		r.refuse(program.CodeMalformed, at+"/group", "each part needs the name of its group")
	case p.Barrier:
		if len(o) != 2 || o["barrier"].Kind() != 't' {
			r.refuse(program.CodeMalformed, at+"/barrier", `a barrier has only "group" and "barrier": true`)
		}
	case (o["procedure"] != nil) == (o["body"] != nil || o["steps"] != nil), o["body"] != nil && o["steps"] != nil:
		r.refuse(program.CodeMalformed, at, `a part has one of "procedure", "body" and "steps"`)
	case o["as"] != nil && !lang.IsName(p.As):
		r.refuse(program.CodeInvalid, at+"/as", "a name begins with a-z, continues with a-z, 0-9 or _, and is not a reserved word")
	case p.As != "" && slices.Contains(r.results, p.As):
		r.refuse(program.CodeInvalid, at+"/as", "an earlier part already has the name "+p.As)
	}
	if o["with"] != nil {
		p.params, p.earlier, p.expressions = r.object(at+"/params", o["params"]), r.results, r.expressions
		r.with(at+"/with", o["with"], p)
	}
	delete(o, "group")
	delete(o, "as")
	delete(o, "with")
	r.results = append(r.results, p.As)
	return p
}
