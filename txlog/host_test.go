package txlog_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/txlogtest"
)

// A directory that is in use or belongs to another node or cluster is refused, and the error says
// so.
func TestForeignDirectoriesAreRefused(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	dir := c.Dir(0) + "/log"
	open := func(id txlog.NodeID, cluster peer.ClusterID) error {
		peers, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: uint64(id), Cluster: cluster})
		if err != nil {
			t.Fatal(err)
		}
		defer peers.Close()
		h, err := txlog.Open(txlog.Config{Dir: dir, NodeID: id, Peers: peers})
		if err == nil {
			h.Close()
		}
		return err
	}
	if err := open(c.ID(0), txlogtest.ClusterID()); !errors.Is(err, txlog.ErrInUse) {
		t.Errorf("in use: %v", err)
	}
	c.Stop(0)
	if err := open(0xbad, txlogtest.ClusterID()); !errors.Is(err, txlog.ErrForeignData) {
		t.Errorf("another node's: %v", err)
	}
	if err := open(c.ID(0), peer.ClusterID{9, 9}); !errors.Is(err, txlog.ErrForeignData) {
		t.Errorf("another cluster's: %v", err)
	}
	if err := open(c.ID(0), txlogtest.ClusterID()); err != nil {
		t.Errorf("its own: %v", err)
	}
}

// The library reads the file when the process starts, so the test runs again in a new one.
func TestASettingsFileIsRefusedEvenIfItIsGone(t *testing.T) {
	const file = "dragonboat-soft-settings.json"
	if os.Remove(file) == nil {
		txlogtest.Start(t, 1, txlogtest.Options{})
		return
	}
	self, err := os.Executable()
	again := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
	again.Dir = t.TempDir()
	if err := errors.Join(err, os.WriteFile(again.Dir+"/"+file, []byte("{}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := again.CombinedOutput(); !strings.Contains(string(out), file+" in the working directory") {
		t.Errorf("the host was not refused: %v\n%s", err, out)
	}
}

// A directory keeps the number of workers of the version that created it. After an upgrade it is
// opened with that number, and the old version can open it again.
func TestDirectoriesOfEarlierVersions(t *testing.T) {
	t.Parallel()
	before := true
	c := txlogtest.Start(t, 1, txlogtest.Options{Host: func(_ int, cfg *txlog.Config) {
		if before {
			txlog.AsBefore(cfg)
		}
	}})
	c.Propose("written by the version of before")
	for i, version := range []string{"this one", "that of before", "this one again"} {
		before = i == 1
		c.Stop(0)
		c.Restart(0)
		c.Same(c.Propose("written by " + version))
	}
}

// A recreated container has another host name. An earlier version that was refused for that has left a
// folder with the new name.
func TestADirectoryOpensUnderAnotherHostName(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	c.Propose("written on the first host")
	if err := c.Group(0).DropStart(c.Context()); err != nil { // makes a snapshot
		t.Fatal(err)
	}
	c.Stop(0)
	dir := c.Dir(0) + "/log"
	now, err := os.Hostname()
	if err := errors.Join(err, txlog.AsIfMadeOn(dir, "the-first-host"), os.Mkdir(dir+"/"+now, 0o700)); err != nil {
		t.Fatal(err)
	}
	for want := 2; want <= 3; want++ {
		c.Restart(0)
		c.Propose(fmt.Sprint("entry ", want))
		c.Same(want)
		c.Stop(0)
	}
	if made, err := os.ReadDir(dir + "/" + now); err != nil || len(made) > 0 {
		t.Errorf("a second log was begun: %v, %v", made, err)
	}
}

// Two clusters that use each other's addresses by mistake stay separate.
func TestTheWrongClusterIsRefused(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	stranger, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 0xbad, Cluster: peer.ClusterID{9}})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	if _, err := stranger.DialAddr(c.Context(), c.Peers(0).Addr(), txlog.DefaultService); !errors.Is(err, peer.ErrWrongCluster) {
		t.Fatalf("got %v", err)
	}
}

// Invalid messages, even in valid frames of a member of the cluster, only end the connection. The
// library itself would panic.
func TestGarbageInGoodFramesHarmsNobody(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	c.Propose("before")
	bad, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: 0xbad, Cluster: txlogtest.ClusterID()})
	if err != nil {
		t.Fatal(err)
	}
	defer bad.Close()
	for _, service := range []byte{txlog.DefaultService, txlog.DefaultService + 1} {
		for _, frame := range garbage() {
			conn, err := bad.DialAddr(c.Context(), c.Peers(0).Addr(), service)
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.Send(frame)
			_ = conn.Close()
		}
	}
	silent, err := net.Dial("tcp", c.Peers(0).Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c.Propose("after")
	c.Same(2)
}

// Invalid configurations of a group are refused before anything happens.
func TestGroupsAreCheckedBeforeTheyStart(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	h, machine := c.Host(0), txlogtest.NewMachine(t.TempDir())
	for name, cfg := range map[string]txlog.GroupConfig{
		"no shard":           {Replica: 1, StateMachine: machine},
		"no machine":         {Shard: 2, Replica: 1},
		"never started here": {Shard: 2, Replica: 1, StateMachine: machine},
		"both":               {Shard: 2, Replica: 1, Join: true, Members: map[uint64]txlog.NodeID{1: c.ID(0)}, StateMachine: machine},
		"not this node":      {Shard: 2, Replica: 1, Members: map[uint64]txlog.NodeID{1: 0xbad}, StateMachine: machine},
		"runs already":       {Shard: txlogtest.Shard, Replica: 1, StateMachine: machine},
	} {
		if _, err := h.StartGroup(cfg); err == nil {
			t.Errorf("%s: started", name)
		} else {
			t.Logf("%s: %v", name, err)
		}
	}
	if !h.HasData(txlogtest.Shard, 1) || h.HasData(2, 1) {
		t.Error("HasData is wrong")
	}
}

// Several groups run on one host without seeing each other's entries. One can be stopped alone.
func TestGroupsAreSeparate(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	h, ctx := c.Host(0), c.Context()
	machine := txlogtest.NewMachine(t.TempDir())
	other, err := h.StartGroup(txlog.GroupConfig{
		Shard: 2, Replica: 1, Members: map[uint64]txlog.NodeID{1: c.ID(0)}, StateMachine: machine,
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Eventually("a leader of the other group", other.IsLeader)
	result := make(chan txlog.Result, 1)
	if err := other.Propose([]byte("b"), func(r txlog.Result) { result <- r }); err != nil {
		t.Fatal(err)
	}
	if r := <-result; r != txlog.Committed {
		t.Fatal(r)
	}
	c.Propose("a")
	if err := h.StopGroup(ctx, 2); err != nil {
		t.Fatal(err)
	}
	if !machine.Closed() {
		t.Error("the state machine is open after StopGroup")
	}
	c.Propose("a")
	if got := fmt.Sprint(c.Machine(0).Entries(), machine.Entries()); got != "[a a] [b]" {
		t.Fatal(got)
	}
}
