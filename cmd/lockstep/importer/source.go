package importer

import (
	"fmt"
	"strings"
)

// Source returns the same records in the same order each time it is opened.
type Source interface {
	// Columns names the table's columns for the values of rows that are arrays.
	Columns() []string
	// Next returns the next record, or io.EOF. Any other error stops the import after the records
	// before it. The caller keeps the record's bytes, so they must not be reused.
	Next() (Record, error)
}

// Record is one row of a source.
type Record struct {
	Line int64  // in the file, or the number of the row
	Row  []byte // a JSON array or object; unused if Rejected is set
	// Text is what the file of rejected rows gets; the line end is optional. If it is nil, the file gets Row
	// as a JSON object.
	Text     []byte
	Original []byte     // of a rejected record, if Text may be rewritten; the hash for resuming covers it
	Rejected *Rejection // if the source can't convert the record
	Share    float64    // of the source that has been read, up to 1; 0: unknown

	cycle int // how many of the next records must be in the same batch, because they refer to each other
}

// Rejection says why a record wasn't imported.
type Rejection struct {
	Line   int64  `json:"line"` // Run takes it from the record
	Column string `json:"column,omitempty"`
	Value  string `json:"value,omitempty"` // as it is shown; text has quotes
	Code   string `json:"code,omitempty"`  // if the table rejected the row
	Reason string `json:"reason"`
	// Keyless says that the row met an existing one by its defaults, not by a value of the input.
	Keyless bool `json:"-"`

	references []string // whose targets are missing
}

func (r *Rejection) Error() string {
	place := []string{fmt.Sprintf("line %d", r.Line)}
	if r.Column != "" {
		place = append(place, "column "+r.Column)
	}
	if r.Value != "" {
		place = append(place, "value "+r.Value)
	}
	text := strings.Join(place, ", ") + ": " + r.Reason
	if r.Code != "" && r.Code != "invalid" {
		text += " (" + r.Code + ")"
	}
	return text
}
