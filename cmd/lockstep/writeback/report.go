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
)

// Report describes one table.
type Report struct {
	Table  string         `json:"table"`
	Counts map[Result]int `json:"counts"`
	Rows   []Row          `json:"rows"` // the first Options.Show rows of each result except Equal
}

// Row describes one row.
type Row struct {
	Key    []json.RawMessage `json:"key"`
	Result Result            `json:"result"`
	Detail string            `json:"detail,omitempty"`
}

func newReport(table string) *Report {
	return &Report{Table: table, Rows: []Row{}, Counts: map[Result]int{Equal: 0, Inserted: 0, Overwritten: 0, Kept: 0, Refused: 0}}
}

func (j *tableJob) record(r row, result Result, detail string) {
	j.report.Counts[result]++
	if result == Equal || j.report.Counts[result] > j.Show {
		return
	}
	shown := Row{Result: result, Detail: detail}
	for _, name := range j.table.Key {
		shown.Key = append(shown.Key, r[name])
	}
	j.report.Rows = append(j.report.Rows, shown)
}
