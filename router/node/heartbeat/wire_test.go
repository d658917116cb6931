package heartbeat

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"lockstep/policy/supervision"
	"lockstep/router/node/clock"
)

func genBeat() *rapid.Generator[supervision.Beat] {
	span := rapid.Custom(func(t *rapid.T) time.Duration {
		return time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "us")) * time.Microsecond
	})
	return rapid.Custom(func(t *rapid.T) supervision.Beat {
		b := supervision.Beat{From: rapid.StringMatching(`[a-z0-9]{1,20}`).Draw(t, "from"), Boot: rapid.Uint64Min(1).Draw(t, "boot"),
			Sequence: rapid.Uint64().Draw(t, "sequence"), Stalled: span.Draw(t, "stalled") / 1000 * 1000}
		b.Stalled = b.Stalled.Truncate(time.Microsecond) % (300 * 24 * time.Hour)
		for range rapid.IntRange(0, 5).Draw(t, "hears") {
			b.Hears = append(b.Hears, supervision.Hearing{Node: rapid.StringMatching(`[a-z0-9]{1,20}`).Draw(t, "node"),
				Age: span.Draw(t, "age") % (300 * 24 * time.Hour), HearsYou: rapid.Bool().Draw(t, "hears you")})
		}
		return b
	})
}

// A frame decodes to what was encoded. If it is cut off anywhere before the report, it is refused.
func TestFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := genBeat().Draw(t, "beat")
		report := rapid.SliceOfN(rapid.Byte(), 1, 50).Draw(t, "report")
		var says clock.Reading
		if rapid.Bool().Draw(t, "clock") {
			says = clock.Reading{Wall: time.Unix(0, rapid.Int64Range(1, 1<<62).Draw(t, "time")),
				Agreed: time.Unix(0, rapid.Int64Range(1, 1<<62).Draw(t, "agreed")), Known: rapid.IntRange(1, maxHears+1).Draw(t, "known")}
		}
		var got supervision.Beat
		raw := appendFrame(nil, &b, payload{says, report})
		back, err := decodeFrame(raw, &got)
		if err != nil || !bytes.Equal(back.report, report) || back.clock != says || !bytes.Equal(appendFrame(nil, &got, back), raw) {
			t.Fatalf("%+v was decoded as %+v with %+v: %v", b, got, back, err)
		}
		bare := appendFrame(nil, &b, payload{clock: says})
		if back, err := decodeFrame(bare, &got); err != nil || back.report != nil {
			t.Fatalf("without a report: %+v, %v", back, err)
		}
		for n := range bare {
			if _, err := decodeFrame(bare[:n], &got); err == nil {
				t.Fatalf("cut to %d of %d bytes, it was accepted", n, len(bare))
			}
		}
	})
}

// Any input is a heartbeat or an error. Nothing causes a panic.
func FuzzFrame(f *testing.F) {
	f.Add(appendFrame(nil, &supervision.Beat{From: "n1", Boot: 7, Sequence: 9, Hears: []supervision.Hearing{{Node: "n2", Age: time.Second, HearsYou: true}}}, payload{clock.Reading{Wall: time.Unix(7, 9), Agreed: time.Unix(7, 8), Known: 3}, []byte("{}")}))
	f.Add([]byte{1, 0, 0})
	f.Fuzz(func(t *testing.T, raw []byte) {
		var b supervision.Beat
		s, err := decodeFrame(raw, &b)
		if err != nil {
			return
		}
		var again supervision.Beat
		if _, err := decodeFrame(appendFrame(nil, &b, s), &again); err != nil {
			t.Fatalf("%x was decoded as %+v, which can't be decoded after encoding: %v", raw, b, err)
		}
	})
}
