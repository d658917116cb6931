package schema

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"math"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/record"
)

// maxHistory is the number of conversions that a group remembers. A schema is shown with them, and
// must then still fit into a request. It is part of the meaning of the log.
const maxHistory = 1000

// History has the conversions that the values of a group's columns have been through. It names
// columns by their present numbers, so it follows renames and restores, and no namesake inherits it.
type History struct {
	Conversions []Converted // oldest first
	Incomplete  []uint32    // the tables that may have had others
}

// Converted is a conversion in a History.
type Converted struct {
	Table, Column uint32
	From          string // clipped; empty: only the scale changed
	Again         uint32
	Form          string // digest of the expression, without the names of columns
	Cast          bool   // it changes the type, but not what the values mean
	Was, Type     string // Was is empty if the column was new, or if Revision is 0
	Revision      uint64 // 0: from came with its table, or is older than the history
	AtMillis      int64

	inputs []input // in the order of the expression
}

// input is a column that a conversion reads. Its number is 0 if the table lacked it.
// A function of the schema counts too, with a checksum that is no column's number.
type input struct {
	name string
	id   uint32
}

// castForm matches the forms of old.x, string(old.x) and round(old.x, 2, 'up').
var castForm = regexp.MustCompile(`^((bool|u?int|double|decimal|string|bytes|date|timestamp|duration|dyn|round)\()*\$((\w+:\w* )*\))*$`)

var calledInForm = regexp.MustCompile(`[.@]?\w+\(`)

// describeFrom returns the from of a column of t as a conversion of the rows of before, with their numbers.
func describeFrom(t *Table, col *Column, before *Table) Converted {
	number := func(name string) uint32 {
		at, ok := before.Column(name)
		if renamed, has := t.Column(name); !ok && has {
			at, ok = before.Predecessor(&t.Columns[renamed])
		}
		if !ok {
			return 0
		}
		return before.Columns[at].ID
	}
	src := cmp.Or(col.from.node.Text, string(col.from.node.AppendCanonical(nil)))
	form, names := col.from.env.Form(src, "old")
	sum := sha256.Sum256([]byte(form))
	c := Converted{Table: before.ID, Column: number(col.Name), From: fmt.Sprintf("%.200s", src), Again: col.from.again, Form: string(sum[:12]), Type: col.typeText()}
	for _, name := range names {
		c.inputs = append(c.inputs, input{name, number(name)})
	}
	for _, call := range calledInForm.FindAllString(form, -1) {
		if meaning := col.from.env.Meaning(strings.TrimSuffix(call, "(")); meaning != "" {
			c.inputs = append(c.inputs, input{call, crc32.ChecksumIEEE([]byte(meaning)) | 1<<31})
		}
	}
	c.Cast = castForm.MatchString(form) && len(names) == 1 && c.Column != 0 && c.inputs[0].id == c.Column
	return c
}

func (c *Column) typeText() string {
	return strings.Replace(c.Type.String(), "decimal", fmt.Sprintf("decimal(%d)", c.Scale), 1)
}

// resembles reports whether next may be the same conversion. It isn't sure if a name has passed to
// another column, or if nobody knows which column it meant.
func (c *Converted) resembles(next *Converted) (may, sure bool) {
	sure = true
	may = c.Form == next.Form && slices.EqualFunc(c.inputs, next.inputs, func(was, is input) bool {
		same := was.id == is.id && is.id != 0 || was.name == is.name && is.id == 0
		sure = sure && same
		return same || was.name == is.name || was.id == 0
	})
	return may, may && sure
}

// historyOf returns the conversions of a column. Its present from counts even if it is not recorded.
func (s *Schema) historyOf(t *Table, col *Column) (recorded, implied []Converted) {
	for _, c := range s.Layout.History.Conversions {
		if c.Table == t.ID && c.Column == col.ID {
			recorded = append(recorded, c)
		}
	}
	if col.from.text == "" {
		return recorded, nil
	}
	present := describeFrom(t, col, t)
	if slices.ContainsFunc(recorded, func(c Converted) bool { return c.Form == present.Form && c.Again >= present.Again }) {
		return recorded, nil
	}
	return recorded, []Converted{present}
}

// verdict says what a schema change does with the from of a column.
type verdict struct {
	runs    bool
	earlier *Converted // what it would repeat unasked; may be nil
	doubt   string     // why it can neither run nor be left out; may be empty
}

