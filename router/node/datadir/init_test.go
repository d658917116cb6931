package datadir

import "testing"

func TestAStartForgetsTheOrderOfAKilledInit(t *testing.T) {
	path := t.TempDir()
	if err := OrderInit(path); err != nil || !IsInitOrdered(path) {
		t.Fatalf("the order is missing: %v", err)
	}
	dir, err := Open(path, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if IsInitOrdered(path) {
		t.Error("the node would create a cluster although nobody waits for it")
	}
}
