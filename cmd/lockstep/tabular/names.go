package tabular

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// PlaceName returns the name of column i, from 0, if the input has none for it.
func PlaceName(i int) string { return "column" + strconv.Itoa(i+1) }

// addColumns names the columns of an input without a header.
func (r *Reader) addColumns(width int) {
	for _, name := range r.options.Columns {
		r.addColumn(strings.TrimSpace(name))
	}
	for i := 0; i < width && len(r.options.Columns) == 0; i++ {
		r.addColumn(PlaceName(i))
	}
}

// nameColumns decides about the columns that have no name in the header.
func (r *Reader) nameColumns() {
	for i, name := range r.names {
		if name != "" {
			r.nameSecond(i)
			continue
		}
		rows, filled, numbers := 0, 0, 0
		for _, rec := range r.ahead {
			if rec.Err != nil || i >= len(rec.Cells) || len(rec.Cells) != len(r.names) && r.format == "csv" && !r.padded {
				continue
			}
			if rows++; len(rec.Cells[i].Text) > 0 {
				if filled++; allDigits(rec.Cells[i].Text) {
					numbers++
				}
			}
		}
		name = r.freeName(PlaceName(i))
		switch {
		case filled > 0 && r.options.Type(name) != "":
			r.rename(i, name)
		case r.options.Type("") != "":
			r.columns[i] = r.newColumn("")
		case i == 0 && filled > 0 && numbers == rows:
			r.columns[i].rowNumbers = true
			r.note("The first column has no name and holds row numbers, as pandas and R write them. It is left out; --map %s=COLUMN imports it.", name)
		case filled > 0 && filled == len(r.ahead): // otherwise only the rows with a value are rejected
			r.rename(i, name)
		}
	}
}

func (r *Reader) rename(i int, name string) {
	r.names[i], r.columns[i] = name, r.newColumn(name)
	r.note("Column %d has no name, so it is called %s.", i+1, name)
}

// freeName returns a name that can't be taken for one in the header, such as "Column 1".
func (r *Reader) freeName(name string) string {
	plain := strings.NewReplacer(" ", "", "_", "")
	if slices.ContainsFunc(r.names, func(other string) bool { return strings.EqualFold(plain.Replace(other), name) }) {
		return "unnamed_" + name
	}
	return name
}

// checkNamed returns an error if cell i has a value that no column takes.
func (r *Reader) checkNamed(i int, text []byte) error {
	const problem = "cell %d has the value %.40q, but the header has no name for it"
	if len(text) == 0 {
		return nil
	} else if i >= len(r.columns) {
		return fmt.Errorf(problem, i+1, text)
	}
	if c := r.columns[i]; c.name != "" || c.kind != "" || c.rowNumbers && allDigits(text) {
		return nil
	}
	return fmt.Errorf(problem+"; use --map %s=COLUMN or --ignore %[3]s", i+1, text, r.freeName(PlaceName(i)))
}
