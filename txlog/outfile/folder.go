package outfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"lockstep/txlog/system"
)

// Folder is a private folder that gets its name when all its files are written.
type Folder struct{ partial, target string }

// CreateFolder begins a folder. It fails with fs.ErrExist if the folder has files or is ".".
func CreateFolder(name string) (*Folder, error) {
	target, err := follow(filepath.Clean(name))
	if err != nil {
		return nil, err
	}
	target = filepath.Clean(target)
	if err := system.CheckName(target); err != nil {
		return nil, err
	}
	switch entries, err := os.ReadDir(target); {
	case len(entries) > 0 || target == ".":
		return nil, &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	partial, err := system.MkdirTemp(filepath.Dir(target), filepath.Base(target)+".partial-")
	if err != nil {
		return nil, err
	}
	return &Folder{partial, target}, nil
}

// Path returns where to write a file of the folder.
func (f *Folder) Path(name string) string { return filepath.Join(f.partial, filepath.Base(name)) }

// Commit gives the folder its final name.
func (f *Folder) Commit() error {
	if info, err := os.Lstat(f.target); err == nil && info.IsDir() {
		if err := system.Remove(f.target); err != nil { // it is no longer empty
			return err
		}
	}
	if err := system.Rename(f.partial, f.target); err != nil {
		return err
	}
	return syncFolder(filepath.Dir(f.target))
}

// Discard removes a folder that wasn't committed.
func (f *Folder) Discard() { _ = system.RemoveAll(f.partial) }
