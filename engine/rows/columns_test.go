package rows

import (
	"bytes"
	"strings"
	"testing"

	"lockstep/engine/value"
)

func TestColumnsReadWhatDecodeReads(t *testing.T) {
	plain := Append(nil, 300, []ColumnID{1, 2, 4, 5, 200, 201, 202}, []value.Value{
		value.OfInt(7), {}, value.OfString("short"), value.OfDouble(1.5), value.OfString(strings.Repeat("long", 50)),
		value.OfList([]value.Value{value.OfInt(-1), value.OfBool(true)}), {},
	})
	extended, err := With(nil, plain, []ColumnID{204, 205}, []value.Value{{}, value.OfTimestamp(5, 6)})
	if err != nil {
		t.Fatal(err)
	}
	late, err := AppearingAt(extended, 1000)
	if err != nil {
		t.Fatal(err)
	}
	var c Columns
	fill := value.OfString("fill")
	for _, row := range [][]byte{plain, extended, late} {
		if err := c.Open(row); err != nil {
			t.Fatal(err)
		}
		for _, id := range []ColumnID{4, 1, 2, 3, 201, 5, 200, 203, 202, 206, 204, 205} {
			want := make([]value.Value, 1)
			if _, err := Decode(row, []ColumnID{id}, []value.Value{fill}, want); err != nil {
				t.Fatal(err)
			}
			if got, err := c.Value(id, fill); err != nil || got.GoString() != want[0].GoString() {
				t.Errorf("column %d of %x: %#v, %v, want %#v", id, row, got, err, want[0])
			}
			// Peek gives up at the long step to column 200.
			if got := Peek(row, id); id < 200 && !bytes.Equal(got, value.AppendBinary(nil, want[0])) || id >= 200 && got != nil {
				t.Errorf("a peek at column %d of %x: %x", id, row, Peek(row, id))
			}
		}
	}
	if got := Peek(Append(nil, 1, []ColumnID{1, 2}, []value.Value{value.OfInt(7), {}}), 2); !bytes.Equal(got, null) {
		t.Errorf("a peek at a last column that is null: %x", got)
	}
	if got := Peek(Append(nil, 1, []ColumnID{1}, []value.Value{value.OfInt(7)}), 2); got != nil {
		t.Errorf("a peek at a column that is newer than the row: %x", got)
	}
	damaged := Append(nil, 1, []ColumnID{1, 2}, []value.Value{{}, value.OfInt(7)})
	damaged[3]++ // the first step now leads beyond the horizon
	if got := Peek(damaged, 1); got != nil {
		t.Errorf("a peek at a row with a damaged step: %x", got)
	}
	for end := range len(late) {
		if got := Peek(late[:end:end], 5); got != nil && (c.Open(late[:end]) != nil || !readsAs(&c, 5, got)) {
			t.Errorf("a peek at the first %d bytes: %x", end, got)
		}
		if c.Open(late[:end]) != nil {
			continue
		}
		if got, err := c.Value(205, fill); err == nil && !value.Same(got, fill) {
			t.Errorf("the first %d bytes have the last column: %#v", end, got)
		}
	}
}

func readsAs(c *Columns, id ColumnID, encoded []byte) bool {
	v, err := c.Value(id, value.OfString("fill"))
	return err == nil && bytes.Equal(encoded, value.AppendBinary(nil, v))
}
