package backups

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/txlog/system"
)

// Within returns the store of a folder in this one. Its user chooses the names of the files there.
func (s *Store) Within(name string) *Store {
	in := *s
	in.spool.dir, in.place = filepath.Join(s.spool.dir, name), &in.spool
	if in.cfg.Place = in.spool.dir; s.bucket != nil {
		b := *s.bucket
		b.prefix += name + "/"
		in.bucket, in.place, in.cfg.Place = &b, &b, strings.TrimSuffix(s.Place(), "/")+"/"+name
	}
	return &in
}

// Names returns the names of all files and folders that begin with a prefix.
func (s *Store) Names(ctx context.Context, prefix string) (names []string, err error) {
	if s.bucket != nil {
		list, err := s.bucket.list(ctx, prefix)
		for _, b := range list {
			names = append(names, strings.TrimSuffix(b.Name, "/"))
		}
		return names, err
	}
	entries, err := os.ReadDir(s.spool.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the backup folder: %w", err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// Entries returns the Name and Bytes of all files, without folders. The list is never partial.
func (s *Store) Entries(ctx context.Context) ([]Backup, error) {
	list, err := s.place.list(ctx, "")
	isFolder := func(b Backup) bool { return b.Name == "" || strings.HasSuffix(b.Name, "/") }
	return slices.DeleteFunc(list, isFolder), cmp.Or(err, ctx.Err())
}

// Raw reads stored bytes without decrypting them. A negative length reads to the end. A file that is
// too short gives fewer bytes.
func (s *Store) Raw(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 {
		return nil, fmt.Errorf("read %s: the offset %d is negative", name, offset)
	}
	return s.place.section(ctx, name, offset, length)
}

// limited ends a reader after length bytes, unless that is negative.
func limited(r io.ReadCloser, length int64) io.ReadCloser {
	if length < 0 {
		return r
	}
	return struct {
		io.Reader
		io.Closer
	}{io.LimitReader(r, length), r}
}

// Put stores a small file in one step. It is encrypted if it is secret and the store has recipients.
func (s *Store) Put(ctx context.Context, name string, content []byte, secret bool) error {
	if secret {
		var err error
		if content, err = s.Seal(content); err != nil {
			return err
		}
	}
	if s.bucket == nil {
		return s.spool.make(name, true, func(f *os.File) error {
			_, err := system.SyncInPieces(f).Write(content)
			return err
		})
	}
	return s.bucket.putWhole(ctx, name, bytes.NewReader(content), int64(len(content)))
}

// Stream stores a file of any size. Unlike Write, it may run beside other writes of the group, and
// leaves nothing to resume. It ignores the fields Group, Note and Progress.
func (s *Store) Stream(ctx context.Context, w Writing) error {
	_, _, err := s.StreamSummed(ctx, w)
	return err
}

// StreamSummed is Stream, and returns the size and the SHA-256 of the stored bytes.
func (s *Store) StreamSummed(ctx context.Context, w Writing) (size int64, sum [sha256.Size]byte, err error) {
	stored := sha256.New()
	if s.sendsDirectly(w.Name) {
		size, err = s.sendDirectly(ctx, &w, stored)
		copy(sum[:], stored.Sum(nil))
		return size, sum, err
	}
	err = s.spool.make(w.Name, true, func(f *os.File) (err error) {
		size, err = s.fill(f, &w, stored)
		return err
	})
	copy(sum[:], stored.Sum(nil))
	if err != nil || s.bucket == nil {
		return size, sum, err
	}
	err = s.bucket.put(ctx, s.spool.path(w.Name), w.Name, false, func(_, _ int64) {})
	return size, sum, errors.Join(err, s.forget(w.Name))
}

// Remove removes a file, if it exists.
func (s *Store) Remove(ctx context.Context, name string) error { return s.place.remove(ctx, name) }

// Sweep removes what interrupted calls of Put and Stream have left. None may be running on this node.
func (s *Store) Sweep(ctx context.Context, now time.Time) error {
	if s.bucket == nil {
		s.spool.removeLeftovers("")
		return nil
	}
	return errors.Join(system.RemoveAll(s.spool.dir), s.bucket.sweep(ctx, "", now))
}

// SweepAbandoned removes old unfinished uploads and files, where rights allow. It may run beside writes.
func (s *Store) SweepAbandoned(ctx context.Context, now time.Time) error {
	if s.bucket == nil {
		return s.spool.removeAbandoned(ctx, now)
	}
	return s.bucket.sweep(ctx, "", now)
}
