package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"lockstep/router/api"
	"lockstep/txlog/child"
)

func TestADeletedValueOnADiskFailsTheCheck(t *testing.T) {
	n := &Node{Name: "n1", dir: t.TempDir()}
	c := &Cluster{nodes: []*Node{n}, launcher: child.NewLauncher()}
	defer c.launcher.Close()
	for _, one := range []struct {
		file    string
		remains api.Remainder
		ok      bool
	}{
		{file: "kept", ok: true},
		{file: "nothing"},
		{file: "kept deleted"},
		{file: "kept deleted", remains: api.Remainder{Kind: api.RemainsSetAside, Node: "n1"}, ok: true},
		{file: "kept deleted", remains: api.Remainder{Kind: api.RemainsSetAside, Node: "n2"}},
		{file: "kept deleted", remains: api.Remainder{Kind: api.RemainsInBackups, Node: "n1"}},
	} {
		if err := os.WriteFile(filepath.Join(n.dir, "table"), []byte(one.file), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := c.CheckErased(api.Erasure{Remains: []api.Remainder{one.remains}}, []string{"deleted"}, "kept")
		if err != nil || got.OK != one.ok {
			t.Errorf("%+v gives %+v, %v", one, got, err)
		}
	}
}

func TestOnlyAnUnfinishedTransferIsAPartialState(t *testing.T) {
	n := &Node{Name: "n1", dir: t.TempDir()}
	c := &Cluster{nodes: []*Node{n}, launcher: child.NewLauncher()}
	defer c.launcher.Close()
	replica := filepath.Join(n.dir, "raft", "host", "1", "snapshot-part-2", "snapshot-2-2")
	for _, one := range []struct {
		folder string
		want   bool
	}{{"snapshot-00000000000000C9", false}, {"snapshot-00000000000000D0-1.receiving", true}} {
		if err := os.MkdirAll(filepath.Join(replica, one.folder), 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := c.HasPartialState(); err != nil || got != one.want {
			t.Errorf("%s gives %v, %v", one.folder, got, err)
		}
	}
}
