package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"lockstep/txlog/system"
)

// Names within a data folder.
const (
	RaftDir     = "raft"
	GroupsDir   = "groups"
	DeployedDir = "deployed"
)

// ErrInUse says that another process has the data folder open.
var ErrInUse = errors.New("the data folder is in use")

// ErrUnusable says that the node can't run with this data folder.
var ErrUnusable = errors.New("the data folder can't be used")

// ErrDamaged is an ErrUnusable: a file can't be read. It names no remedy, because that
// depends on whether the cluster has other nodes.
var ErrDamaged = fmt.Errorf("%w: a file is damaged", ErrUnusable)

// ErrLost says that a part of the folder is gone. A node that lost its votes or entries must not
// continue under the same identity. Otherwise, replicas that lack acknowledged transactions could
// form a majority.
var ErrLost = errors.New("a part of the data folder is gone")

// Dir is an open data folder.
type Dir struct {
	Path     string
	lock     *os.File
	Identity Identity
	// RunsDamage says why Runs was empty at first although its file exists.
	RunsDamage error

	comparing sync.Mutex // the writers of one file share its temporary name
	runs      atomic.Pointer[Runs]
}

// Open locks the folder and checks that it belongs to the named node. It claims a new folder.
func Open(dir, name string) (*Dir, error) {
	if err := system.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("make the data folder: %w", err)
	}
	lock, err := lockFolder(dir)
	if err != nil {
		return nil, err
	}
	f := &Dir{Path: dir, lock: lock}
	if err := f.load(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := EndInit(f.Path); err != nil { // its command may have been killed; one that still waits repeats the order
		return nil, errors.Join(err, f.Close())
	}
	if err := f.loadRuns(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := f.removeScratch(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close releases the folder's lock.
func (f *Dir) Close() error { return system.Unlock(f.lock) }

// Inspect checks that a node of this name could use a folder. It takes no lock and changes
// nothing. isNew reports that the folder belongs to no cluster yet.
func Inspect(dir, name string) (isNew bool, err error) {
	f := Dir{Path: dir}
	switch err := f.read(name); {
	case err == nil:
		return !f.Identity.Member && !f.Identity.First, f.checkLogsExist()
	case !errors.Is(err, os.ErrNotExist):
		return false, err
	}
	if err := f.checkUnclaimed(); !errors.Is(err, os.ErrNotExist) {
		return true, err
	}
	return true, nil
}

func lockFolder(dir string) (*os.File, error) {
	lock, err := system.Lock(filepath.Join(dir, LockFile), 0o640)
	if errors.Is(err, system.ErrLocked) {
		return nil, fmt.Errorf("%w: another process runs a node in %s; stop it, or give this node a folder of its own", ErrInUse, dir)
	}
	if err != nil {
		return nil, fmt.Errorf("open the data folder's lock: %w", err)
	}
	return lock, nil
}

// CheckLogs rejects a folder that has lost its logs. It removes logs that were never opened: they
// are still empty, and a power failure during their creation may have left them unreadable.
func (f *Dir) CheckLogs() error {
	if begun, err := os.ReadDir(filepath.Join(f.Path, GroupsDir)); !f.Identity.Opened && len(begun) == 0 && (err == nil || errors.Is(err, os.ErrNotExist)) {
		if err := system.RemoveAll(filepath.Join(f.Path, RaftDir)); err != nil {
			return fmt.Errorf("remove logs that were never opened: %w", err)
		}
		return nil
	}
	return f.checkLogsExist()
}

// checkLogsExist returns ErrLost if the folder had logs and has none now.
func (f *Dir) checkLogsExist() error {
	if _, err := os.Stat(filepath.Join(f.Path, RaftDir)); f.Identity.Opened && errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %s has no %s, which held this node's votes and log entries; put it back if it is only unmounted or was moved", ErrLost, f.Path, RaftDir)
	}
	return nil
}

// MarkLogsOpened records that the logs must exist from now on.
func (f *Dir) MarkLogsOpened() error {
	if f.Identity.Opened {
		return nil
	}
	f.Identity.Opened = true
	return f.Save()
}

// ReadJSON reads a file in the folder. It leaves into unchanged if there is none.
func (f *Dir) ReadJSON(name string, into any) error {
	path := filepath.Join(f.Path, name)
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrDamaged, path, err)
	}
	return nil
}

// WriteJSON replaces a file atomically.
func (f *Dir) WriteJSON(path string, content any, durably bool) error {
	raw, err := json.MarshalIndent(content, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	tmp, err := os.OpenFile(path+".new", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = tmp.Write(append(raw, '\n'))
	if durably {
		err = errors.Join(err, tmp.Sync())
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	if err := system.Rename(path+".new", path); err != nil || !durably {
		return err
	}
	return errors.Join(system.SyncDir(filepath.Dir(path)), system.SyncDir(f.Path))
}

// matching returns the paths in a subfolder whose names match a pattern. filepath.Glob would take
// the data folder's path as a pattern too, and would hide read errors.
func (f *Dir) matching(sub, pattern string) (paths []string, err error) {
	entries, err := os.ReadDir(filepath.Join(f.Path, sub))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if ok, _ := filepath.Match(pattern, e.Name()); ok { // the patterns are well formed
			paths = append(paths, filepath.Join(f.Path, sub, e.Name()))
		}
	}
	return paths, err
}
