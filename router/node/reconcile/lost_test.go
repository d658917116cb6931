package reconcile

import (
	"os"
	"path/filepath"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

func TestAnUnreadableFolderIsNotTakenForAnEmptyOne(t *testing.T) {
	rc := newReconciler(t, openDir(t), nil)
	rc.stored.Store(&former.Ledger{Copies: []former.Copy{LostCopy{Group: "bank", Shard: 7, Era: 1}.Entry()}})
	if err := os.WriteFile(filepath.Join(rc.Dir.Path, datadir.AsideDir), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := rc.DropLost(t.Context(), 7); err == nil || len(rc.ledger().In(former.Lost)) != 1 {
		t.Errorf("got %v, and %+v is left", err, rc.ledger().In(former.Lost))
	}
}

// interrupted runs a function in the middle of LostCopies.
type interrupted struct {
	Replicas
	meanwhile func()
}

func (i interrupted) IsSeed(*catalog.Catalog, datadir.ReplicaID) bool {
	i.meanwhile()
	return false
}

// Salvage drops a copy without a folder at once.
func TestACopyThatIsJustBeingSetAsideDoesNotSeemEmpty(t *testing.T) {
	dir := openDir(t)
	ledger := `{"lost": [{"group": "shop", "shard": 6, "data": 1}, {"group": "bank", "shard": 7, "data": 1}]}`
	if err := os.WriteFile(filepath.Join(dir.Path, "shards.json"), []byte(ledger), 0o600); err != nil {
		t.Fatal(err)
	}
	putState(t, dir, datadir.AsideDir, "6-1")
	putState(t, dir, datadir.GroupsDir, "7-1")
	rc := withLogs(t, newReconciler(t, dir, &staleCatalog{local: &catalog.Catalog{}}))
	rc.Replicas = interrupted{rc.Replicas, func() {
		if err := dir.SetAside(datadir.ReplicaID{Shard: 7, Replica: 1}); err != nil {
			t.Error(err)
		}
	}}
	found, _, err := rc.LostCopies(0)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range found {
		if l.Dir == "" {
			t.Errorf("the copy of %s seems to have no data", l.Group)
		}
	}
}
