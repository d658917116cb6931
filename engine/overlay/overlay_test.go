package overlay

import "testing"

// On an idle group, no item begins while an index is built. The journal would keep every entry of that index.
func TestACommitForgetsTheEntriesOfABackfill(t *testing.T) {
	var o Overlay
	o.Init(nil, nil, func() int { return 0 })
	o.SetEntry([]byte("entry"), []byte("row"))
	o.Settle()
	if kept := o.EntryChanges(Mark{}); len(kept) > 0 {
		t.Errorf("the journal keeps %d entries", len(kept))
	}
}
