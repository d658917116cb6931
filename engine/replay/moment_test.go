package replay

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/recording"
)

// The position of a time is found even if the clocks of some entries were wrong.
func TestAMomentInALogWithWrongClocks(t *testing.T) {
	const hour = 3_600_000
	for _, c := range []struct {
		name   string
		stamps []int64
		at     int64
		want   int // number of entries before it
	}{
		{"clocks are right", []int64{10, 20, 30, 40}, 30, 3},
		{"before all", []int64{10, 20, 30}, 5, 0},
		{"after all", []int64{10, 20, 30}, 99, 3},
		{"two primaries differ by some milliseconds", []int64{10, 31, 29, 40, 41, 42}, 30, 3},
		{"one commit was 8 hours fast", []int64{10, 20, 8 * hour, 30, 40, 50}, 40, 5},
		{"three were, and the time is after them", []int64{10, 8 * hour, 8*hour + 1, 8*hour + 2, 20, 30, 40, 50, 60}, 50, 8},
		{"one was an hour slow, after that time", []int64{hour, hour + 10, hour + 20, hour + 30, 40, hour + 50}, hour + 10, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, got := moment{at: c.at}, 0
			for i, stamp := range c.stamps {
				cmd := entry.Encode(&entry.Feed{TimeMillis: stamp})
				for _, rec := range m.next(&recording.Record{Kind: recording.KindEntry, Index: uint64(i + 1), Cmd: cmd}) {
					if got++; rec.Index != uint64(got) {
						t.Fatalf("got entry %d, want %d", rec.Index, got)
					}
				}
			}
			if got != c.want {
				t.Errorf("%d entries are before it, want %d", got, c.want)
			}
			if m.reached() != (c.want < len(c.stamps)) {
				t.Errorf("reached: %t", m.reached())
			}
			if end := m.next(&recording.Record{Kind: recording.KindEnd}); len(end) != 1 {
				t.Error("the end of the recording was held back")
			}
		})
	}
}
