package backups

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"lockstep/txlog/system"
)

// Unfinished is a backup's file that no restore finds: it is staged for a bucket, or is only partly written.
// A partly written pack has no Group, because it may have the logs of any.
type Unfinished struct {
	Backup
	Path string
}

// Staged returns the files in a staging folder and below. The folder need not exist.
func Staged(dir string) ([]Unfinished, error) { return unfinishedIn(dir, true) }

// Partial returns the partly written files in a folder of backups and below.
func Partial(dir string) ([]Unfinished, error) { return unfinishedIn(dir, false) }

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
