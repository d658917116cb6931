package nodetest

import (
	"errors"
	"os"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/process"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// StateBeforeAVerdict writes the state of replica 1 of txlogtest.Shard into dir, and returns the host of its stopped log.
// The state lacks the end of that log: a verdict against it, and one more entry.
func StateBeforeAVerdict(t *testing.T, self *process.Process, dir string) (logs *txlog.Host, last uint64) {
	t.Helper()
	tail := [][]byte{
		entry.Encode(&entry.Checkpoint{TimeMillis: 2, ID: 9}),
		entry.Encode(&entry.Verdict{TimeMillis: 3, Checkpoint: 9, Running: [32]byte{1}, Agreed: []uint64{2, 3}}),
		entry.Encode(&entry.Feed{TimeMillis: 4}),
	}
	logs = stoppedLog(t, tail)
	last, _, err := logs.LogEnd(txlogtest.Shard, 1)
	if err := errors.Join(err, os.MkdirAll(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	part := partition.New(partition.Config{
		Store: store.Options{Dir: dir, Log: self.Log}, Env: self.Env, Log: self.Log, Applied: func([]engine.Applied) {},
	})
	if _, err := part.Open(nil); err != nil {
		t.Fatal(err)
	}
	beforeTail := entry.Raw{Index: last - uint64(len(tail)), Cmd: entry.Encode(&entry.Feed{TimeMillis: 1})}
	if err := errors.Join(part.Apply([]entry.Raw{beforeTail}), part.Flush(), part.Close()); err != nil {
		t.Fatal(err)
	}
	return logs, last
}

func stoppedLog(t *testing.T, cmds [][]byte) *txlog.Host {
	t.Helper()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	c.Propose("the leader is ready")
	for _, cmd := range cmds {
		result := make(chan txlog.Result, 1)
		if err := c.Group(0).Propose(cmd, func(r txlog.Result) { result <- r }); err != nil {
			t.Fatal(err)
		}
		if r := <-result; r != txlog.Committed {
			t.Fatalf("an entry has the result %v", r)
		}
	}
	if err := c.Host(0).StopGroup(t.Context(), txlogtest.Shard); err != nil {
		t.Fatal(err)
	}
	return c.Host(0)
}
