package importer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/client"
)

// numbers is a source of the rows [1] to [last]. It can't convert multiples of 11.
type numbers struct{ at, last int64 }

func (s *numbers) Columns() []string { return []string{"n"} }

func (s *numbers) Next() (Record, error) {
	if s.at++; s.at > s.last {
		return Record{}, io.EOF
	}
	r := Record{Line: s.at, Row: fmt.Appendf(nil, "[%d]", s.at), Text: fmt.Append(nil, s.at)}
	if s.at%11 == 0 {
		r.Rejected = &Rejection{Reason: "unreadable"}
	}
	return r, nil
}

// group rejects duplicates and multiples of 7, lists 2 rejections at most, and affords 20 rows at once.
type group struct {
	Client   // these tests call none of its other methods
	progress []client.ImportProgress
	rows     []int64
	batches  uint64
	event    func() error  // called before and after each request
	slowCopy func() uint64 // returns its revision
}

func (g *group) Imports(context.Context, string, string) ([]client.ImportProgress, error) {
	return g.progress, nil
}

func (g *group) Partitions(context.Context, string) (json.RawMessage, error) {
	return fmt.Appendf(nil, `{"partitions":[{"node":"dead","status":"unavailable"},{"node":"slow","status":"available","revision":%d}]}`, g.slowCopy()), nil
}

func (g *group) Import(_ context.Context, _ string, b *client.ImportBatch) (*client.ImportResult, error) {
	var rows [][1]int64
	if err := errors.Join(g.event(), json.Unmarshal(b.Rows, &rows)); err != nil {
		return nil, err
	}
	if !b.DryRun && g.progress != nil && g.progress[0].Position != b.From {
		return nil, &client.Problem{Code: "conflict"}
	}
	if len(rows) > 20 {
		return nil, &client.Problem{Code: "cost_exceeded"}
	}
	result, after := &client.ImportResult{}, slices.Clone(g.rows)
	for i, row := range rows {
		if result.More = len(result.Rejected) == 2; result.More {
			break
		} else if row[0]%7 == 0 || slices.Contains(after, row[0]) {
			result.Rejected = append(result.Rejected, client.RejectedRow{Row: i, Columns: []string{"n"}, Message: "refused"})
		} else {
			after = append(after, row[0])
			result.Inserted++
		}
	}
	if !b.DryRun && len(result.Rejected) == 0 {
		g.rows, g.progress = after, []client.ImportProgress{{ID: b.ID, Position: b.To, Note: b.Note, Done: b.Done}}
		g.progress[0].Inserted = int64(len(after))
		g.batches += uint64(min(len(rows), 1))
	}
	result.Revision = g.batches
	return result, g.event()
}

func (g *group) run(t *testing.T, last int64, rejects string) error {
	_, err := Run(t.Context(), g, &numbers{last: last}, Options{
		ID: "i", Resume: true, MayStart: true, Rejects: rejects, Header: []byte("n\n"),
		Notify: func(string) {}, Progress: func(Progress) {},
	})
	return err
}

// Before or after each request in turn, the import dies or another process overtakes it.
func TestEveryRecordEndsUpInOnePlace(t *testing.T) {
	const last = 45
	var rows []int64
	for n := range int64(last + 1) {
		if n%7 != 0 && n%11 != 0 {
			rows = append(rows, n)
		}
	}
	for _, overtaken := range []bool{false, true} {
		for at, events := 1, 1; at <= events; at++ {
			g, file := &group{}, filepath.Join(t.TempDir(), "rejects")
			events = 0
			g.event = func() error {
				if events++; events != at {
					return nil
				} else if overtaken {
					return g.run(t, last, file)
				}
				return io.ErrClosedPipe
			}
			first := g.run(t, last, file)
			err := g.run(t, last, file)
			rejected, _ := os.ReadFile(file)
			reasons, _ := os.ReadFile(file + ReasonsSuffix)
			if err != nil || !slices.Equal(g.rows, rows) || string(rejected) != "n\n7\n11\n14\n21\n22\n28\n33\n35\n42\n44\n" ||
				strings.Count(string(reasons), "\n") != 10 || !strings.HasSuffix(string(reasons), "line 42, column n, value 42: refused\nline 44: unreadable\n") {
				t.Fatalf("event %d, overtaken %v: %v, then %v\n%v\n%s%s", at, overtaken, first, err, g.rows, rejected, reasons)
			}
		}
	}
}

func TestResumingALostImportNamesTheWayOut(t *testing.T) {
	_, err := Run(t.Context(), &group{}, &numbers{last: 1}, Options{ID: "i", Resume: true, Notify: func(string) {}, Progress: func(Progress) {}})
	if !strings.Contains(fmt.Sprint(err), "leave out --resume") {
		t.Error(err)
	}
}

func TestResumingAnEarlierReleaseNamesItsReading(t *testing.T) {
	const flags = "--escapes none --quotes double --null '' --header yes"
	g := &group{event: func() error { return nil }}
	_ = g.run(t, 45, "") // it stops at the first rejected row
	own := strings.Replace(g.progress[0].Note, `"hash":"`, `"hash":"0","was":"`, 1)
	for note, named := range map[string]bool{`{"hash":"1"}`: true, own: false} {
		g.progress[0].Note = note
		if err := g.run(t, 45, ""); !strings.Contains(fmt.Sprint(err), "differ from") || strings.Contains(err.Error(), flags) != named {
			t.Errorf("%s: %v", note, err)
		}
	}
}

func TestImportWaitsOnlyForCopiesThatMakeProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stuckAt = 10
		began := time.Now()
		g := &group{slowCopy: func() uint64 { return min(uint64(time.Since(began).Seconds()), stuckAt) }}
		g.event = func() error {
			if at := g.slowCopy(); at < stuckAt && g.batches > at+maxLagBatches+1 {
				return fmt.Errorf("batch %d was sent while a copy was at %d", g.batches, at)
			}
			return nil
		}
		err := g.run(t, 500, filepath.Join(t.TempDir(), "rejects"))
		if took := time.Since(began).Round(time.Second); err != nil || took != stuckAt*time.Second+stuckAfter {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestBatchSizeFollowsExecutionTimeNotDistance(t *testing.T) {
	for _, trip := range []time.Duration{time.Millisecond, 200 * time.Millisecond} {
		s := batchSize{rows: firstBatchRows, ceiling: client.MaxImportRows}
		s.took(0, trip)
		for range 20 {
			s.took(s.rows, trip+time.Duration(s.rows)*batchTime/2000)
		}
		if s.rows < 1990 || s.rows > 2000 {
			t.Errorf("round trip of %s: %d rows, want 2000", trip, s.rows)
		}
	}
}

// A failover between sites, or a recovery, may take back batches that were acknowledged.
func TestAnImportSaysThatTheGroupHasLostRows(t *testing.T) {
	for whole, want := range map[bool]string{false: "has lost the last rows of import i", true: ErrLost.Error()} {
		g, lost := &group{}, false
		g.event = func() error {
			if lost || len(g.rows) == 0 {
				return nil
			}
			if g.rows, g.progress[0].Position, lost = nil, 0, true; whole {
				g.progress[0].ID = "another"
			}
			return nil
		}
		_, err := Run(t.Context(), g, &numbers{last: 45}, Options{
			ID: "i", Rejects: filepath.Join(t.TempDir(), "rejects"), Notify: func(string) {}, Progress: func(Progress) {},
		})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Error(err)
		}
	}
}
