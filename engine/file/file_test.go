package file

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"

	"lockstep/engine/value"
)

// These bytes are the format on disk. The state of the hash comes from Go, which must not change it.
func TestStoredBytes(t *testing.T) {
	h := newHost()
	h.write(t, "d/a", "k", Step{Begin: true, Finish: true, Terms: Terms{RetainMillis: 24}}, "abc")
	const sum = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	const firstState = "6a09e667bb67ae853c6ef372a54ff53a510e527f9b05688c1f83d9ab5be0cd19"
	numbers := func(all ...int) (text string) {
		for _, n := range all {
			text += fmt.Sprintf("%016x", n)
		}
		return text
	}
	want := map[string]string{
		"0f66642f61":                      numbers(1, 3, 1) + sum + numbers(1, 1000, 1024) + "612f62",
		"0f68":                            numbers(1, 3, 0, 0, 0, 1, 0, 1024, 0),
		"0f6b64":                          numbers(1, 3, 0, 0),
		"0f42" + numbers(1024) + "642f61": "01",
		"10" + numbers(1, 3):              firstState + strings.Repeat("00", 72) + sum + "616263",
	}
	got := map[string]string{}
	for k, record := range h.records {
		got[fmt.Sprintf("%x", k)] = fmt.Sprintf("%x", record)
	}
	if !maps.Equal(got, want) {
		t.Errorf("stored %v, want %v", got, want)
	}
	state := stateOf(sha256.New())
	newPiece(&state, []byte("abc"))
	if got := fmt.Sprintf("%x", state); got != firstState+"616263"+strings.Repeat("00", 61)+numbers(3) {
		t.Errorf("the state is %s", got)
	}
}

func TestDamagedPiecesAreDetected(t *testing.T) {
	state := stateOf(sha256.New())
	newPiece(&state, make([]byte, 127)) // only the last byte of the state's block is unused
	record := newPiece(&state, []byte("content"))
	for i := range record {
		damaged := bytes.Clone(record)
		damaged[i] ^= 1
		if _, err := OpenPiece(damaged); !errors.Is(err, ErrDamaged) && i != 32+63 {
			t.Errorf("a change of byte %d gives %v", i, err)
		}
		if _, err := OpenPiece(record[:i]); !errors.Is(err, ErrDamaged) {
			t.Errorf("the first %d bytes give %v", i, err)
		}
	}
}

func TestReplacementsCannotFillTheDisk(t *testing.T) {
	h, quotas := newHost(), Quotas{Folder: 3}
	h.write(t, "d/a", "k", Step{Begin: true, Finish: true}, "abcde")
	for i, want := range []string{"", CodeQuota} {
		if got := h.write(t, "d/a", fmt.Sprint(i), Step{Begin: true, Quotas: quotas}, "abcd"); got != want {
			t.Errorf("upload %d gives %q, want %q", i, got, want)
		}
	}
}

func TestHousekeepingIsLimitedAndLeavesNothing(t *testing.T) {
	h := newHost()
	for i := range sweepLimit + 1 {
		h.write(t, "d/a", fmt.Sprint(i), Step{Begin: true}, "a")
	}
	h.NowMillis += UploadMillis
	for _, left := range []int64{1, 0} {
		h.run(t, opHousekeep, "")
		if s := h.reader().Summary(); s.Uploads != left || s.DueMillis() != left*h.NowMillis {
			t.Errorf("got %+v, want %d uploads", s, left)
		}
	}
	if len(h.records) != 1 {
		t.Errorf("more than the summary is left: %q", h.records)
	}
}

// Nothing on the way may rewrite a valid path.
func FuzzCheckPath(f *testing.F) {
	for _, seed := range []string{"a/b", "", "/a", "a/", "a//b", "a/../b", ".", "...", "a\x00", "\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, p string) {
		if CheckPath(p) == "" && (p == "" || path.Clean("/"+p) != "/"+p || strings.ToValidUTF8(p, "") != p || strings.Contains(p, "\x00")) {
			t.Errorf("%q is accepted", p)
		}
	})
}

// Any step either aborts without a change, or keeps the file readable.
func FuzzSteps(f *testing.F) {
	for _, step := range []Step{{Content: 1, Offset: 2, Finish: true}, {Content: 1, Offset: -1}, {Begin: true, Terms: Terms{Sized: true, Total: -1}}} {
		f.Add(encode(&step, ""), "data")
	}
	f.Add([]byte{1}, "")
	f.Fuzz(func(t *testing.T, step []byte, data string) {
		h := newHost()
		h.write(t, "a", "k", Step{Begin: true}, "abc")
		h.run(t, opWrite, "a", value.OfBytes(data), value.OfString("k"), value.OfBytes(string(step)))
		if stored := h.reader().File("a"); stored != nil && sha256.Sum256([]byte(h.content(t, stored.Number))) != stored.SHA256 {
			t.Errorf("%+v has other content", stored)
		}
	})
}
