package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// The logs are behind a link, and the first attempt crashes after it has changed them.
func TestARepeatedSalvageKeepsItsCodeAndItsFirstCopy(t *testing.T) {
	dir, logs := t.TempDir(), t.TempDir()
	f, err := Open(dir, "n1")
	if err != nil || f.Close() != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(logs, filepath.Join(dir, RaftDir)); err != nil {
		t.Skip(err)
	}
	first, _ := OfferLoss(dir)
	for _, content := range []string{"whole", "shortened"} {
		code, err := OfferLoss(dir)
		if err = errors.Join(err, os.WriteFile(filepath.Join(logs, "log"), []byte(content), 0o640)); err != nil || code != first {
			t.Fatalf("the code was %s and is %s: %v", first, code, err)
		}
		f, kept, err := OpenDamaged(dir, "n1", code)
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		if raw, err := os.ReadFile(filepath.Join(kept, RaftDir, "log")); string(raw) != "whole" {
			t.Errorf("the copy has %q: %v", raw, err)
		}
	}
	if err := f.WithdrawLoss(); err != nil || LossCode(dir) != "" {
		t.Errorf("the code is still valid: %v", err)
	}

	if err := os.RemoveAll(logs); err != nil {
		t.Fatal(err)
	}
	if _, _, err := OpenDamaged(dir, "n1", "another"); err == nil {
		t.Error("a salvage begins although the link leads nowhere")
	}
}
