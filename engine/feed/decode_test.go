package feed

import (
	"encoding/hex"
	"testing"
)

// A record of the change feed that a disk or another node has damaged gives an error,
// never a panic.
func FuzzFeedRecord(f *testing.F) {
	for _, seed := range []string{
		"01010570726963650132", // one message
		"02" + "80d095ffbc31" + "03" + "11" + "0100000000000a11ce0000000000000001" + "00" + "00",
		"02310b11faffffffff0101000000000a11ce080001020000020100", // two columns with one name
	} {
		raw, err := hex.DecodeString(seed)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		n := 0
		err := decode(make([]byte, 9), src, nil, func(e *Event) bool {
			n++
			_ = e.AppendJSON(nil)
			return true
		})
		if err == nil && n > len(src) {
			t.Errorf("%d events in %d bytes", n, len(src))
		}
	})
}

// A record of many tables may end with a change that has fewer bytes than its table's number.
func TestATablesNumberIsNoCount(t *testing.T) {
	d := decoder{src: []byte{29, 0}, tables: make([]table, 30)}
	if d.table() != &d.tables[29] {
		t.Error(d.err)
	}
}
