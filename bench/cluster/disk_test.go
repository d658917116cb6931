package cluster

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/txlog/child"
)

// Repairing a damaged table restores its contents. It doesn't create a table that the node has
// deleted.
func TestADamagedTableIsRepaired(t *testing.T) {
	whole := bytes.Repeat([]byte("lockstep"), 100)
	for seed := range uint64(40) {
		dir := t.TempDir()
		path := filepath.Join(dir, "000007.sst")
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		what, repair, err := alter(dir, []string{"*.sst"}, rand.New(rand.NewPCG(seed, 0)))
		if err != nil {
			t.Fatal(err)
		}
		if now, _ := os.ReadFile(path); bytes.Equal(now, whole) {
			t.Fatalf("%s, but the file is unchanged", what)
		}
		if seed%4 == 3 {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		if err := repair(); err != nil {
			t.Fatal(err)
		}
		now, err := os.ReadFile(path)
		if gone := os.IsNotExist(err); gone != (seed%4 == 3) || !gone && !bytes.Equal(now, whole) {
			t.Errorf("%s: the repaired file has %d bytes (%v)", what, len(now), err)
		}
	}
}

func TestARepairKeepsLargeEntriesThatCameLater(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "1-1-0.large")
	for seed := range uint64(20) {
		written := os.WriteFile(path, []byte("earlier"), 0o600)
		what, repair, err := alter(dir, []string{"*.large"}, rand.New(rand.NewPCG(seed, 0)))
		damaged, _ := os.ReadFile(path)
		err = errors.Join(written, err, putBack(path, []byte(" later"), int64(len(damaged))), repair())
		if now, _ := os.ReadFile(path); err != nil || string(damaged) == "earlier" || string(now) != "earlier later" {
			t.Errorf("%s: %q is repaired to %q, %v", what, damaged, now, err)
		}
	}
}

// A small disk can be filled and emptied again. Only the processes that use it can see it, and it
// is removed with them.
func TestASmallDisk(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	l := child.NewLauncher()
	defer l.Close()
	write := func() error { return os.WriteFile(file, make([]byte, 100_000), 0o600) }
	if err := l.Do(ownMounts); errors.Is(err, ErrFault) {
		if !strings.Contains(err.Error(), "run ") {
			t.Errorf("the error contains no remedy: %v", err)
		}
		t.Skipf("small disks aren't supported here, so only the error was tested: %v", err)
	}
	for _, step := range []struct {
		what string
		do   func() error
		want error
	}{
		{"mounting", func() error { return mountDisk(dir, 1<<20) }, nil},
		{"writing", write, nil},
		{"filling", func() error { return fillDisk(dir) }, nil},
		{"writing to a full disk", func() error { return os.WriteFile(file+"2", make([]byte, 100_000), 0o600) }, syscall.ENOSPC},
		{"making room", func() error { return resizeDisk(dir, 1<<20) }, nil},
		{"writing again", write, nil},
	} {
		if err := l.Do(step.do); !errors.Is(err, step.want) {
			t.Fatalf("%s: %v", step.what, err)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("other processes see %v: %v", left, err)
	}
}
