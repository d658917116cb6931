package backups

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// staleAfter is the age at which an unsent backup is discarded.
const staleAfter = 24 * time.Hour

// DefaultPatience is far more than a healthy bucket needs to answer, and still costs only seconds
// of a backup's freshness.
const DefaultPatience = 4 * time.Second

// Config says where a node keeps backups.
type Config struct {
	// Place is a folder or s3://BUCKET/PREFIX. Spool is the staging folder for a bucket.
	Place string
	Spool string
	// MayStage reports whether a group's file may wait in Spool. Otherwise it is sent from memory. It is optional.
	MayStage func(group string) bool
	Server
	Node string // the node's id, because names can repeat across clusters
	// Keep limits the number of a group's full backups, and MaxAge their age. Zero means no limit.
	// The newest one always stays.
	Keep   int
	MaxAge time.Duration
	// EraGap is how many revisions a failover between sites skips. A site that is cut off may go on making
	// backups. They count as older than any of the new site, and so displace none. It is optional.
	EraGap uint64
	// Recipients are the public keys to encrypt to. Identity is the secret key file for reading on
	// this node. Both are optional. The single recipient "none" ends encryption on purpose.
	Recipients []string
	Identity   string
	// Patience is how long a request to a bucket may be silent. Zero means DefaultPatience.
	Patience time.Duration
}

