package reconcile

import (
	"os"
	"path/filepath"
	"testing"

	"lockstep/router/node/datadir"
)

func TestAnUnreadableFolderIsNotTakenForAnEmptyOne(t *testing.T) {
	rc := newReconciler(t, openDir(t), nil)
	rc.shards = shardList{Era: 1, Lost: []LostCopy{{Group: "bank", Shard: 7, Era: 1}}}
	if err := os.WriteFile(filepath.Join(rc.Dir.Path, datadir.AsideDir), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := rc.DropLost(t.Context(), 7); err == nil || len(rc.shardList().Lost) != 1 {
		t.Errorf("got %v, and %+v is left", err, rc.shardList().Lost)
	}
}