// judge decides about the from of a column of t, which succeeds a table of s.
func (s *Schema) judge(t *Table, col *Column, before *Table) (v verdict) {
	at, existed := before.Predecessor(col)
	if v.runs = col.from.text != "" && (!existed || col.from.text != before.Columns[at].from.text); !v.runs || !existed {
		return v
	}
	was, next := &before.Columns[at], describeFrom(t, col, before)
	retypes := was.Type.Kind != col.Type.Kind
	var sure, overtaken bool
	for _, c := range slices.Concat(s.historyOf(before, was)) {
		if may, is := c.resembles(&next); may && c.Again >= next.Again {
			v.earlier, sure, overtaken = &c, is, false
		} else if !c.Cast && (!next.Cast || retypes) { // a cast that was written for cents would cut off a decimal
			overtaken = true
		}
	}
	if v.earlier == nil || next.Cast && !overtaken && was.typeText() != next.Type {
		return verdict{runs: true}
	}
	switch {
	case overtaken && retypes && (v.earlier.Was == was.typeText() || v.earlier.Was == "" && !next.Cast):
		// A later conversion has taken the column back to the type that this one starts from.
		return verdict{runs: true}
	case t.language < lang.UpkeepVersion:
		return v
	case !sure:
		v.doubt = "it may have used other columns or functions then"
	case overtaken:
		v.doubt = "another one has changed the values since"
	case !was.Type.Equal(col.Type):
		v.doubt = "the column has another type now"
	}
	v.runs = false
	return v
}

// happened says that a conversion is in the history.
func (c *Converted) happened() string {
	if c.Revision == 0 {
		return "an earlier schema had this conversion"
	}
	return fmt.Sprintf("this conversion ran at revision %d", c.Revision)
}

// mayLackHistory reports whether a table may have had conversions that are not recorded. Each of
// them has used up a column's number.
func (s *Schema) mayLackHistory(t *Table) bool {
	return slices.Contains(s.Layout.History.Incomplete, t.ID) || s.Language < lang.UpkeepVersion && int(s.NextColumn(t.ID)) > len(t.Columns)+1
}

// Remember gives s the history of old, and the conversions between the two. restorable reports whether
// a dropped column can come back. Remember must be called before s is shared. A full history loses its oldest conversions.
func (s *Schema) Remember(old *Schema, revision uint64, atMillis int64, restorable func(table, column uint32) bool) {
	s.remember(old, revision, atMillis, restorable, func(all []Converted) []int { return make([]int, len(all)) })
}

// RememberEvenly is like Remember, but a full history loses the oldest conversions of the columns that have most.
// So a busy column doesn't make the group forget the only conversion of another, and then repeat it.
func (s *Schema) RememberEvenly(old *Schema, revision uint64, atMillis int64, restorable func(table, column uint32) bool) {
	s.remember(old, revision, atMillis, restorable, laterOfSameColumn)
}

// laterOfSameColumn returns for each conversion how many of its column follow it.
func laterOfSameColumn(all []Converted) []int {
	later, seen := make([]int, len(all)), map[[2]uint32]int{}
	for i, c := range slices.Backward(all) {
		column := [2]uint32{c.Table, c.Column}
		later[i] = seen[column]
		seen[column]++
	}
	return later
}

// trim forgets the conversions that don't fit: those with the highest rank, and among those the oldest.
func (h *History) trim(ranks []int) {
	order := make([]int, len(h.Conversions))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(ranks[b], ranks[a]) })
	excess := max(0, len(order)-maxHistory)
	for _, i := range order[:excess] {
		h.Incomplete = append(h.Incomplete, h.Conversions[i].Table)
	}
	var kept []Converted
	for _, i := range slices.Sorted(slices.Values(order[excess:])) {
		kept = append(kept, h.Conversions[i])
	}
	h.Conversions = kept
}

