package compress

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/zstd"
)

var coders Coders

func TestNegotiate(t *testing.T) {
	for header, want := range map[string]Encoding{
		"": Identity, "br": Identity, "identity": Identity, "gzip": Gzip, "X-GZIP": Gzip, "gzip, deflate, br, zstd": Zstd,
		"zstd;q=0.5, gzip": Gzip, "gzip ; Q=0.2": Gzip, "gzip;q=0": Identity, "gzip;q=0.5, identity": Identity,
		"*": Gzip, "*, gzip;q=0": Zstd, "*;q=0": Identity, "*;q=0, zstd": Zstd, "identity;q=0": Identity,
		"gzip;q=NaN": Identity, "gzip;q=2": Identity, ",,gzip;q=0.1": Gzip,
	} {
		if got := Negotiate(header); got != want {
			t.Errorf("%q: %v, want %v", header, got, want)
		}
	}
}

func decode(e Encoding, from io.Reader) (string, error) {
	r := coders.NewReader(e, from)
	defer r.Release()
	plain, err := io.ReadAll(r)
	return string(plain), err
}

func TestOnlyCompleteInputEndsWell(t *testing.T) {
	for _, e := range []Encoding{Gzip, Zstd} {
		plain := strings.Repeat("a line of text\n", 20)
		one, _ := coders.Append(nil, e, []byte(plain))
		two := append(bytes.Clone(one), one...)
		for n := range len(two) + 1 {
			got, err := decode(e, bytes.NewReader(two[:n]))
			var corrupt *CorruptError
			if n == len(one) || n == len(two) {
				if err != nil || got != strings.Repeat(plain, n/len(one)) {
					t.Errorf("%v, %d bytes: %q, %v", e, n, got, err)
				}
			} else if !errors.As(err, &corrupt) {
				t.Errorf("%v, %d of %d bytes: %v", e, n, len(two), err)
			}
		}
		if _, err := decode(e, io.MultiReader(bytes.NewReader(one[:12]), iotest.ErrReader(iotest.ErrTimeout))); err != iotest.ErrTimeout {
			t.Errorf("%v hides the source's error: %v", e, err)
		}
		one[len(one)-1]++
		if _, err := decode(e, bytes.NewReader(one)); err == nil {
			t.Errorf("%v ignores the checksum", e)
		}
	}
}

func TestEachWriteCanBeReadAtOnce(t *testing.T) {
	for _, e := range []Encoding{Gzip, Zstd} {
		var wire bytes.Buffer
		w, r := coders.NewWriter(e, &wire), coders.NewReader(e, &wire)
		for _, piece := range []string{"first\n", strings.Repeat("long", pieceBytes), "last\n"} {
			_, _ = io.WriteString(w, piece)
			got := make([]byte, len(piece))
			if _, err := io.ReadFull(r, got); err != nil || string(got) != piece {
				t.Fatalf("%v: %v", e, err)
			}
		}
		if _, err := r.Read(make([]byte, 1)); err == nil || err == io.EOF {
			t.Errorf("%v: an unfinished stream ends with %v", e, err)
		}
	}
}

func TestALargeWindowIsRefused(t *testing.T) {
	var wire bytes.Buffer
	w, _ := zstd.NewWriter(&wire, zstd.WithWindowSize(2*maxWindow), zstd.WithEncoderConcurrency(1))
	_, _ = w.Write([]byte("text"))
	_ = errors.Join(w.Flush(), w.Close())
	if _, err := decode(Zstd, &wire); err == nil || !strings.Contains(err.Error(), "window") {
		t.Error(err)
	}
}
