package timer

import (
	"testing"

	"lockstep/engine/program"
)

// stuckHost has a table whose next row doesn't commit.
type stuckHost struct {
	Host
	store records
	end   Attempt
}

func (h stuckHost) Timers(change func(*Writer) error) error {
	return Update(h.store, nil, 1, 1, change)
}

func (h stuckHost) Walk(b *Batch) error {
	b.Done = b.Pass(nil, h.end)
	return nil
}

func TestARunWaitsIfTooManyRowsAreAside(t *testing.T) {
	for _, c := range []struct {
		end   Attempt
		aside int64
		code  string
	}{
		{Attempt{Held: true}, maxHeldRows, ""},
		{Attempt{Abort: &program.Abort{Code: "broken"}}, MaxRowsAside, program.CodeLimitExceeded},
	} {
		h := stuckHost{store: records{string(key(keySummary, "")): encode(&Summary{RowsAside: c.aside})}, end: c.end}
		s := &Schedule{Schedule: &program.Schedule{}, Runs: []Run{{Rows: Progress{Began: 1, Waiting: c.aside}}}}
		if _, err := passRows(h, s, 0); err != nil {
			t.Fatal(err)
		}
		if r := s.Unfinished(); r == nil || r.AtMillis <= 1 || r.Code != c.code {
			t.Errorf("with %d rows aside, the run is %+v", c.aside, s.Runs[0])
		}
	}
}
