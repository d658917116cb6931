package file

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"lockstep/engine/value"
)

func (h *mapHost) put(t *testing.T, path string, size int, q Quotas) (content uint64) {
	t.Helper()
	if code := h.write(t, path, "k", Step{Begin: true, Finish: true, Quotas: q}, strings.Repeat("x", size)); code != "" {
		t.Fatalf("storing %s gives %s", path, code)
	}
	return h.Revision
}

func TestAFolderDeletesOnlyItsOwnOldestContent(t *testing.T) {
	h, q := newHost(), Quotas{Folder: 30}
	h.RetiresByFolder = true
	neighbour := h.put(t, "logs2/a", 10, q)
	h.put(t, "logs2/a", 10, q)
	var versions []uint64
	for range 12 {
		versions = append(versions, h.put(t, "logs/a", 10, q))
		h.NowMillis++
	}
	for i, number := range versions {
		if got, kept := h.content(t, number), i >= 9; kept && len(got) != 10 || !kept && got != "" {
			t.Errorf("version %d has %q", i, got)
		}
	}
	if h.content(t, neighbour) == "" {
		t.Error("another folder has lost its replaced content")
	}
}

// A folder stores at most its quota, or its files and the last replaced one if those are larger.
// Content that was retired before folders counted it stays for its hour.
func TestRetiredContentIsBoundedAndLeavesNothing(t *testing.T) {
	const quota, largest = 100, 30
	h, rng := newHost(), rand.New(rand.NewPCG(1, 2))
	h.put(t, "d/0", 7, Quotas{})
	h.put(t, "d/0", 7, Quotas{})
	h.RetiresByFolder = true
	remove := func(path string) { h.run(t, opRemove, path, value.OfBytes(string(encode(&Condition{}, "")))) }
	for range 2000 {
		h.NowMillis += rng.Int64N(3) * retiredMillis / 50
		switch path := fmt.Sprintf("%c/%d", 'd'+rng.IntN(2), rng.IntN(3)); rng.IntN(8) {
		case 0:
			h.run(t, opHousekeep, "")
		case 1:
			remove(path)
		default:
			h.put(t, path, rng.IntN(largest+1), Quotas{Group: 150 + rng.Int64N(2)*1000 + largest, Folder: quota})
			w := writer{Reader: *h.reader()}
			if used := w.Folder(Folder(path)).Bytes + w.retiredIn(Folder(path)).Bytes; used > quota+largest {
				t.Fatalf("revision %d: the folder of %s stores %d bytes", h.Revision, path, used)
			}
		}
		var stored int64
		for k, record := range h.records {
			if k[0] == PieceSpace {
				stored += int64(len(record) - pieceHead)
			}
		}
		if s := h.reader().Summary(); stored != s.Bytes+s.RetiredBytes || stored > 2*(quota+largest)+7 {
			t.Fatalf("revision %d: %d bytes in pieces, and %+v", h.Revision, stored, s)
		}
	}
	files, _ := h.reader().List("", "", 10)
	for _, f := range files {
		remove(f.Path)
	}
	h.NowMillis += retiredMillis
	if h.run(t, opHousekeep, ""); len(h.records) != 1 {
		t.Errorf("more than the summary is left: %q", h.records)
	}
}
