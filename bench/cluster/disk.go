package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// diskBytes is the size of a small disk: more than a node's log and data need in a run.
const diskBytes = 2 << 30

// ErrFault is wrapped by the error for a fault that can't be injected.
var ErrFault = errors.New("this fault isn't possible")

// FillDisk fills a node's small disk.
func (c *Cluster) FillDisk(n *Node) error {
	return c.launcher.Do(func() error { return fillDisk(n.dir) })
}

// FreeDisk undoes FillDisk.
func (c *Cluster) FreeDisk(n *Node) error {
	return c.launcher.Do(func() error { return resizeDisk(n.dir, diskBytes) })
}

// DamageFile flips a bit in one of a stopped node's files that match, or truncates it. what describes
// the damage, and is empty if there is no such file. repair is that of alter.
func (c *Cluster) DamageFile(n *Node, patterns []string, random *rand.Rand) (what string, repair func() error, err error) {
	var undo func() error
	err = c.launcher.Do(func() (err error) { // only its thread sees a small disk
		what, undo, err = alter(n.dir, patterns, random)
		return err
	})
	return what, func() error { return c.launcher.Do(undo) }, err
}

// dataFile is a file that may be damaged.
type dataFile struct {
	path  string
	size  int64
	wrote time.Time
}

// alter flips a bit of a file or truncates it. Half of the time it takes the file written last,
// because the next start reads that one. repair restores a table or a file of large entries. It does
// nothing for other files: a start reads them completely, and the node then continues to write them.
func alter(dir string, patterns []string, random *rand.Rand) (what string, repair func() error, err error) {
	repair = func() error { return nil }
	all, err := dataFiles(dir, patterns)
	if err != nil || len(all) == 0 {
		return "", repair, err
	}
	f := all[0]
	if random.IntN(2) == 0 {
		f = all[random.IntN(len(all))]
	}
	at := random.Int64N(f.size)
	name := strings.TrimPrefix(f.path, dir+string(filepath.Separator))
	before, err := os.ReadFile(f.path)
	if err != nil {
		return "", repair, fmt.Errorf("reading a file to damage: %w", err)
	}
	truncate := random.IntN(3) == 0
	switch filepath.Ext(f.path) {
	case ".large": // the node would append where the repair of a truncation writes
		truncate = false
		fallthrough
	case ".sst":
		repair = func() error { return putBack(f.path, before[at:], at) }
	}
	if truncate {
		return fmt.Sprintf("%s truncated at %d of %d bytes", name, at, f.size), repair, os.Truncate(f.path, at)
	}
	return fmt.Sprintf("a bit flipped in %s at %d of %d bytes", name, at, f.size), repair,
		putBack(f.path, []byte{before[at] ^ byte(1)<<random.IntN(8)}, at)
}

// putBack writes to an existing file. It doesn't create a file that the node has deleted.
func putBack(path string, what []byte, at int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("damaging a file: %w", err)
	}
	_, err = f.WriteAt(what, at)
	return errors.Join(err, f.Close())
}

// dataFiles returns the matching files that aren't empty, the one written last first.
func dataFiles(dir string, patterns []string) ([]dataFile, error) {
	var all []dataFile
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(dir), filepath.ToSlash(pattern))
		if err != nil {
			return nil, fmt.Errorf("looking for files to damage: %w", err)
		}
		for _, name := range names {
			path := filepath.Join(dir, name)
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
				all = append(all, dataFile{path, info.Size(), info.ModTime()})
			}
		}
	}
	slices.SortFunc(all, func(a, b dataFile) int { return b.wrote.Compare(a.wrote) })
	return all, nil
}
