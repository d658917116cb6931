package repair

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
)

func TestPagesHaveEachLostPartOnce(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	receipts := func(visit func(participant.Receipt) bool) error {
		for _, g := range []coordinator.Group{us, {Name: "us", Shard: 2}} {
			for _, at := range []uint64{9, 10, 11, 12, 13, 11 + skipped} {
				r := coordinator.Record{ID: entry.ID{Key: "t"}, Status: coordinator.Committed, Parts: []coordinator.Part{{Group: g, PreparedAt: at, Document: make([]byte, pageBytes/2)}}}
				if !visit(participant.Receipt{Attempt: fmt.Sprint(g, at), Manifest: r.Encode()}) {
					return nil
				}
			}
		}
		return nil
	}
	in := inquiry{Group: us, Incarnation: 1, Kept: []uint64{10}}
	var found []uint64
	for range 2 {
		var p page
		if err := p.fill(t.Context(), in, receipts); err != nil {
			t.Fatal(err)
		}
		for _, m := range p.Manifests {
			r, _ := coordinator.Decode(m)
			found = append(found, r.Parts[0].PreparedAt)
		}
		in.After = p.Next
	}
	if want := []uint64{11, 12, 13}; !slices.Equal(found, want) || in.After != "" {
		t.Errorf("found %v with next %q, want %v", found, in.After, want)
	}
	in.After = "expired"
	if err := new(page).fill(t.Context(), in, receipts); err == nil {
		t.Error("a page after an expired receipt passes for the last one")
	}
}

func TestAFailoverMayLosePartsFarBeyondWhatItKept(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{10}, Until: map[uint64]uint64{10: 5 * skipped}}
	for at, want := range map[uint64]bool{10: false, 5 * skipped: true, 5*skipped + 1: false} {
		if got := in.mayLackPart(coordinator.Part{Group: us, PreparedAt: at}); got != want {
			t.Errorf("a part at revision %d may be lost: %t", at, got)
		}
	}
}
