package importer

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/router/client"
)

// numberedTable has the key row_number. Another writer takes the numbers 1 and 2 when the import has begun.
type numberedTable struct {
	group
	rows    map[int64]int64 // the column n by number
	refusal error           // of a batch that meets a row; nil lists the row
}

func (n *numberedTable) Import(_ context.Context, _ string, b *client.ImportBatch) (*client.ImportResult, error) {
	var rows [][3]int64
	if err := json.Unmarshal(b.Rows, &rows); err != nil {
		return nil, err
	}
	n.rows[1], n.rows[2] = -1, -1
	result := &client.ImportResult{}
	for i, row := range rows {
		if n.rows[row[0]] != 0 {
			result.Rejected = append(result.Rejected, client.RejectedRow{Row: i, Code: "already_exists", Columns: []string{numberColumn}})
		}
	}
	if len(result.Rejected) > 0 {
		return result, n.refusal
	}
	for i := 0; i < len(rows) && !b.DryRun; i++ {
		n.rows[rows[i][0]] = rows[i][2]
	}
	return result, nil
}

func TestATakenNumberRejectsNoRow(t *testing.T) {
	m, err := NewMatcher([]byte(`{"tables": {"t": {"key": ["row_number"], "columns": {"row_number": {"type": "int"}}}}}`), "t", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		visible bool
		refusal error
	}{{true, nil}, {false, nil}, {false, &client.Problem{Code: "forbidden", Detail: "ann may not see the row"}}} {
		table := &numberedTable{rows: map[int64]int64{}, refusal: c.refusal}
		table.slowCopy = func() uint64 { return 0 }
		report, err := Run(t.Context(), table, &lines{rows: strings.Fields("[0,7] [0,8] [0,9]")}, Options{
			ID: "i", Matcher: m, Rejects: filepath.Join(t.TempDir(), "bad"), Notify: func(string) {}, Progress: func(Progress) {},
			Highest: func(context.Context, string) (int64, error) {
				if !c.visible {
					return 0, nil
				}
				return slices.Max(append(slices.Collect(maps.Keys(table.rows)), 0)), nil
			},
		})
		want := map[int64]int64{1: -1, 2: -1}
		if c.visible {
			want[3], want[4], want[5] = 7, 8, 9
		}
		if !maps.Equal(table.rows, want) || report.Rejected > 0 || (err == nil) != c.visible || err != nil && !strings.Contains(err.Error(), "sees all rows") {
			t.Errorf("%+v: %v, %d rejected, %v", c, table.rows, report.Rejected, err)
		}
	}
}

// revokingTable refuses the first batch with rows, and all later ones.
type revokingTable struct {
	numberedTable
	revoked bool
}

func (r *revokingTable) Import(ctx context.Context, group string, b *client.ImportBatch) (*client.ImportResult, error) {
	if r.revoked = r.revoked || string(b.Rows) != "[]"; r.revoked {
		return nil, &client.Problem{Code: "forbidden", Step: "caller"}
	}
	return r.numberedTable.Import(ctx, group, b)
}

func TestARevokedTokenRejectsNoRow(t *testing.T) {
	table := &revokingTable{numberedTable: numberedTable{rows: map[int64]int64{}}}
	table.slowCopy = func() uint64 { return 0 }
	_, err := Run(t.Context(), table, &lines{rows: strings.Fields("[0,7] [0,8] [0,9]")}, Options{
		ID: "i", Notify: func(string) {}, Progress: func(Progress) {},
	})
	if !client.HasCode(err, "forbidden") || errors.As(err, new(*Rejection)) {
		t.Errorf("got %v", err)
	}
}
