package importer

import (
	"hash/crc64"
	"strings"
	"testing"
)

// The values are those that releases without dialects have read.
func TestTheFlagsRestoreTheEarlierReading(t *testing.T) {
	m, err := NewMatcher([]byte(`{"tables":{"t":{"columns":{"id":{"type":"int"},"name":{"type":"string"}}}}}`), "t", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for input, want := range map[string]string{
		"id\tname\n1\t\\N\n":            `[1,"\\N"]`,
		"id\tname\n1\ta\\\\b\n2\t\\N\n": `[1,"a\\\\b"]`,
		"id\tname\n1\t\"a\n2\tb\"\n":    `[1,"a\n2\tb"]`,
		"\"\",\"id\",\"name\"\n,1,NA\n": `[1,"NA"]`,
	} {
		o := FileOptions{Matcher: m, Notify: func(string) {}}
		o.Escapes, o.Quotes, o.Null, o.Header = "none", "double", []string{""}, "yes"
		f, err := OpenFile(strings.NewReader(input), o)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := f.Next(); string(r.Row) != want {
			t.Errorf("%q: got %s (%v), want %s", input, r.Row, err, want)
		}
		f.Close()
	}
}

// Earlier releases stored the hash of a rejected row as it is in the input.
func TestHashOfARewrittenRow(t *testing.T) {
	const row = "bad\tC:\\new\r\n"
	m, err := NewMatcher([]byte(`{"tables":{"t":{"columns":{"id":{"type":"int"},"name":{"type":"string"}}}}}`), "t", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := OpenFile(strings.NewReader("id\tname\r\n"+row), FileOptions{Matcher: m, Notify: func(string) {}})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	q := newQueue()
	q.fill(t.Context(), f)
	if got, want := q.items[0].hash, crc64.Checksum([]byte("id,name"+row), crc64.MakeTable(crc64.ECMA)); got != want {
		t.Errorf("the hash of %q is %x, want %x", q.items[0].Text, got, want)
	}
}
