package catalog

import (
	"testing"

	"lockstep/txlog"
)

// A history names nodes that are gone for good as users knew them; and one that was
// added again under the same name is not taken for the one before.
func TestRemovedNodesKeepTheirNames(t *testing.T) {
	c := &Catalog{Nodes: []Node{{ID: 1, Name: "n1"}, {ID: 5, Name: "n3"}}, Removed: map[txlog.NodeID]string{2: "n2", 3: "n3"}}
	for id, want := range map[txlog.NodeID]string{1: "n1", 2: "n2", 3: "n3 (removed)", 5: "n3", 9: txlog.NodeID(9).String()} {
		if got := c.NodeName(id); got != want {
			t.Errorf("node %d is called %q, not %q", id, got, want)
		}
	}
}

// A group of whose former revisions nothing is known begins far beyond them, but not while
// an earlier program may have to find outcomes on both sides of the gap.
func TestAnEarlierProgramGetsNoWideGap(t *testing.T) {
	for format, want := range map[uint32]uint64{1: 0, 2: UnknownRevision + reachedMargin} {
		cat := &Catalog{Format: format, reached: map[string]Progress{"bank": {Revision: UnknownRevision}}}
		if got := HomeOf(cat, Group{Name: "bank"}).Revision; got != want {
			t.Errorf("in format %d it goes on after revision %d, not %d", format, got, want)
		}
	}
}
