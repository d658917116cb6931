package backups

import (
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// pieceBytes is the most that one sync may have to write.
const pieceBytes = 4 << 20

// watchedFile notes how much each sync has to write. Only its first sync fails with failure.
type watchedFile struct {
	diskFile
	failure               error
	unsynced, largestSync int
}

func (f *watchedFile) Write(b []byte) (int, error) {
	f.unsynced += len(b)
	return f.diskFile.Write(b)
}

func (f *watchedFile) Sync() error {
	f.largestSync = max(f.largestSync, f.unsynced)
	f.unsynced = 0
	failure := f.failure
	f.failure = nil
	return failure
}

// fillWatched writes a backup of a few pieces.
func fillWatched(t *testing.T, failure error) (*watchedFile, error) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	write := func(to io.Writer) error {
		block := make([]byte, 1<<20)
		for range 3 * pieceBytes / len(block) {
			if _, err := to.Write(block); err != nil {
				return err
			}
		}
		return nil
	}
	watched := &watchedFile{diskFile: file, failure: failure}
	_, err = new(Store).fill(watched, &Writing{Write: write, Check: func(io.Reader) error { return nil }}, sha256.New())
	return watched, err
}

func TestABackupIsSyncedInPieces(t *testing.T) {
	file, err := fillWatched(t, nil)
	if err != nil {
		t.Fatal(err)
	}
	if file.largestSync > pieceBytes || file.unsynced > 0 {
		t.Errorf("one sync had %d bytes, and %d are not synced", file.largestSync, file.unsynced)
	}
}

// Linux reports a failed write to one sync only, so a later one proves nothing.
func TestAFailedSyncOfAPieceFailsTheBackup(t *testing.T) {
	if _, err := fillWatched(t, syscall.EIO); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
}