// place stores complete files.
type place interface {
	list(ctx context.Context, prefix string) ([]Backup, error)
	// opener returns a function that opens the file at each call.
	opener(ctx context.Context, name string) func() (io.ReadCloser, error)
	section(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
	remove(ctx context.Context, name string) error
}

// Store is where a node keeps backups.
type Store struct {
	cfg    Config
	to     []age.Recipient
	keys   []age.Identity
	place  place
	spool  folder
	bucket *bucket // nil: it is a folder
}

// New returns a store. It does not contact a server.
func New(cfg Config) (*Store, error) {
	s := &Store{cfg: cfg, spool: folder{dir: cfg.Place, node: cfg.Node}}
	s.place = &s.spool
	var err error
	if s.to, err = recipientsOf(cfg.Recipients); err != nil {
		return nil, err
	}
	if s.keys, err = identitiesOf(cfg.Identity); err != nil {
		return nil, err
	}
	if remote(cfg.Place) {
		s.spool.dir = cfg.Spool
		if s.bucket, err = newBucket(cfg.Place, cfg.Server); err != nil {
			return nil, err
		}
		s.bucket.pace.silence = cmp.Or(cfg.Patience, DefaultPatience)
		s.place = s.bucket
	}
	return s, nil
}

// Shared reports whether the store is a bucket, which other nodes can read too.
func (s *Store) Shared() bool { return s.bucket != nil }

// IsListing reports whether a listing of the bucket is under way.
func (s *Store) IsListing() bool { return s.bucket != nil && s.bucket.listings.Load() > 0 }

// Encrypts reports whether new backups are encrypted.
func (s *Store) Encrypts() bool { return len(s.to) > 0 }

// Place returns the configured location without its query parameters.
func (s *Store) Place() string {
	if s.bucket == nil {
		return s.cfg.Place
	}
	address, _, _ := strings.Cut(s.cfg.Place, "?")
	return address
}

// List returns a group's backups and logs, newest first. An empty group lists all. Other files are
// ignored.
func (s *Store) List(ctx context.Context, group string) ([]Backup, error) {
	prefix := ""
	if group != "" {
		prefix = group + "-"
	}
	files, err := s.place.list(ctx, prefix)
	list := named(group, files)
	if gap := s.cfg.EraGap; gap > 0 {
		slices.SortStableFunc(list, func(a, b Backup) int { return cmp.Compare(b.run/gap, a.run/gap) })
	}
	return list, err
}

// File returns a backup for reading.
func (s *Store) File(ctx context.Context, name string) *File {
	return &File{name: name, open: s.place.opener(ctx, name), keys: s.keys}
}

// Writing describes a backup to write.
type Writing struct {
	Group, Name string
	Write       func(io.Writer) error
	// Check validates the content while it is written.
	Check func(io.Reader) error
	// Note is called when the file is complete. Resume returns its value after an interrupted
	// upload.
	Note func(bytes int64) any
	// Progress receives the upload's progress.
	Progress func(sent, all int64)
}

// Write makes a backup. After an error no file has its name, but Resume may still upload it.
func (s *Store) Write(ctx context.Context, w Writing) (bytes int64, err error) {
	s.spool.removeLeftovers(w.Group)
	if s.sendsDirectly(w.Name) {
		bytes, err = s.sendDirectly(ctx, &w, sha256.New())
		if err == nil {
			w.Note(bytes)
		}
		return bytes, err
	}
	err = s.spool.make(w.Name, false, func(f *os.File) (err error) {
		if bytes, err = s.fill(f, &w, sha256.New()); err != nil {
			return err
		}
		note := w.Note(bytes)
		if s.bucket == nil {
			return nil
		}
		raw, err := json.Marshal(note)
		if err != nil {
			return err
		}
		return outfile.Write(s.spool.path(w.Name+noteSuffix), raw, outfile.Private)
	})
	if err != nil || s.bucket == nil {
		return bytes, err
	}
	return bytes, s.send(ctx, w.Name, w.Progress)
}

// diskFile is what fill needs of an os.File.
type diskFile interface {
	system.WriteSyncer
	io.ReadSeeker
}

// writeChecked writes the bytes to store, and checks the content on the way.
func (s *Store) writeChecked(to io.Writer, w *Writing) error {
	out, err := sealed(to, s.to)
	if err != nil {
		return fmt.Errorf("encrypt the backup: %w", err)
	}
	read, along := io.Pipe()
	checked := make(chan error, 1)
	go func() {
		err := w.Check(read)
		if err != nil {
			err = &refusal{err}
			read.CloseWithError(err) // stops the writer
		}
		_, _ = io.Copy(io.Discard, read)
		checked <- err
	}()
	err = w.Write(io.MultiWriter(out, along))
	along.CloseWithError(err)
	if wrong := <-checked; err == nil {
		err = wrong
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// fill writes the file, checks it and reads it back. It adds the stored bytes to sum, a new SHA-256.
func (s *Store) fill(f diskFile, w *Writing, sum hash.Hash) (int64, error) {
	if err := s.writeChecked(io.MultiWriter(system.SyncInPieces(f), sum), w); err != nil {
		return 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, fmt.Errorf("sync the backup: %w", err)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return 0, fmt.Errorf("read the backup back: %w", err)
	}
	back := sha256.New()
	size, err := io.Copy(back, f)
	if err == nil && !bytes.Equal(back.Sum(nil), sum.Sum(nil)) {
		err = errors.New("the content differs from what was written: check the disk")
	}
	if err != nil {
		return size, fmt.Errorf("read the backup back: %w", err)
	}
	return size, nil
}

// refusal wraps an error from Check. The writer gets the same error, so it is reported once.
type refusal struct{ why error }

func (r *refusal) Error() string { return "the written backup is incomplete: " + r.why.Error() }
func (r *refusal) Unwrap() error { return r.why }

// noteSuffix marks the file that stores Writing.Note during an upload.
const noteSuffix = ".note"

// send uploads a staged file and then removes it.
func (s *Store) send(ctx context.Context, name string, progress func(sent, all int64)) error {
	if err := s.bucket.put(ctx, s.spool.path(name), name, true, progress); err != nil {
		return fmt.Errorf("send the backup: %w", err)
	}
	return s.forget(name)
}

func (s *Store) forget(name string) error {
	return errors.Join(s.spool.remove(context.Background(), name), s.spool.remove(context.Background(), name+noteSuffix))
}

// Resume finishes a group's interrupted upload and decodes its note. It returns false if there is
// none. It discards stale files, so the caller makes a new backup.
func (s *Store) Resume(ctx context.Context, group string, note any, progress func(sent, all int64)) (bool, error) {
	if s.bucket == nil {
		return false, nil
	}
	files, err := s.spool.list(ctx, group)
	if err != nil {
		return false, err
	}
	found := false
	for _, f := range named(group, files) {
		raw, err := os.ReadFile(s.spool.path(f.Name + noteSuffix))
		if found || err != nil || json.Unmarshal(raw, note) != nil || time.Since(f.Time) > staleAfter {
			if err := s.forget(f.Name); err != nil {
				return found, err
			}
			continue
		}
		if err := s.send(ctx, f.Name, progress); err != nil {
			return false, err
		}
		found = true
	}
	return found, nil
}

// remote reports whether a place is a bucket.
func remote(name string) bool { return strings.HasPrefix(name, "s3://") }
