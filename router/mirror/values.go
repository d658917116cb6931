package mirror

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/router/columntype"
)

// maxKeyBytes is a little less than an entry of PostgreSQL's indexes may have. Each column adds keyPadding.
const maxKeyBytes, keyPadding = 2688, 12

// sqlType returns "" for a type that this version doesn't know.
func sqlType(c *client.ColumnLayout) string {
	t := columntype.Of(c.Type)
	name := strings.ToLower(cmp.Or(t.Mirrored, t.Postgres))
	if t.Scaled {
		return fmt.Sprintf("%s(38, %d)", name, c.Scale)
	}
	return name
}

// unfitError is a name or a value that PostgreSQL can't hold.
type unfitError struct {
	rowKey      // without a key for a name
	column      string
	why, remedy string
}

func (e *unfitError) Error() string { return e.describe("the row " + e.row()) }

// rowKey identifies a row.
type rowKey struct {
	table *table
	key   []jsontext.Value
}

func (e *rowKey) row() string {
	const longest = 200
	var key []string
	for _, v := range e.key {
		if len(v) > longest {
			v = jsontext.Value(strings.ToValidUTF8(string(v[:longest]), "") + "…")
		}
		key = append(key, string(v))
	}
	return "[" + strings.Join(key, ", ") + "]"
}

func (e *unfitError) describe(row string) string {
	place := "table " + e.table.Name
	if e.column != "" {
		place += ", column " + e.column
	}
	if e.key != nil {
		place += ", in " + row
	}
	return fmt.Sprintf("%s: %s: %s", place, e.why, e.remedy)
}

// keyTexts returns the key as client.Row takes it.
func (e *rowKey) keyTexts() (texts []string) {
	for i, v := range e.key {
		text := string(v)
		if plain, err := jsontext.AppendUnquote(nil, v); err == nil {
			text = string(plain)
		}
		if e.table.column(e.table.Key[i]).Type == "bytes" {
			text = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(text)
		}
		texts = append(texts, text)
	}
	return texts
}

// errShape means that a row lacks a column of its layout. The feed hides values that would betray a dropped column.
var errShape = errors.New("a row lacks a column")

// encoder turns the rows of a table into the text that PostgreSQL reads.
type encoder struct {
	table *table

	at      map[string]int // positions of the columns by name
	key     []int
	input   bytes.Buffer
	decoder jsontext.Decoder
	raw     []jsontext.Value
	cells   [][]byte
	text    []byte // behind cells
}

func (t *table) encoder() *encoder {
	e := &encoder{
		table: t, at: map[string]int{},
		raw: make([]jsontext.Value, len(t.Columns)), cells: make([][]byte, len(t.Columns)), text: []byte{},
	}
	for i, c := range t.Columns {
		e.at[c.Name] = i
	}
	for _, id := range t.Key {
		e.key = append(e.key, e.at[t.column(id).Name])
	}
	return e
}

// row returns a cell for each column, with nil for null. They are valid until the next call.
func (e *encoder) row(object []byte) ([][]byte, error) {
	clear(e.raw)
	if err := e.split(object, func(_ int, name []byte) (int, bool) { i, ok := e.at[string(name)]; return i, ok }); err != nil {
		return nil, err
	}
	for i := range e.raw {
		if e.raw[i] == nil {
			return nil, fmt.Errorf("%w: %s.%s", errShape, e.table.Name, e.table.Columns[i].Name)
		}
	}
	return e.cells, e.convert()
}

// keyOf returns the cells of a key, which is a list.
func (e *encoder) keyOf(list []byte) (cells [][]byte, err error) {
	clear(e.raw)
	if err := e.split(list, func(i int, _ []byte) (int, bool) { return e.key[min(i, len(e.key)-1)], i < len(e.key) }); err != nil {
		return nil, err
	}
	err = e.convert()
	for _, at := range e.key {
		cells = append(cells, e.cells[at])
	}
	return cells, err
}

// split puts the members of an object, or the elements of a list, into e.raw.
func (e *encoder) split(text []byte, place func(i int, name []byte) (int, bool)) error {
	e.input = *bytes.NewBuffer(text) // the decoder reads such a buffer in place, so its values stay valid
	e.decoder.Reset(&e.input, jsontext.AllowDuplicateNames(true))
	first, err := e.decoder.ReadToken()
	named := first.Kind() == '{'
	for i := 0; err == nil && e.decoder.PeekKind() != '}' && e.decoder.PeekKind() != ']'; i++ {
		var name, v jsontext.Value
		if named {
			if name, err = e.decoder.ReadValue(); err != nil {
				break
			}
			name = name[1 : len(name)-1] // names of columns need no escapes
		}
		at, wanted := place(i, name)
		if v, err = e.decoder.ReadValue(); err == nil && wanted {
			end := int(e.decoder.InputOffset())
			e.raw[at] = text[end-len(v) : end]
		}
	}
	if err != nil {
		return fmt.Errorf("a row of %s is no JSON: %w", e.table.Name, err)
	}
	return nil
}

