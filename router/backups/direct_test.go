package backups

import (
	"crypto/sha256"
	"errors"
	"io"
	"strings"
	"testing"
	"time"
)

func TestAFileThatMayNotBeStagedTouchesNoDisk(t *testing.T) {
	cfg := Config{Place: bucketOf(t).place, Spool: t.TempDir(), MayStage: func(group string) bool { return group != "bank" }}
	s := store(t, cfg)
	writing := func(run uint64, text string, verdict error) Writing {
		return Writing{
			Group: "bank", Name: FileName(Owner{}, "bank", time.Now(), 1, run),
			Write: func(w io.Writer) error {
				_, err := io.Copy(w, io.LimitReader(strings.NewReader(text), int64(len(text)))) // in small pieces
				if staged := names(t, cfg.Spool); staged != "" {
					t.Errorf("the disk has %s", staged)
				}
				return err
			},
			Check: func(r io.Reader) error {
				_, _ = io.Copy(io.Discard, r)
				return verdict
			},
			Note: func(int64) any { return nil },
		}
	}
	wantStored := func(name, text string) {
		t.Helper()
		if got, err := io.ReadAll(s.File(t.Context(), name)); err != nil || string(got) != text {
			t.Errorf("the bucket has %d bytes of %d: %v", len(got), len(text), err)
		}
	}
	large := strings.Repeat("0123456789abcdef", leastDirectPartBytes/16+5000)

	if err := s.Stream(t.Context(), writing(1, large, errors.New("it is cut"))); err == nil {
		t.Error("a file that fails its check is stored")
	}
	list, err := s.List(t.Context(), "bank")
	begun, unlisted := s.bucket.uploads(t.Context(), "")
	if len(list) > 0 || len(begun) > 0 || err != nil || unlisted != nil {
		t.Errorf("it has left %v and %v: %v, %v", list, begun, err, unlisted)
	}

	w := writing(2, large, nil)
	size, sum, err := s.StreamSummed(t.Context(), w)
	if err != nil || size != int64(len(large)) || sum != sha256.Sum256([]byte(large)) {
		t.Fatalf("%d bytes with the sum %x: %v", size, sum, err)
	}
	wantStored(w.Name, large)

	w = writing(3, "small", nil)
	if _, err := s.Write(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	wantStored(w.Name, "small")
}
