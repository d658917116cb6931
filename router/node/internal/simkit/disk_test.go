package simkit

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAPowerLossKeepsOnlyWhatWasSynced(t *testing.T) {
	RunWithDisks(t, func(t *testing.T, _ *Network) {
		disk := NewDisk(t)
		writeSynced := func(name string) {
			f, err := os.Create(filepath.Join(disk.Folder, name))
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.WriteString("text")
			if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
				t.Fatal(err)
			}
		}
		writeSynced("kept")
		if err := os.WriteFile(filepath.Join(disk.Folder, "unsynced"), []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
		LosePower([]*Disk{disk}, func() { writeSynced("too late") })
		for name, wantsText := range map[string]bool{"kept": true, "unsynced": false, "too late": false} {
			text, err := os.ReadFile(filepath.Join(disk.Folder, name))
			if hasText := string(text) == "text"; hasText != wantsText {
				t.Errorf("%s has %q, %v", name, text, err)
			}
		}
	})
}
