package system

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
)

// syncedBuffer notes its size at each sync. Only its first sync fails with failure, as in Linux.
type syncedBuffer struct {
	bytes.Buffer
	failure error
	syncs   []int
}

func (b *syncedBuffer) Sync() error {
	b.syncs = append(b.syncs, b.Len())
	failure := b.failure
	b.failure = nil
	return failure
}

func TestWritesOfAnySizeAreSyncedInEqualPieces(t *testing.T) {
	content := make([]byte, 3*pieceBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	for _, size := range []int{1000, pieceBytes - 1, pieceBytes, pieceBytes + 1, len(content)} {
		var file syncedBuffer
		w := SyncInPieces(&file)
		for part := range slices.Chunk(content, size) {
			if n, err := w.Write(part); n != len(part) || err != nil {
				t.Fatalf("writes of %d bytes: %d were written, %v", size, n, err)
			}
		}
		if !bytes.Equal(file.Bytes(), content) {
			t.Errorf("writes of %d bytes: the content differs", size)
		}
		if want := []int{pieceBytes, 2 * pieceBytes, 3 * pieceBytes}; !slices.Equal(file.syncs, want) {
			t.Errorf("writes of %d bytes: synced at %v, want %v", size, file.syncs, want)
		}
	}
}

func TestCopyNReportsAFailedSyncOfAPiece(t *testing.T) {
	w := SyncInPieces(&syncedBuffer{failure: syscall.EIO})
	from := bytes.NewReader(make([]byte, 2*pieceBytes))
	var err error
	for err == nil {
		_, err = io.CopyN(w, from, pieceBytes)
	}
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
}