// convert fills e.cells from e.raw.
func (e *encoder) convert() error {
	e.text = e.text[:0]
	keyBytes := 0
	for i, v := range e.raw {
		if v == nil {
			continue
		}
		c := &e.table.Columns[i]
		isKey := e.table.isKey(c.ID)
		cell, why, flag := e.cell(c, v, isKey)
		if e.cells[i] = cell; isKey && c.Type == "bytes" {
			keyBytes += len(cell)/2 + keyPadding
		} else if isKey {
			keyBytes += len(cell) + keyPadding
		}
		if keyBytes > maxKeyBytes {
			why = fmt.Sprintf("PostgreSQL can't index a key of over about %d bytes", maxKeyBytes-keyPadding)
		}
		if why != "" {
			return e.unfit(c, why, flag, isKey)
		}
	}
	return nil
}

func (e *encoder) unfit(c *client.ColumnLayout, why, flag string, isKey bool) error {
	u := &unfitError{rowKey: e.rowKey(), column: c.Name, why: why, remedy: "change or delete the row, or leave the table out with --tables"}
	if flag != "" && !isKey {
		u.remedy = "change the value, or give the mirror " + flag
	}
	return u
}

// rowKey returns the key of the last row.
func (e *encoder) rowKey() rowKey {
	k := rowKey{table: e.table}
	for _, at := range e.key {
		k.key = append(k.key, e.raw[at].Clone())
	}
	return k
}

// cell converts one value. If PostgreSQL can't hold it, it returns why, and the flag that would change it.
func (e *encoder) cell(c *client.ColumnLayout, v jsontext.Value, isKey bool) (cell []byte, why, flag string) {
	const hasNUL, nulFlag = "PostgreSQL can't hold a NUL character", "--replace-nul"
	switch {
	case v.Kind() == 'n' && (c.Optional || c.Type != "json"):
		return nil, "", ""
	case c.Type == "json":
		switch clean := withoutNUL(v); {
		case clean == nil:
			return v, "", ""
		case !jsontext.Value(clean).IsValid():
			return nil, hasNUL + ", and without it two members would get the same name", ""
		case e.table.ReplaceNUL:
			return clean, "", ""
		}
		return nil, hasNUL, nulFlag
	case v.Kind() != '"':
		return v, "", ""
	}
	start := len(e.text)
	e.text, _ = jsontext.AppendUnquote(e.text, v) // the decoder has checked it
	cell = e.text[start:len(e.text):len(e.text)]
	if columntype.Of(c.Type).HasNanoseconds(cell) && (isKey || !e.table.RoundTimes) {
		return nil, "PostgreSQL can't hold nanoseconds", "--round-times"
	}
	switch c.Type {
	case "string":
		if bytes.IndexByte(cell, 0) >= 0 && (isKey || !e.table.ReplaceNUL) {
			return nil, hasNUL, nulFlag
		} else if e.table.ReplaceNUL {
			return append(cell[:0:0], bytes.ReplaceAll(cell, []byte{0}, []byte("\uFFFD"))...), "", ""
		}
	case "bytes":
		raw, err := base64.StdEncoding.AppendDecode(nil, cell)
		if err != nil { // its text may quote the value
			return nil, "this version can't read the value as bytes", ""
		}
		return hex.AppendEncode([]byte(`\x`), raw), "", ""
	case "duration":
		d, err := time.ParseDuration(string(cell))
		if err != nil {
			return nil, "this version can't read the value as a duration", ""
		}
		return interval(d), "", ""
	}
	return cell, "", ""
}

// interval writes a duration with hours, because versions before 15 read only 68 years as seconds.
func interval(d time.Duration) []byte {
	micros, sign := int64(d/time.Microsecond+d%time.Microsecond/500), ""
	if micros < 0 {
		micros, sign = -micros, "-"
	}
	return fmt.Appendf(nil, "%s%d:%02d:%02d.%06d", sign, micros/3600e6, micros/60e6%60, micros/1e6%60, micros%1e6)
}

// withoutNUL returns JSON with U+FFFD for each NUL, or nil if it has none.
func withoutNUL(v jsontext.Value) (clean []byte) {
	for i := 0; i < len(v); i++ {
		if v[i] != '\\' {
			continue
		}
		if i++; bytes.HasPrefix(v[i:], []byte("u0000")) {
			if clean == nil {
				clean = bytes.Clone(v)
			}
			copy(clean[i:], "ufffd")
		}
	}
	return clean
}
