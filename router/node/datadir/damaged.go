package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"lockstep/txlog/system"
)

const (
	damagedDir = "damaged"
	codeFile   = damagedDir + "/code"
)

var codeForm = regexp.MustCompile(`^[a-z2-7]{8}$`)

// Peek reads a folder's runs and identity, without a lock or a change. The runs have a spare identity. Don't close the result.
func Peek(dir, name string) (*Dir, error) {
	f := &Dir{Path: dir}
	if err := f.loadRuns(); err != nil {
		return f, err
	}
	err := f.read(name)
	if spare := f.Runs().Identity; spare != nil && spare.Name == name && (errors.Is(err, ErrDamaged) || errors.Is(err, os.ErrNotExist)) {
		f.Identity, err = *spare, nil
	}
	return f, err
}

// LossCode returns the code that allows a salvage of the folder, or "" if none is on offer.
func LossCode(dir string) (code string) {
	if (&Dir{Path: dir}).ReadJSON(codeFile, &code) != nil || !codeForm.MatchString(code) {
		return ""
	}
	return code
}

// OfferLoss returns the folder's code, and draws one if there is none. It is random, so it fits neither
// another node nor a copy of the folder from before the damage.
func OfferLoss(dir string) (string, error) {
	if code := LossCode(dir); code != "" {
		return code, nil
	}
	code := strings.ToLower(rand.Text()[:8])
	return code, (&Dir{Path: dir}).WriteJSON(filepath.Join(dir, codeFile), code, true)
}

// WithdrawLoss ends the folder's code.
func (f *Dir) WithdrawLoss() error {
	if f.lacks(codeFile) {
		return nil
	}
	return errors.Join(system.Remove(filepath.Join(f.Path, codeFile)), system.SyncDir(filepath.Join(f.Path, damagedDir)))
}

// OpenDamaged is Open for a folder that will be salvaged. It first keeps a copy of the logs, states and JSON files,
// once for each code, and returns where. Then it removes damaged JSON files, and restores the identity from the runs.
func OpenDamaged(dir, name, code string) (f *Dir, kept string, err error) {
	lock, err := lockFolder(dir)
	if err != nil {
		return nil, "", err
	}
	kept = filepath.Join(dir, damagedDir, code)
	if f, err = Peek(dir, name); err == nil {
		err = errors.Join(f.removeScratch(), f.prepareSalvage(kept))
	}
	if f.lock = lock; err != nil {
		return nil, "", errors.Join(fmt.Errorf("prepare the salvage: %w", err), f.Close())
	}
	return f, kept, nil
}

func (f *Dir) prepareSalvage(kept string) error {
	files, err := f.matching(".", "*.json")
	checks, other := f.matching(checksDir, "*.json")
	if err = errors.Join(err, other); err != nil {
		return err
	}
	if _, err := os.Stat(kept); err != nil { // an interrupted salvage has kept the files as they were at first
		parts := []string{RaftDir, GroupsDir, checksDir}
		for _, path := range files {
			parts = append(parts, filepath.Base(path))
		}
		if err := system.RemoveAll(kept + ".new"); err != nil {
			return err
		}
		if err := copyParts(f.Path, kept+".new", parts); err != nil {
			return err
		}
		if err := errors.Join(system.Rename(kept+".new", kept), system.SyncDir(filepath.Dir(kept))); err != nil {
			return err
		}
	}
	for _, path := range append(files, checks...) {
		if errors.Is((&Dir{}).ReadJSON(path, new(any)), ErrDamaged) {
			err = errors.Join(err, system.Remove(path))
		}
	}
	return errors.Join(err, f.Save())
}

// copyParts copies those of the named parts of a folder that exist.
func copyParts(from, to string, names []string) error {
	if err := os.MkdirAll(to, 0o750); err != nil {
		return err
	}
	for _, name := range names {
		// A file system of its own has lost+found, which only root may read.
		if _, err := os.Lstat(filepath.Join(from, name)); errors.Is(err, os.ErrNotExist) || name == "lost+found" {
			continue
		}
		if err := Copy(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return system.SyncDir(to)
}

// Copy copies a file or folder durably. It follows symbolic links, and fails at one that leads nowhere.
func Copy(from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	if filepath.Ext(from) == ".sst" && os.Link(from, to) == nil { // tables never change
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if info, err := in.Stat(); err != nil {
		return err
	} else if info.IsDir() {
		names, err := in.Readdirnames(0)
		if err != nil {
			return err
		}
		return copyParts(from, to, names)
	}
	out, err := system.CreateNew(to, 0o640)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close())
}
