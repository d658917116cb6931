package nodetest

import (
	"testing"

	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/process"
)

// ClosedState returns the state of a replica that has stopped.
func ClosedState(t testing.TB, self *process.Process) *partition.Partition {
	t.Helper()
	part := partition.New(partition.Config{Store: store.Options{Dir: t.TempDir()}, Env: self.Env, Log: self.Log, Fatal: self.Fatal})
	if _, err := part.Open(nil); err != nil {
		t.Fatal(err)
	}
	if err := part.Close(); err != nil {
		t.Fatal(err)
	}
	return part
}
