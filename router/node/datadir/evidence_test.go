package datadir

import (
	"slices"
	"strings"
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
)

// A replica agreed with the others, changed on disk, and sees the same verdict again after a
// restart. It must not be listed as agreeing, because its group is handed over to those that are.
func TestDivergedReplicaIsNotListedAsAgreeing(t *testing.T) {
	verdict := &entry.Verdict{Revision: 2, HasContent: true, Agreed: []uint64{1, 2, 3}}
	e := NewEvidence("bank", "n2", 2, 2, &partition.Finding{Kind: partition.ByContent, Verdict: verdict, Equal: 2})
	if !slices.Equal(e.Agreed, []uint64{1, 3}) || !strings.HasPrefix(e.Reason, "its content at revision 2 is not what 2 others agree on") {
		t.Errorf("%v agree: %s", e.Agreed, e.Reason)
	}
	if len(verdict.Agreed) != 3 {
		t.Errorf("the verdict itself was changed: %v", verdict.Agreed)
	}
}
