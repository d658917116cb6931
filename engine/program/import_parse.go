package program

import (
	"encoding/binary"
	"encoding/json/jsontext"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// importDocument is the field import of a transaction document.
type importDocument struct {
	table     string
	columns   []value.Value
	params    [len(importParams)]value.Value
	rows      []byte // JSON
	sequences map[string]int64
}

// importBatch types a batch of an import. Its JSON is known to be valid. A row with a wrong
// value does not fail the document, so that one result can list all rejected rows.
func (p *parser) importBatch(doc document, c *Compiled) (Typed, *Refusal) {
	d, refused := p.importFields(doc.batch)
	if refused == nil {
		refused = d.check()
	}
	if refused != nil {
		return Typed{}, refused
	}
	t, refused := c.importTable(d.table)
	if refused != nil {
		return Typed{}, refused
	}
	w := rowTyper{dec: &p.dec, table: t}
	for i, name := range d.columns {
		at, ok := t.Column(name.Str())
		switch {
		case !ok:
			return Typed{}, refusal(CodeInvalid, "/import/columns/"+itoa(i), noColumn(t, name.Str()))
		case slices.ContainsFunc(d.columns[:i], func(other value.Value) bool { return other.Str() == name.Str() }):
			return Typed{}, refusal(CodeMalformed, "/import/columns/"+itoa(i), "the column "+quote(name.Str())+" is named twice")
		}
		w.columns = append(w.columns, at)
	}
	rows, refused := appendCounters(make([]byte, 0, len(d.rows)), t, d.sequences)
	if refused != nil {
		return Typed{}, refused
	}
	p.reset(d.rows)
	rows, refused = w.rows(rows)
	if refused != nil {
		return Typed{}, refused
	}
	d.params[importRows] = value.OfBytes(string(rows))
	return Typed{Keyed: doc.id, Proc: -1, Params: appendParams(rows[:0], d.params[:]), Source: importSource(t)}, nil
}

func (p *parser) importFields(raw []byte) (*importDocument, *Refusal) {
	d := &importDocument{rows: []byte("[]")}
	text := lang.Type{Kind: lang.KString}
	p.reset(raw)
	for nextToken(&p.dec); p.dec.PeekKind() == '"'; {
		name := nextToken(&p.dec).String()
		var v value.Value
		var problem *lang.JSONError
		switch i := slices.IndexFunc(importParams[:], func(p Param) bool { return p.Name == name }); {
		case name == "table":
			v, problem = lang.DecodeJSON(&p.dec, text)
			d.table = v.Str()
		case name == "columns":
			v, problem = lang.DecodeJSON(&p.dec, lang.Type{Kind: lang.KList, Elem: &text})
			d.columns = v.Elems()
		case name == "sequences":
			var refused *Refusal
			if d.sequences, refused = p.importCounters(); refused != nil {
				return nil, refused
			}
		case i == importRows:
			rows, _ := p.dec.ReadValue()
			if rows.Kind() != '[' {
				return nil, refusal(CodeMalformed, "/import/rows", "a list of rows is wanted here, not "+kindText(rows.Kind()))
			}
			end := int(p.dec.InputOffset())
			d.rows = raw[end-len(rows) : end]
		case i >= 0:
			d.params[i], problem = lang.DecodeJSON(&p.dec, importParams[i].Type)
		default:
			return nil, refusal(CodeMalformed, "/import/"+escapePointer(name),
				"unknown field "+quote(name)+"; known here: table, columns, rows, sequences, existing, dry_run, id, from, to, note, done")
		}
		if problem != nil {
			return nil, refusal(CodeMalformed, "/import"+problem.Pointer, problem.Reason)
		}
	}
	return d, nil
}

// nextToken reads a token of JSON that is known to be valid.
func nextToken(dec *jsontext.Decoder) jsontext.Token {
	tok, _ := dec.ReadToken()
	return tok
}

func (d *importDocument) check() *Refusal {
	id, note, from, to := d.params[importID].Str(), d.params[importNote].Str(), d.params[importFrom].Int(), d.params[importTo].Int()
	switch {
	case d.table == "":
		return refusal(CodeMalformed, "/import", `the field "table" is missing`)
	case !slices.Contains([]string{"", existingReject, existingSkip, existingUpdate}, d.params[importExisting].Str()):
		return refusal(CodeMalformed, "/import/existing", "use reject, skip or update")
	case id != "" && !validID(id):
		return refusal(CodeMalformed, "/import/id", "an id has 1 to 255 printable ASCII characters")
	case from < 0 || to < from || to > value.MaxSafeInt:
		return refusal(CodeMalformed, "/import/to", "positions count upwards from 0, below 2^53: to must not be less than from")
	case len(note) > maxImportNote:
		return refusal(CodeTooLarge, "/import/note", "a note has at most "+itoa(maxImportNote)+" bytes")
	case id == "" && !d.params[importDryRun].Bool() && (to > 0 || note != "" || d.params[importDone].Bool()):
		return refusal(CodeMalformed, "/import", "from, to, note and done are recorded under the import's id, which is missing")
	}
	return nil
}

// rowTyper converts rows from JSON to the form of the log.
type rowTyper struct {
	dec     *jsontext.Decoder
	table   *schema.Table
	columns []int  // of rows that are lists
	cells   []byte // of the present row

	renamed map[int]value.Value // the present row's values of renamed columns
}

func (w *rowTyper) rows(dst []byte) ([]byte, *Refusal) {
	nextToken(w.dec)
	for n, wrong := 0, 0; w.dec.PeekKind() != ']'; n++ {
		if n == MaxImportRows {
			return nil, refusal(CodeTooLarge, "/import/rows", "a batch has at most "+itoa(MaxImportRows)+" rows")
		}
		kind := nextToken(w.dec).Kind()
		if kind != '[' && kind != '{' {
			return nil, refusal(CodeMalformed, "/import/rows/"+itoa(n), "a row is a list or an object, not "+kindText(kind))
		}
		count, column, message := w.row(kind == '{')
		for w.dec.StackDepth() > 1 && nextToken(w.dec).Kind() != 0 { // the rest of the row
		}
		if message == "" {
			dst = append(binary.AppendUvarint(dst, uint64(count)+1), w.cells...)
			continue
		}
		dst = appendParams(append(dst, 0), []value.Value{value.OfString(clipTo(column, maxKeyInText)), value.OfString(clip(message))})
		if wrong++; wrong > maxRejectedRows {
			break // the run ends before this row
		}
	}
	return dst, nil
}

// row reads the cells of one row into w.cells and counts them, or says what is wrong.
func (w *rowTyper) row(named bool) (count int, column, message string) {
	w.cells = w.cells[:0]
	clear(w.renamed)
	i := 0
	for ; w.dec.PeekKind() != ']' && w.dec.PeekKind() != '}'; i++ {
		var at int
		switch {
		case named:
			name, ok := nextToken(w.dec).String(), false
			if at, ok = w.table.Column(name); !ok {
				return 0, name, noColumn(w.table, name)
			}
		case i < len(w.columns):
			at = w.columns[i]
		default:
			return 0, "", "the row has more values than the " + itoa(len(w.columns)) + " columns that are named"
		}
		c := &w.table.Columns[at]
		if w.dec.PeekKind() == 'n' && !fits(value.Value{}, c.Type) {
			nextToken(w.dec) // counts as missing
			continue
		}
		v, problem := lang.DecodeJSON(w.dec, c.Type)
		if problem != nil {
			return 0, c.Name, c.Name + " " + problem.Reason
		}
		if c.RenamedFrom != "" && !w.agrees(at, v) {
			return 0, c.Name, disagreement(w.table, at)
		}
		w.cells = value.AppendBinary(binary.AppendUvarint(w.cells, uint64(at)), v)
		count++
	}
	if !named && i < len(w.columns) {
		return 0, "", "the row has " + itoa(i) + " values, and " + itoa(len(w.columns)) + " columns are named"
	}
	return count, "", ""
}
