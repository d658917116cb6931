package participant

import (
	"reflect"
	"testing"
)

func FuzzDecode(f *testing.F) {
	f.Add(Encode(&Prepare{Attempt: "a", Waits: true, Program: Barrier()}))
	f.Add(Encode(&Decide{Attempt: "a", Commit: true, Manifest: []byte("m")}))
	f.Add(Encode(&Prepared{Marks: []Mark{{OnRow, Writes, "k"}}, Changes: Changes{Rows: []Write{{Key: []byte("k")}}}}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		records := func() []Record { return []Record{&Prepare{}, &Decide{}, &Prepared{}, &Receipt{}, &Claims{}} }
		again := records()
		for i, r := range records() {
			if Decode(raw, r) != nil {
				continue
			}
			if p, ok := r.(*Prepared); ok && len(p.Timers) == 0 {
				p.Timers = nil // an empty list isn't stored
			}
			if err := Decode(Encode(r), again[i]); err != nil || !reflect.DeepEqual(r, again[i]) {
				t.Errorf("%+v was stored and read as %+v, error %v", r, again[i], err)
			}
		}
	})
}
