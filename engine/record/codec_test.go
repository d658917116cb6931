package record_test

import (
	"bytes"
	"reflect"
	"testing"

	"lockstep/engine/record"
)

// sample has a field of each kind.
type sample struct {
	number  int64
	text    string
	on, off bool
	list    []uint64
	next    *string
	later   uint32 // older records lack it
}

func (s *sample) fields(c *record.Codec) {
	record.Numbers(c, &s.number)
	record.Texts(c, &s.text)
	record.Flags(c, &s.off, &s.on)
	record.List(c, &s.list, func(n *uint64, c *record.Codec) { record.Numbers(c, n) })
	record.Optional(c, &s.next, func(text *string, c *record.Codec) { record.Texts(c, text) })
	if s.later != 0 || c.More() {
		record.Numbers(c, &s.later)
	}
}

func (s *sample) encode(form record.Form) []byte {
	c := record.Codec{Form: form}
	s.fields(&c)
	return c.Buf
}

func TestStoredForms(t *testing.T) {
	old := sample{number: -1, text: "a", on: true, list: []uint64{3}, next: new("b")}
	newer := sample{list: []uint64{}, later: 5}
	for _, c := range []struct {
		form   record.Form
		sample sample
		stored string
	}{
		{record.Unsigned, old, "ffffffffffffffffff01" + "0161" + "02" + "0103" + "010162"},
		{record.Signed, old, "01" + "0261" + "04" + "0206" + "020262"},
		{record.Unsigned, newer, "000000000005"},
		{record.Signed, newer, "00000000000a"},
	} {
		stored := unhex(t, c.stored)
		if got := c.sample.encode(c.form); !bytes.Equal(got, stored) {
			t.Errorf("%+v is stored as %x, want %x", c.sample, got, stored)
		}
		var got sample
		if !record.Decode(stored, c.form, got.fields) || !reflect.DeepEqual(got, c.sample) {
			t.Errorf("%x is read as %+v, want %+v", stored, got, c.sample)
		}
	}
}

func TestDamagedRecordsAreRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		form   record.Form
		stored string
	}{
		{"nothing", record.Unsigned, ""},
		{"a missing field", record.Unsigned, "00000000"},
		{"a byte too many", record.Unsigned, "00000000000500"},
		{"a text beyond the end", record.Unsigned, "0009000000"},
		{"a huge list", record.Unsigned, "000000ffffffff0700"},
		{"a negative length", record.Signed, "0001000000"},
	} {
		if record.Decode(unhex(t, c.stored), c.form, new(sample).fields) {
			t.Errorf("%s is accepted", c.name)
		}
	}
}

func FuzzCodec(f *testing.F) {
	forms := []record.Form{record.Unsigned, record.Signed}
	for _, form := range forms {
		f.Add((&sample{number: -7, text: "a", on: true, list: []uint64{1 << 63}, next: new("b"), later: 1}).encode(form))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		for _, form := range forms {
			var first, again sample
			if !record.Decode(src, form, first.fields) {
				continue
			}
			if !record.Decode(first.encode(form), form, again.fields) || !reflect.DeepEqual(first, again) {
				t.Errorf("%+v was stored and read as %+v", first, again)
			}
		}
	})
}
