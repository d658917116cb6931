package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"testing"

	"lockstep/router/client"
)

// chain is a source in which each row refers to the one before. The row 1000 is missing.
type chain struct{ at int64 }

func (c *chain) Columns() []string { return []string{"id", "up"} }

func (c *chain) Next() (Record, error) {
	if c.at++; c.at == 1000 {
		c.at++
	} else if c.at > 1010 {
		return Record{}, io.EOF
	}
	return Record{Line: c.at, Row: fmt.Appendf(nil, "[%d,%d]", c.at, max(c.at-1, 1))}, nil
}

// emptyTable knows only the rows of the present batch.
type emptyTable struct{ Client }

func (emptyTable) Import(_ context.Context, _ string, b *client.ImportBatch) (*client.ImportResult, error) {
	var rows [][2]int64
	result, has, err := &client.ImportResult{}, map[int64]bool{}, json.Unmarshal(b.Rows, &rows)
	for i, row := range rows {
		if has[row[0]] = row[0] == row[1] || has[row[1]]; has[row[0]] {
			result.Inserted++
		} else {
			result.Rejected = append(result.Rejected, client.RejectedRow{Row: i, Code: "reference_violation", Message: "t.up refers to a row that is not in t", References: []string{"up"}})
		}
	}
	return result, err
}

func TestADryRunKnowsTheKeysOfEarlierBatches(t *testing.T) {
	m, err := NewMatcher([]byte(`{"tables": {"t": {"key": ["id"], "columns": {"id": {"type": "int"}, "up": {"type": "int", "references": "t"}}}}}`), "t", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := Run(t.Context(), emptyTable{}, &chain{}, Options{Table: "t", DryRun: true, Matcher: m, Notify: func(string) {}, Progress: func(Progress) {}})
	if err != nil || r.Inserted != 999 || r.Rejected != 10 {
		t.Errorf("%+v, %v", r, err)
	}
}
