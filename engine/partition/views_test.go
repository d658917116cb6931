package partition

import (
	"context"
	"sync"
	"testing"

	"lockstep/engine/entry"
)

// Readers between two commits share a snapshot. A view always includes everything that
// the replica had published before the view was opened.
func TestReadersThatShareAMomentNeverSeeThePast(t *testing.T) {
	h := newHistory(t, 11)
	h.generate(400)
	c := openTest(t, newDisk())
	defer c.close()
	var readers sync.WaitGroup
	end := h.entries[len(h.entries)-1].Index
	for range 4 {
		readers.Go(func() {
			for reached := uint64(0); reached < end; {
				if err := c.WaitIndex(context.Background(), reached+1); err != nil {
					t.Error(err)
					return
				}
				pos := c.Position()
				reached = pos.Index
				v, err := c.View()
				if err != nil {
					t.Error(err)
					return
				}
				if got := v.Position(); got.Revision < pos.Revision || got.NowMillis < pos.NowMillis {
					t.Errorf("a view opened at revision %d shows revision %d", pos.Revision, got.Revision)
				}
				v.Close()
			}
		})
	}
	for _, e := range h.entries {
		c.apply([]entry.Raw{e})
	}
	readers.Wait()
}

// A view does not change when others move on, whoever closes first.
func TestAViewOutlivesItsMoment(t *testing.T) {
	h := newHistory(t, 12)
	h.generate(30)
	c := openTest(t, newDisk())
	defer c.close()
	c.apply(h.entries[:len(h.entries)/2])
	first := c.view()
	second := c.view()
	if first.shared != second.shared {
		t.Error("two readers opened separate snapshots although nothing was committed in between")
	}
	before := first.Position()
	first.Close()
	first.Close()
	c.apply(h.entries[len(h.entries)/2:])
	third := c.view()
	if third.shared == second.shared || third.Position().Revision != c.Position().Revision {
		t.Errorf("after a commit a reader still sees revision %d", third.Position().Revision)
	}
	if _, _, err := second.ChangeEnds(); err != nil || second.Position().Revision != before.Revision {
		t.Errorf("an open view has changed: %v", err)
	}
	moment := second.shared
	second.Close()
	if n := moment.users.Load(); n != 0 {
		t.Errorf("an unused snapshot still has %d users", n)
	}
	third.Close()
}
