package keyspace

import (
	"bytes"
	"testing"

	"lockstep/engine/entry"
)

func TestAnIDIsParsedAsItWasAppended(t *testing.T) {
	for _, id := range []entry.ID{{Key: "order-7"}, {Key: "order-7", Caller: "shop"}, {Session: 1, Counter: 2}, {Session: 1, Counter: 256, Caller: "shop"}} {
		if got, ok := ParseID(AppendID(nil, id)); !ok || got != id {
			t.Errorf("%+v comes back as %+v, %v", id, got, ok)
		}
	}
	whole := AppendID(nil, entry.ID{Session: 1, Counter: 2})
	for n := range len(whole) {
		if id, ok := ParseID(whole[:n]); ok {
			t.Errorf("the first %d bytes give %+v", n, id)
		}
	}
}

func TestAPrefixEndsWhereTheNextOneBegins(t *testing.T) {
	for _, n := range []uint32{0, 0xff, 0xffff, 0x01020304} {
		prefix := Prefix(Rows, n)
		last, end := append(bytes.Clone(prefix), 0xff, 0xff), PrefixEnd(prefix)
		if bytes.Compare(last, end) >= 0 || bytes.Compare(end, Prefix(Rows, n+1)) > 0 {
			t.Errorf("the prefix %x ends at %x", prefix, end)
		}
		if got := NumberOf(string(last)); got != n {
			t.Errorf("the key %x has the number %#x", last, got)
		}
	}
}
