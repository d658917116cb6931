package tabular

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxMergedBytes limits the XML that lists a sheet's merged cells. It is enough for two million.
const maxMergedBytes = 64 << 20

// merged is a range of cells that a sheet shows as one. Only its first cell has the value.
type merged struct {
	name        string // such as A2:A4
	top, bottom int64
	left, right int // from 1
	value       Cell
}

// merges applies the merged cells of a sheet to its rows, which must come in their order.
type merges struct {
	waiting []merged // by their top rows
	open    []merged // they cover the present row
}

var mergedRange = regexp.MustCompile(`^\$?([A-Z]+)\$?(\d{1,9}):\$?([A-Z]+)\$?(\d{1,9})$`)

// columnPlace returns the position of a column such as AB, from 1.
func columnPlace(letters string) (place int) {
	for _, letter := range letters {
		place = min(26*place+int(letter&31), MaxColumns+1)
	}
	return place
}

// readMerged returns the merged cells of a sheet, by their top rows. They follow its rows, so this
// takes a pass of its own.
func (b *workbook) readMerged(path string) (list []merged, err error) {
	p, err := b.open(path)
	if err != nil {
		return nil, err
	}
	rest, err := skipTo(bufio.NewReaderSize(p.limit.R, 64<<10), "mergeCells")
	if err != nil || rest == nil {
		return nil, err
	}
	var cells struct {
		List []struct {
			Range string `xml:"ref,attr"`
		} `xml:"mergeCell"`
	}
	if err := xml.NewDecoder(io.LimitReader(rest, maxMergedBytes)).Decode(&cells); err != nil {
		return nil, fmt.Errorf("its merged cells can't be read: %v; unmerge them", err) // io.EOF must not look like the end of the records
	}
	for _, c := range cells.List {
		corners := mergedRange.FindStringSubmatch(c.Range)
		if corners == nil { // a single cell
			continue
		}
		m := merged{name: c.Range, left: columnPlace(corners[1]), right: min(columnPlace(corners[3]), MaxColumns)}
		m.top, _ = strconv.ParseInt(corners[2], 10, 64)
		m.bottom, _ = strconv.ParseInt(corners[4], 10, 64)
		list = append(list, m)
	}
	slices.SortStableFunc(list, func(a, b merged) int { return cmp.Compare(a.top, b.top) })
	return list, nil
}

// skipTo returns XML from the first element with a name on, or nil. It only looks for the tag, which is
// many times faster than decoding what is before it.
func skipTo(in *bufio.Reader, name string) (io.Reader, error) {
	for {
		tag, err := in.ReadSlice('<')
		before, _, found := bytes.Cut(tag, []byte(name))
		if found && (len(before) == 0 || before[len(before)-1] == ':' && !bytes.ContainsAny(before, "/> ")) {
			return io.MultiReader(strings.NewReader("<"+string(tag)), in), nil
		}
		for errors.Is(err, bufio.ErrBufferFull) { // the rest of a long text
			_, err = in.ReadSlice('<')
		}
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// cellAt returns the cell at a place, from 1. It widens the record for that.
func (rec *Record) cellAt(place int) *Cell {
	for len(rec.Cells) < place {
		rec.Cells = append(rec.Cells, Cell{Kind: Null})
	}
	return &rec.Cells[place-1]
}

// advance takes the values of the ranges that begin in a row, and empties the cells that ranges hide.
func (m *merges) advance(rec *Record) error {
	for len(m.waiting) > 0 && m.waiting[0].top <= rec.Line {
		next := m.waiting[0]
		m.waiting = m.waiting[1:]
		if next.top == rec.Line && next.left <= len(rec.Cells) {
			first := rec.Cells[next.left-1]
			next.value = Cell{bytes.Clone(first.Text), first.Kind}
		}
		m.open = append(m.open, next)
	}
	m.open = slices.DeleteFunc(m.open, func(c merged) bool { return c.bottom < rec.Line })
	covered := 0
	for _, c := range m.open {
		covered += max(c.right-c.left+1, 1)
		if covered > MaxColumns {
			return errors.New("merged cells overlap; unmerge them")
		}
		for place := c.left; place <= min(c.right, len(rec.Cells)); place++ {
			if place > c.left || rec.Line > c.top {
				rec.Cells[place-1] = Cell{Kind: Null}
			}
		}
	}
	return nil
}

// fillMerged gives a row the values of the merged cells that reach into it. Text above several rows
// belongs to each. A number may be a sum that would then count twice, and a value across columns
// may be a heading, so those need --merged.
func (s *xlsxSource) fillMerged(rec *Record) {
	r := s.r
	hasOwnValue := slices.ContainsFunc(rec.Cells, func(c Cell) bool { return len(c.Text) > 0 })
	if !hasOwnValue || r.options.Merged == "first" { // without a value, it is the lower part of a tall row
		return
	}
	for _, c := range s.merges.open {
		if len(c.value.Text) == 0 || c.left > c.right {
			continue
		}
		*rec.cellAt(c.left) = c.value
		others := s.namedPlaces(c.left+1, c.right)
		switch {
		case s.current == s.first && c.top <= r.headerLine && r.headerLine < rec.Line:
			rec.Err = fmt.Errorf("the merged cells %s of the header reach into this row; if it has the names, add --header %d", c.name, rec.Line)
		case r.options.Merged == "fill":
			for _, place := range others {
				*rec.cellAt(place) = c.value
			}
		case len(others) > 0:
			rec.Err = c.refusal("several columns")
		case c.value.Kind == Literal && looksNumeric(c.value.Text) && s.isShared(c, rec.Line):
			rec.Err = c.refusal("several rows, and a sum would count it for each")
		case rec.Line > c.top && len(r.columns) > 0:
			r.note("The value of cells that are merged over several rows goes to each of those rows; --merged first changes this.")
		}
	}
}

// isShared reports whether a range may give its value to more than one record. If all values of a row
// are merged down as far, it is only a tall row.
func (s *xlsxSource) isShared(c merged, line int64) bool {
	if line > c.top {
		return true
	}
	asTall := 0
	for _, other := range s.merges.open {
		if len(other.value.Text) > 0 && other.bottom >= c.bottom {
			asTall++
		}
	}
	return c.bottom > c.top && asTall < s.filled
}

// namedPlaces returns the places in a range whose columns have names.
func (s *xlsxSource) namedPlaces(from, to int) (places []int) {
	for place := from; place <= min(to, len(s.r.names)); place++ {
		if s.r.names[place-1] != "" {
			places = append(places, place)
		}
	}
	return places
}

func (c merged) refusal(reach string) error {
	return fmt.Errorf("the merged cells %s have the value %.40q for %s; --merged fill gives it to each cell, and --merged first only to the first",
		c.name, c.value.Text, reach)
}
