package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Terminal colours for highlighted cells.
const (
	colourOff  = "\x1b[0m"
	colourGood = "\x1b[32m"
	colourWarn = "\x1b[33m"
	colourBad  = "\x1b[31m"
)

// Table aligns columns of text. The zero value has no headings and no colours.
type Table struct {
	rows      [][]string
	colour    map[string]string // by exact cell text; nil: no colours
	preferred []string          // the headings that are left out last, the most important first
	fits      bool              // it may be cut. A list of names and values isn't: its values wrap without harm
}

// NewDataTable returns a table without colours, for values that are not statuses.
func NewDataTable(head ...string) *Table {
	if len(head) == 0 {
		return &Table{}
	}
	return &Table{rows: [][]string{head}, fits: true}
}

// NewTable returns a table with optional headings. It uses colour if w is a terminal.
func NewTable(w io.Writer, head ...string) *Table {
	t := NewDataTable(head...)
	if IsTerminal(w) && os.Getenv("NO_COLOR") == "" {
		t.colour = map[string]string{
			"available": colourGood, "ready": colourGood, "primary": colourGood, "committed": colourGood, "yes": colourGood,
			"suspect": colourWarn, "joining": colourWarn, "draining": colourWarn, "pending": colourWarn, "starting": colourWarn,
			"unavailable": colourBad, "diverged": colourBad, "failed": colourBad, "aborted": colourBad, "no": colourBad,
		}
	}
	return t
}

// Add appends a row, formatting cells with fmt.Sprint.
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = Plain(fmt.Sprint(c))
	}
	t.rows = append(t.rows, row)
}

// Len returns the number of rows, including the headings.
func (t *Table) Len() int { return len(t.rows) }

// Uncut keeps the table whole on a narrow terminal, for what a second run would not show again.
func (t *Table) Uncut() *Table {
	t.fits = false
	return t
}

// Prefer names the columns that a narrow terminal loses last, the most important first.
func (t *Table) Prefer(headings ...string) *Table {
	t.preferred = headings
	return t
}

// Write prints the table; the last column is not padded. Within App.Show, a table with headings is
// cut to the terminal's width.
func (t *Table) Write(w io.Writer) error {
	rows, widthOf := t.rows, utf8.RuneCountInString
	if IsInteractive(w) {
		widthOf = displayWidth
	}
	if s := screenOf(w); s != nil && t.fits {
		rows = s.fit(rows, t.preferred...)
	}
	widths := columnWidths(rows, widthOf)
	var b strings.Builder
	for _, row := range rows {
		for i, cell := range row {
			text := Plain(cell)
			if c := t.colour[cell]; c != "" {
				text = c + cell + colourOff
			}
			b.WriteString(text)
			if i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", widths[i]-widthOf(cell)+columnGap))
			}
		}
		b.WriteByte('\n')
	}
	_, err := io.WriteString(Unescaped(w), b.String())
	return err
}

func columnWidths(rows [][]string, widthOf func(string) int) (widths []int) {
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], widthOf(cell))
		}
	}
	return widths
}

// JSONTable shows any JSON value for people: a list of objects as a table, an
// object as names and values, anything else as itself.
func JSONTable(w io.Writer, doc json.RawMessage) error {
	if rows, names := listOfObjects(doc); len(rows) > 0 && len(names) > 0 {
		t := NewTable(w, upper(names)...)
		for _, row := range rows {
			cells := make([]any, len(names))
			for i, name := range names {
				cells[i] = Cell(row[name])
			}
			t.Add(cells...)
		}
		return t.Write(w)
	}
	if names, values := Members(doc); len(names) > 0 {
		t := &Table{}
		for i, name := range names {
			t.Add(name, Cell(values[i]))
		}
		return t.Write(w)
	}
	_, err := fmt.Fprintln(w, Cell(doc))
	return err
}

func upper(names []string) []string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = strings.ToUpper(Plain(n))
	}
	return out
}

// largeInteger matches the integers that the server sends as text, because JSON readers would
// round them.
var largeInteger = regexp.MustCompile(`^-?[1-9][0-9]{15,19}$`)

// ambiguous reports whether text without quotes could be mistaken for another value.
func ambiguous(text string) bool {
	return text == "" || text[0] == '"' || text != strings.TrimSpace(text) ||
		strings.ContainsFunc(text, func(r rune) bool { return isControl(r) || r == '\u200b' || r == '\ufeff' }) ||
		json.Valid([]byte(text)) && !largeInteger.MatchString(text)
}

// Cell shows a value in a table. Text has quotes only if it needs them, an absent value is
// empty, and everything else is JSON.
func Cell(v json.RawMessage) string {
	var text string
	if json.Unmarshal(v, &text) == nil && bytes.HasPrefix(bytes.TrimSpace(v), []byte(`"`)) {
		if ambiguous(text) {
			return strconv.Quote(text)
		}
		return text
	}
	var b bytes.Buffer
	if json.Compact(&b, v) != nil {
		return Plain(string(v))
	}
	return Plain(b.String())
}

// listOfObjects parses a list of objects and collects their field names in order of appearance.
func listOfObjects(doc json.RawMessage) (rows []map[string]json.RawMessage, names []string) {
	var elements []json.RawMessage
	if json.Unmarshal(doc, &elements) != nil {
		return nil, nil
	}
	seen := map[string]bool{}
	for _, e := range elements {
		own, values := Members(e)
		if own == nil {
			return nil, nil
		}
		row := map[string]json.RawMessage{}
		for i, name := range own {
			row[name] = values[i]
			if !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
		rows = append(rows, row)
	}
	return rows, names
}

// Members returns an object's fields in order, or nil if doc is not an object.
func Members(doc json.RawMessage) (names []string, values []json.RawMessage) {
	dec := json.NewDecoder(bytes.NewReader(doc))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return nil, nil
	}
	names = []string{}
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			return nil, nil
		}
		var v json.RawMessage
		if dec.Decode(&v) != nil {
			return nil, nil
		}
		names = append(names, fmt.Sprint(name))
		values = append(values, v)
	}
	return names, values
}

// Keys returns the fields of the object at a path, in order.
func Keys(doc json.RawMessage, path ...string) []string {
	names, values := Members(doc)
	if len(path) == 0 {
		return names
	}
	if i := slices.Index(names, path[0]); i >= 0 {
		return Keys(values[i], path[1:]...)
	}
	return nil
}

// TableOf prints rows as a table. The first row has the headings.
func TableOf(w io.Writer, rows [][]string) error {
	t := NewTable(w, rows[0]...)
	for _, row := range rows[1:] {
		cells := make([]any, len(row))
		for i := range row {
			cells[i] = row[i]
		}
		t.Add(cells...)
	}
	return t.Write(w)
}
