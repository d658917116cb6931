package record_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"

	"lockstep/engine/record"
)

func unhex(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDecoderReadsOrRefusesAField(t *testing.T) {
	reads := map[string]func(*record.Decoder) any{
		"Byte":        func(d *record.Decoder) any { return d.Byte() },
		"Fixed(2)":    func(d *record.Decoder) any { return d.Fixed(2) },
		"Fixed(-1)":   func(d *record.Decoder) any { return d.Fixed(-1) },
		"Number":      func(d *record.Decoder) any { return d.Number() },
		"UpTo(5)":     func(d *record.Decoder) any { return d.UpTo(5) },
		"Count":       func(d *record.Decoder) any { return d.Count() },
		"Text":        func(d *record.Decoder) any { return d.Text() },
		"TextUpTo(1)": func(d *record.Decoder) any { return d.TextUpTo(1) },
	}
	for _, c := range []struct{ read, src, want string }{
		{"Byte", "ff01", "255, rest 01"},
		{"Byte", "", "0, failed"},
		{"Fixed(2)", "010203", "[1 2], rest 03"},
		{"Fixed(2)", "01", "[], failed"},
		{"Fixed(-1)", "01", "[], failed"},
		{"Number", "ac0207", "300, rest 07"},
		{"Number", "ffffffffffffffffff01", "18446744073709551615, done"},
		{"Number", "ffffffffffffffffff02", "0, failed"},
		{"Number", "80", "0, failed"},
		{"UpTo(5)", "05", "5, done"},
		{"UpTo(5)", "0601", "0, failed"},
		{"Count", "020000", "2, rest 0000"},
		{"Count", "0200", "0, failed"},
		{"Text", "026869", "hi, done"},
		{"Text", "036869", ", failed"},
		{"Text", "ffffffffffffffffff0168", ", failed"},
		{"TextUpTo(1)", "0168", "h, done"},
		{"TextUpTo(1)", "026869", ", failed"},
	} {
		d := record.NewDecoder(unhex(t, c.src))
		got := fmt.Sprint(reads[c.read](&d))
		if d.Failed() {
			got += ", failed"
		}
		if d.Done() {
			got += ", done"
		}
		if len(d.Rest()) > 0 {
			got += fmt.Sprintf(", rest %x", d.Rest())
		}
		if got != c.want {
			t.Errorf("%s of %q: got %q, want %q", c.read, c.src, got, c.want)
		}
	}
}

func TestOnlyAStrictDecoderRefusesPaddedNumbers(t *testing.T) {
	padded := unhex(t, "8100")
	if d := record.NewDecoder(padded); d.Number() != 1 || !d.Done() {
		t.Error("a plain decoder refuses it")
	}
	if d := record.NewStrictDecoder(padded); d.Number() != 0 || !d.Failed() {
		t.Error("a strict decoder accepts it")
	}
}

func TestNothingIsReadAfterAFailure(t *testing.T) {
	d := record.NewDecoder([]byte{1, 1, 1, 1, 1})
	d.Fail()
	if d.Byte() != 0 || d.Number() != 0 || d.Bytes() != nil || d.Fixed(0) != nil || d.Done() || !d.Failed() {
		t.Errorf("the decoder has recovered: %+v", d)
	}
}

func TestAppendingToAFieldLeavesTheSourceAlone(t *testing.T) {
	src := record.AppendTexts(nil, "a", "b")
	d := record.NewDecoder(src)
	if longer := append(d.Bytes(), 'x'); string(longer) != "ax" || d.Text() != "b" {
		t.Errorf("the source is now %x", src)
	}
}

// What a strict decoder accepts has only one form, and a plain decoder reads the same from it.
func FuzzDecoder(f *testing.F) {
	f.Add(record.AppendTexts(record.AppendNumbers([]byte{7}, uint64(300), 2), "a", ""))
	f.Add([]byte{7, 0x80, 0, 0})
	f.Add([]byte{7, 0, 0xff, 0xff, 0xff, 0xff, 0x0f})
	rewrite := func(d record.Decoder) ([]byte, bool) {
		head, number, count := d.Byte(), d.Number(), d.Count()
		dst := record.AppendNumbers([]byte{head}, number, uint64(count))
		for range count {
			dst = record.AppendTexts(dst, d.Bytes())
		}
		return dst, d.Done()
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		plain, plainOK := rewrite(record.NewDecoder(src))
		strict, strictOK := rewrite(record.NewStrictDecoder(src))
		if shortest := plainOK && bytes.Equal(plain, src); strictOK != shortest || strictOK && !bytes.Equal(strict, src) {
			t.Errorf("plain: %x, %v; strict: %x, %v", plain, plainOK, strict, strictOK)
		}
	})
}