func (s *Schema) remember(old *Schema, revision uint64, atMillis int64, restorable func(table, column uint32) bool, rank func([]Converted) []int) {
	var h History
	if old != nil {
		h = s.continueHistory(old, revision, atMillis)
	}
	h.Conversions = slices.DeleteFunc(h.Conversions, func(c Converted) bool {
		t := s.TableByID(c.Table)
		return (t == nil || !slices.Contains(t.StoredIDs, c.Column)) && !restorable(c.Table, c.Column)
	})
	s.Layout.History = h
	h.Conversions = s.withImplied()
	if len(h.Conversions) > maxHistory {
		h.trim(rank(h.Conversions))
	}
	h.Incomplete = slices.Compact(slices.Sorted(slices.Values(h.Incomplete)))
	s.Layout.History = h
}

// withImplied returns a new list with the conversions of all columns.
func (s *Schema) withImplied() []Converted {
	all := slices.Clone(s.Layout.History.Conversions)
	for _, t := range s.Tables {
		for i := range t.Columns {
			if col := &t.Columns[i]; col.from.text != "" {
				_, implied := s.historyOf(t, col)
				all = append(all, implied...)
			}
		}
	}
	return all
}

func (s *Schema) continueHistory(old *Schema, revision uint64, atMillis int64) History {
	h := History{old.withImplied(), slices.Clone(old.Layout.History.Incomplete)}
	renumbered := map[[2]uint32]uint32{} // by table and column
	for _, before := range old.Tables {
		if old.mayLackHistory(before) {
			h.Incomplete = append(h.Incomplete, before.ID)
		}
		t := s.TableByID(before.ID)
		if t == nil {
			continue
		}
		for _, ran := range conversions(old, t) {
			if ran.Column.Computed != nil { // repeating it does no harm
				continue
			}
			c := Converted{Table: t.ID, Cast: true, Type: ran.Column.typeText()}
			if ran.expr != nil {
				c = describeFrom(t, ran.Column, before)
			}
			if c.Column, c.Revision, c.AtMillis = ran.Column.ID, revision, atMillis; ran.replaces >= 0 {
				was := &before.Columns[ran.replaces]
				c.Was, renumbered[[2]uint32{t.ID, was.ID}] = was.typeText(), c.Column
			}
			h.Conversions = append(h.Conversions, c)
		}
	}
	for i := range h.Conversions {
		c := &h.Conversions[i]
		c.Column, c.inputs = cmp.Or(renumbered[[2]uint32{c.Table, c.Column}], c.Column), slices.Clone(c.inputs)
		for j, read := range c.inputs {
			c.inputs[j].id = cmp.Or(renumbered[[2]uint32{c.Table, read.id}], read.id)
		}
	}
	return h
}

// ColumnIn returns the present names of the converted column. They are empty if it is dropped.
func (c *Converted) ColumnIn(s *Schema) (table, column string) {
	if t := s.TableByID(c.Table); t != nil {
		if at, ok := t.ColumnByID(c.Column); ok {
			return t.Name, t.Columns[at].Name
		}
	}
	return "", ""
}

func (h *History) empty() bool { return len(h.Conversions)+len(h.Incomplete) == 0 }

func (h *History) appendBinary(dst []byte) []byte {
	dst = record.AppendNumbers(record.AppendNumbers(dst, uint32(len(h.Incomplete))), h.Incomplete...)
	dst = record.AppendNumbers(dst, uint32(len(h.Conversions)))
	for _, c := range h.Conversions {
		var cast uint32
		if c.Cast {
			cast = 1
		}
		dst = record.AppendTexts(record.AppendNumbers(dst, c.Table, c.Column, c.Again, cast), c.From, c.Form, c.Was, c.Type)
		dst = record.AppendNumbers(dst, c.Revision, uint64(c.AtMillis), uint64(len(c.inputs)))
		for _, read := range c.inputs {
			dst = record.AppendNumbers(record.AppendTexts(dst, read.name), read.id)
		}
	}
	return dst
}

func (d *layoutDecoder) history() (h History) {
	for range d.Count() {
		h.Incomplete = append(h.Incomplete, d.number())
	}
	for range d.Count() {
		c := Converted{Table: d.number(), Column: d.number(), Again: d.number(), Cast: d.UpTo(1) == 1,
			From: d.Text(), Form: d.Text(), Was: d.Text(), Type: d.Text(), Revision: d.Number(), AtMillis: int64(d.UpTo(math.MaxInt64))}
		for range d.Count() {
			c.inputs = append(c.inputs, input{d.Text(), d.number()})
		}
		h.Conversions = append(h.Conversions, c)
	}
	if h.empty() {
		d.Fail()
	}
	return h
}
