package writeback

import "encoding/json"

// Result says what happened to a row of the source, or what would happen in a dry run.
type Result string

// The results.
const (
	Equal       Result = "equal"       // the target has the same row
	Inserted    Result = "inserted"    // the target had no row with this key
	Overwritten Result = "overwritten" // the target had other values
	Kept        Result = "kept"        // the target has other values, and keeps them
	Refused     Result = "refused"     // the row breaks a check, a unique index or a limit, or would get the wrong parent
	Deleted     Result = "deleted"     // only the target had it
	Skipped     Result = "skipped"     // a delayed call or a file that isn't restored, such as an overdue call
)

const changedMeanwhile = "changed while this command ran"

// Report describes one table.
type Report struct {
	Table  string         `json:"table"`
	Counts map[Result]int `json:"counts"`
	Rows   []Row          `json:"rows"` // the first Options.Show rows of each result except Equal
	// Cascades has the references that led to extra rows of this table.
	Cascades []*Cascade `json:"cascades,omitempty"`
}

// Cascade counts the children that deleting extra rows would affect through one reference.
type Cascade struct {
	Table     string `json:"table"` // of the children
	Reference string `json:"reference"`
	OnDelete  string `json:"on_delete"`
	Deleted   int    `json:"deleted"` // they are extra rows themselves, and go first
	Staying   int    `json:"staying"` // their parents are refused; at most 10,000 of each parent are counted
}

func (j *tableJob) cascade(via *reference) *Cascade {
	for _, c := range j.report.Cascades {
		if c.Table == via.child.name && c.Reference == via.name {
			return c
		}
	}
	c := &Cascade{Table: via.child.name, Reference: via.name, OnDelete: via.OnDelete}
	j.report.Cascades = append(j.report.Cascades, c)
	return c
}

// Row describes one row.
type Row struct {
	Key    []json.RawMessage `json:"key"`
	Result Result            `json:"result"`
	Detail string            `json:"detail,omitempty"`
}

// newReport has a count for each result that is possible.
func (o *Options) newReport(table string, more ...Result) *Report {
	r := &Report{Table: table, Rows: []Row{}, Counts: map[Result]int{Equal: 0, Inserted: 0, Overwritten: 0, Kept: 0, Refused: 0}}
	if o.DeleteExtra {
		r.Counts[Deleted] = 0
	}
	for _, result := range more {
		r.Counts[result] = 0
	}
	return r
}

func (r *Report) add(key []json.RawMessage, result Result, detail string, show int) {
	r.Counts[result]++
	if result != Equal && r.Counts[result] <= show {
		r.Rows = append(r.Rows, Row{Key: key, Result: result, Detail: detail})
	}
}

func (j *tableJob) record(r row, result Result, detail string) {
	var key []json.RawMessage
	for _, name := range j.table.Key {
		key = append(key, r[name])
	}
	j.report.add(key, result, detail, j.Show)
}
