package backups

import (
	"bytes"
	"context"
	"fmt"
	"hash"
	"io"

	"github.com/minio/minio-go/v7"
)

const (
	// leastDirectPartBytes is the smallest part that a bucket takes. The source of the file waits while a part is sent.
	leastDirectPartBytes = 5 << 20
	// A part has at least a directGrowth'th of what went before it, because the file's size is unknown. So terabytes fit into maxParts.
	directGrowth = 1000
)

// sendsDirectly reports whether a file must reach the bucket without touching this node's disk.
func (s *Store) sendsDirectly(name string) bool {
	if s.bucket == nil || s.cfg.MayStage == nil {
		return false
	}
	file, _ := read(name)
	return !s.cfg.MayStage(file.Group)
}

// sendDirectly uploads a file while it is written. It appears in the bucket only if it is complete and
// has passed its check. The stored bytes are added to sum.
func (s *Store) sendDirectly(ctx context.Context, w *Writing, sum hash.Hash) (int64, error) {
	u := &directUpload{upload: upload{bucket: s.bucket, key: s.bucket.prefix + w.Name}, ctx: ctx}
	err := s.writeChecked(io.MultiWriter(u, sum), w)
	if err == nil {
		err = u.finish(w.Name)
	}
	if err != nil {
		u.giveUp(ctx)
		return 0, err
	}
	return u.sent, nil
}

// directUpload is a writer that keeps one part in memory.
type directUpload struct {
	upload
	ctx     context.Context
	waiting []byte
	parts   []minio.CompletePart
	sent    int64
}

func (u *directUpload) Write(b []byte) (int, error) {
	if int64(len(u.waiting)) >= max(leastDirectPartBytes, u.sent/directGrowth) {
		if err := u.sendWaiting(); err != nil {
			return 0, err
		}
	}
	u.waiting = append(u.waiting, b...)
	return len(b), nil
}

func (u *directUpload) sendWaiting() error {
	if err := u.begin(u.ctx); err != nil {
		return err
	}
	p, err := pieceOf(bytes.NewReader(u.waiting), 0, int64(len(u.waiting)))
	if err != nil {
		return err
	}
	number := len(u.parts) + 1
	etag, err := u.sendPart(u.ctx, number, p)
	if err != nil {
		return fmt.Errorf("write part %d of %s to the bucket %s: %w", number, u.key, u.name, err)
	}
	u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: etag})
	u.sent += int64(len(u.waiting))
	u.waiting = nil // net/http may still read the old buffer
	return nil
}

func (u *directUpload) finish(name string) error {
	if len(u.parts) == 0 {
		u.sent = int64(len(u.waiting))
		return u.putWhole(u.ctx, name, bytes.NewReader(u.waiting), u.sent)
	}
	if err := u.sendWaiting(); err != nil {
		return err
	}
	if err := u.complete(u.ctx, u.parts, u.sent); err != nil {
		return fmt.Errorf("complete the upload of %s to the bucket %s: %w", name, u.name, err)
	}
	return nil
}
