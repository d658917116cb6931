package system

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func wide(order binary.ByteOrder, text string) []byte {
	raw, _ := binary.Append(nil, order, utf16.Encode([]rune(text)))
	return raw
}

// A text is the same in every encoding, and in whatever pieces it arrives.
func FuzzTextReader(f *testing.F) {
	for _, seed := range []string{"", "a", "Jörg\r\nWeiß\r😀\n\n\r", "a\ufeff", "数据以上\r\n…ਦ", "\xff\xfe\x00\xd8"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		want, err := DecodeText([]byte(input))
		mayLookDamaged := bytes.HasSuffix(want, []byte("\x1a")) || bytes.ContainsAny(want, "\ufffd\u0a0d")
		if err != nil || mayLookDamaged {
			return
		}
		marked := byteOrderMark + string(want)
		for _, raw := range [][]byte{want, []byte(marked), wide(binary.LittleEndian, marked), wide(binary.BigEndian, marked)} {
			if got, err := DecodeText(raw); !bytes.Equal(got, want) || err != nil {
				t.Errorf("%q is read as %q, %v", raw, got, err)
			}
			got, err := io.ReadAll(NewLineReader(iotest.OneByteReader(bytes.NewReader(raw))))
			if !bytes.Equal(got, UnixLines(want)) || err != nil {
				t.Errorf("the lines of %q are %q, %v", raw, got, err)
			}
		}
	})
}

func TestOtherEncodingsAreNamedBeforeTheirLine(t *testing.T) {
	for _, c := range []struct{ raw, before, want string }{
		{"a\r\nb\rc; J\xf6rg", "a\r\nb\r", "line 3: this is not UTF-8 text: the byte 0xF6 suggests Windows-1252"},
		{"a\x00b\x00", "", "UTF-16 without a byte order mark"},
		{"\xff\xfe\x00\x00a\x00\x00\x00", "", "UTF-32"},
		{"\xff\xfea\x00\n\x00b", "a\n", "line 2: this is not UTF-8 text: it is UTF-16 with a damaged character"},
		{"\xff\xfea\x00\n\x00select 12;\r\n", "a\n", "line 2: this is not UTF-8 text: it is UTF-16 to which"},
		{"\xff\xfea\x00\n\x00select 1;\r\nselect 2;\r\n", "a\n", "line 2: this is not UTF-8 text: it is UTF-16 to which"},
		{"\xff\xfea\x00\n\x00select 1;\r\n", "a\n", "line 2: this is not UTF-8 text"},
		{"\xff\xfe\x00\xd8a\x00", "", "a damaged character"},
	} {
		got, err := io.ReadAll(NewTextReader(strings.NewReader(c.raw)))
		if string(got) != c.before || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %q, %v", c.raw, got, err)
		}
	}
}

func TestALineDoesNotWaitForTheNext(t *testing.T) {
	later := strings.NewReader("2\n")
	n, err := NewTextReader(io.MultiReader(strings.NewReader("1\n"), later)).Read(make([]byte, 10))
	if n != 2 || err != nil || later.Len() != 2 {
		t.Errorf("got %d bytes, %v, and %d are left", n, err, later.Len())
	}
}

func TestScanLinesKnowsEveryLineEnd(t *testing.T) {
	want := []string{"a\r\n", "b\r", "\r", "c\n", "d"}
	lines := bufio.NewScanner(iotest.OneByteReader(strings.NewReader(strings.Join(want, ""))))
	lines.Split(ScanLines)
	var got []string
	for lines.Scan() {
		got = append(got, lines.Text())
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The copy command of Windows ends a file with Ctrl-Z.
func TestAFinalCtrlZEndsTheText(t *testing.T) {
	for raw, want := range map[string]string{
		"a\r\n\x1a": "a\r\n", "a\x1a": "a", "a\x1ab": "a\x1ab", "\xff\xfea\x00\x1a\x00": "a",
	} {
		whole, _ := DecodeText([]byte(raw))
		streamed, err := io.ReadAll(NewTextReader(iotest.OneByteReader(strings.NewReader(raw))))
		if string(whole) != want || string(streamed) != want || err != nil {
			t.Errorf("%q: got %q and %q, %v", raw, whole, streamed, err)
		}
	}
}
