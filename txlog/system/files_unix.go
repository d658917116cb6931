//go:build unix

package system

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// TempVariable is the environment variable that chooses the temporary folder.
const TempVariable = "TMPDIR"

// SyncDir makes changes to a folder's entries durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// CreateNew creates a file that must not exist, and opens it for reading and writing.
func CreateNew(name string, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_RDWR, mode)
}

// OpenOrCreate opens a file for writing, and creates it if necessary.
func OpenOrCreate(name string, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, os.O_CREATE|os.O_WRONLY, mode)
}

// WriteFile is os.WriteFile.
func WriteFile(name string, content []byte, mode fs.FileMode) error {
	return os.WriteFile(name, content, mode)
}

// MkdirAll is os.MkdirAll.
func MkdirAll(dir string, mode fs.FileMode) error { return os.MkdirAll(dir, mode) }

// CheckName returns an error if the system would take a file's name for something else.
func CheckName(string) error { return nil }

// Refused reports whether an error of dialling means that nobody listens at the address.
func Refused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// DiskFull reports whether an error means that the disk or the quota is exhausted.
func DiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

func mkdir(dir string, mode fs.FileMode) error { return os.Mkdir(dir, mode) }

func removeAll(name string) error { return os.RemoveAll(name) }

func busy(error) bool { return false }

func lock(f *os.File) error {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

func unlock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }
