package backups

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"lockstep/txlog/system"
)

// Unfinished is a backup's file that no restore finds: it is staged for a bucket, only partly written, or a renamed copy.
// A partly written pack has no Group, because it may have the logs of any.
type Unfinished struct {
	Backup
	Path string
}

// Staged returns the files in a staging folder and below. The folder need not exist.
func Staged(dir string) ([]Unfinished, error) { return unfinishedIn(dir, true) }

// Partial returns the partly written files in the place and in its clusters' folders. Those of a bucket are unfinished uploads.
func (s *Store) Partial(ctx context.Context) (all []Unfinished, err error) {
	if s.bucket == nil {
		return unfinishedIn(s.cfg.Place, false)
	}
	begun, err := s.bucket.uploads(ctx, s.bucket.prefix)
	for _, u := range begun {
		below := strings.TrimPrefix(u.Key, s.bucket.prefix)
		folder, name := path.Split(below)
		b, isRecording := read(name)
		isInPlace := folder == "" || strings.HasPrefix(folder, "cluster-")
		if !isInPlace || !isRecording && !IsPack(name) {
			continue
		}
		if !isRecording {
			b = Backup{Name: name, Time: u.Initiated, Log: true}
		}
		all = append(all, Unfinished{Backup: b, Path: strings.TrimSuffix(s.Place(), "/") + "/" + below})
	}
	return all, err
}

func unfinishedIn(dir string, withComplete bool) (all []Unfinished, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		name, path := e.Name(), filepath.Join(dir, e.Name())
		if e.IsDir() && strings.HasPrefix(name, "cluster-") {
			below, unread := unfinishedIn(path, withComplete)
			all, err = append(all, below...), errors.Join(err, unread)
			continue
		}
		isComplete := isOurs(name) // a group's name may contain the suffix
		if end := strings.LastIndex(name, partialSuffix); !isComplete && end >= 0 {
			name = name[:end]
		}
		if end := strings.LastIndex(name, suffix); !isComplete && !withComplete && end >= 0 { // also an editor's or rsync's copy
			name = strings.TrimPrefix(name[:end+len(suffix)], ".")
		}
		b, isRecording := read(name)
		if isComplete && !withComplete || !isRecording && !IsPack(name) {
			continue
		}
		if info, err := e.Info(); err == nil && !isRecording {
			b = Backup{Name: name, Time: info.ModTime(), Log: true}
		}
		all = append(all, Unfinished{Backup: b, Path: path})
	}
	return all, err
}

// Discard durably removes the file and its note. The next run then makes another backup.
func (u Unfinished) Discard() error {
	for _, path := range []string{u.Path, u.Path + noteSuffix} {
		if err := system.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return system.SyncDir(filepath.Dir(u.Path))
}
