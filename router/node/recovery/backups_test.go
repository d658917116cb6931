package recovery

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
)

func TestAPlanSaysWhatTheBackupHas(t *testing.T) {
	g := catalog.Group{Name: "bank", Shard: 7}
	cat := &catalog.Catalog{
		Nodes:       []catalog.Node{{ID: 1, Name: "n1"}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 1, ID: 1, Kind: catalog.KindData}},
	}
	left := recoverAnswer{Open: true, Shard: 7, Replica: 1, Revision: 10, Applied: 12, LastIndex: 12}
	folder := func(cluster string, shard, revision uint64) []api.ClusterFolder {
		return []api.ClusterFolder{{Cluster: cluster, Group: &api.SavedLog{Folder: "s3://v", Group: "bank", Shard: shard, Revision: revision, Encrypted: true}}}
	}
	current := folder("ours", 7, 11)
	current[0].Current = true
	current[0].Folder = "current"
	twoFolders := func(newerBegins int64) []api.ClusterFolder {
		both := append(folder("ours", 7, 99), folder("ours", 7, 11)...)
		both[0].Folder, both[0].Oldest = "newer", time.Unix(newerBegins, 0)
		both[1].Newest = time.Unix(5, 0)
		return both
	}
	for _, c := range []struct {
		name    string
		answer  recoverAnswer
		folders []api.ClusterFolder
		want    string
	}{
		{"more", left, folder("ours", 7, 15), "lockstep restore 's3://v/bank-*-s7[^0-9]*' --config NODE.yaml --identity KEY-FILE --group lost-bank"},
		{"as much", left, folder("ours", 7, 10), "has no more"},
		{"a clone's is newer", left, append(folder("ours", 7, 99), current...), "revisions 11 to 11;"},
		{"overlapping folders", left, twoFolders(4), "may be a clone's"},
		{"overlapping folders and no copy", recoverAnswer{}, twoFolders(4), "may be a clone's"},
		{"one folder after another", left, twoFolders(6), "revisions 11 to 99;"},
		{"another cluster", left, folder("theirs", 7, 15), "see lockstep backup list"},
		{"a former life", left, folder("ours", 5, 15), "see lockstep backup list"},
		{"unreadable", left, []api.ClusterFolder{{Error: "denied"}}, "can't be read"},
		{"the newer one is unreadable", left, append([]api.ClusterFolder{{Cluster: "ours", Error: "denied"}}, folder("ours", 7, 3)...), "can't be read"},
		{"the same without a copy", recoverAnswer{}, append([]api.ClusterFolder{{Cluster: "ours", Error: "denied"}}, folder("ours", 7, 3)...), "can't be read"},
		{"no copy", recoverAnswer{}, folder("ours", 7, 15), "lockstep group delete bank --drops=allow && lockstep restore"},
		{"nothing at all", recoverAnswer{}, nil, "no node that answers has a backup"},
	} {
		p, err := recoveryWithBackups(cat, g, map[txlog.NodeID]recoverAnswer{1: c.answer}, api.BackupList{Cluster: "ours", Clusters: c.folders})
		if got := fmt.Sprint(p, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", c.name, got, c.want)
		}
	}
}

type deadBucket struct{}

func (deadBucket) Backups(ctx context.Context, _ string) (api.BackupList, error) {
	<-ctx.Done()
	return api.BackupList{}, ctx.Err()
}

func TestADeadBucketLeavesTimeForTheRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		New(Deps{Backups: deadBucket{}}).askWithBackups(ctx, &catalog.Catalog{}, "bank")
		if ctx.Err() != nil {
			t.Error("the bucket has taken all of the request's time")
		}
	})
}
