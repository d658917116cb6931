package backup

import (
	"strings"
	"testing"
	"time"

	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/node/clusterbackup"
)

// If clusters share a folder, the list says which backups belong to this one.
func TestBackupListMarksOtherClusters(t *testing.T) {
	var out strings.Builder
	if err := command.Table(backupTable)(&out, []byte(`{"cluster": "aa", "backups": [
		{"group": "bank", "name": "bank-1-caa-s2.lockstep", "cluster": "aa"}, {"group": "bank", "name": "bank-1-cbb-s2.lockstep", "cluster": "bb"}]}`)); err != nil {
		t.Fatal(err)
	}
	if want := "Files of other clusters: 1. This cluster's have -caa- in their names.\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("the list is\n%s", &out)
	}
}

func TestOnlyAnUnfinishedRestoreIsContinuedBesideANewerPoint(t *testing.T) {
	restored, newer := &clusterbackup.Point{Time: time.Unix(1, 0)}, &clusterbackup.Point{Time: time.Unix(2, 0)}
	for _, finished := range []bool{false, true} {
		if continues(restored, newer, time.Time{}, finished) == finished || !continues(restored, restored, time.Time{}, finished) {
			t.Errorf("wrong if finished is %t", finished)
		}
	}
}
