package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

func TestEvidenceIsFoundInAnyFolder(t *testing.T) {
	dir, err := Open(filepath.Join(t.TempDir(), "data[x]"), "n1")
	must(t, err)
	defer dir.Close()
	must(t, dir.SaveEvidence(&Evidence{Shard: 2, Replica: 3}))
	if all, err := dir.Evidence(); err != nil || len(all) != 1 {
		t.Fatalf("%v, %v", all, err)
	}
	must(t, os.Rename(dir.CheckFile(2, 3, EvidenceSuffix), dir.CheckFile(2, 4, EvidenceSuffix)))
	if _, err := dir.Evidence(); err == nil || !strings.Contains(err.Error(), "doesn't match its name") {
		t.Errorf("a renamed file: %v", err)
	}
}

func TestAReplicaThatMissedAChoiceHasNoDigests(t *testing.T) {
	e := NewEvidence("bank", "n2", 2, 2, &partition.Finding{Kind: partition.ByContent, Verdict: &entry.Verdict{Chosen: true}, Missed: true})
	if e.Own != (digestPair{}) {
		t.Errorf("its own are %+v", e.Own)
	}
}

// A scrub may end while a verdict is applied.
func TestComparisonsAreSavedConcurrently(t *testing.T) {
	dir := &Dir{Path: t.TempDir()}
	var saving sync.WaitGroup
	for range 8 {
		saving.Go(func() {
			for range 50 {
				if err := dir.SaveCompared(2, 1, partition.Compared{Running: 7}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	saving.Wait()
}
