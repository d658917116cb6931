package system

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	// busyTime limits the wait for a file that another process has open. Pebble and Raft's log stop
	// the node if a rename fails, so it is long enough for a virus scanner.
	busyTime = 5 * time.Second
	// busyPause is the longest pause between two attempts.
	busyPause = 100 * time.Millisecond
)

// ErrLocked says that another process, or another part of this one, holds a lock.
var ErrLocked = errors.New("the file is locked")

// Lock creates a file if necessary and locks it, or fails at once. The lock ends with Unlock or with
// the process.
func Lock(name string, mode fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, mode)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("locking %s: %w", name, err)
	}
	return f, nil
}

// Unlock ends a lock at once, and closes its file. Closing alone isn't enough: a child process that is
// just being started shares all open files until its exec, and would keep the lock so long.
func Unlock(f *os.File) error { return errors.Join(unlock(f), f.Close()) }

// MkdirTemp creates a private folder in dir, or in the temporary folder. Its name starts with prefix.
func MkdirTemp(dir, prefix string) (string, error) {
	name := tempName(dir, prefix)
	return name, mkdir(name, 0o700)
}

// CreateTemp creates a private file in the temporary folder. Its name starts with prefix.
func CreateTemp(prefix string) (*os.File, error) { return CreateNew(tempName("", prefix), 0o600) }

func tempName(dir, prefix string) string {
	return filepath.Join(cmp.Or(dir, os.TempDir()), prefix+rand.Text()[:10])
}

// Rename is like os.Rename, but waits for a file that is briefly in use.
func Rename(from, to string) error {
	return patiently(func() error { return os.Rename(from, to) })
}

// Remove is like os.Remove, but waits for a file that is briefly in use.
func Remove(name string) error {
	return patiently(func() error { return os.Remove(name) })
}

// RemoveAll is like os.RemoveAll, but waits for files that are briefly in use.
func RemoveAll(name string) error {
	return patiently(func() error { return removeAll(name) })
}

func patiently(do func() error) error {
	began := time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, busyPause) {
		if err := do(); err == nil || !busy(err) || time.Since(began) > busyTime {
			return err
		}
		time.Sleep(pause)
	}
}
