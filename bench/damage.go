package bench

import (
	"context"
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

// damage returns a fault that kills a node, changes one of its files that match, and restarts it.
// There are three valid outcomes. The node detects the damage and ends with a message; it then gets
// an empty folder, as an operator would do it. Or the node builds its copy again. Or the damage
// doesn't affect anything it serves. In the last case a damaged table is repaired: the node would
// notice it only when it reads that part, maybe hours later and during another fault.
func damage(patterns ...string) func(context.Context, *storm, Stroke) (func() error, string, error) {
	return func(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
		if err := s.whole(ctx); err != nil { // a node that loses its data needs all others
			return nil, "", err
		}
		n := s.nodes(k)[0]
		s.cluster.Kill(n)
		what, mend, err := s.cluster.damageFile(n, patterns, drawOf(k))
		if err != nil || what == "" {
			return nil, leftOut + "there is no such file yet", errors.Join(err, s.cluster.Start(n))
		}
		from, err := n.logSize()
		if err != nil {
			return nil, "", err
		}
		if err := s.cluster.Start(n); err != nil {
			return nil, "", err
		}
		n.mayEnd(true)
		how, err := s.survive(ctx, n, from)
		n.mayEnd(false)
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", what, err)
		}
		if how == unaffected {
			if err := mend(); err != nil {
				return nil, "", fmt.Errorf("repairing: %s: %w", what, err)
			}
		}
		s.damaged(strings.TrimPrefix(k.Fault, "damage-"), how)
		return nil, what + ": " + how, nil
	}
}

// shownLogBytes is how much of a node's log an error shows.
const shownLogBytes = 3000

// unaffected is the outcome for a node that didn't read the damaged part.
const unaffected = "it went on, and its copies are equal"

// damageFile flips a bit in one of a stopped node's files that match, or truncates it. what describes
// the damage, and is empty if there is no such file. mend repairs a damaged table.
func (c *Cluster) damageFile(n *Node, patterns []string, random *rand.Rand) (what string, mend func() error, err error) {
	var undo func() error
	err = c.launcher.start(func() (err error) { // only its thread sees a small disk
		what, undo, err = alter(n.dir, patterns, random)
		return err
	})
	return what, func() error { return c.launcher.start(undo) }, err
}

// dataFile is a file that may be damaged.
type dataFile struct {
	path  string
	size  int64
	wrote time.Time
}

// alter flips a bit of a file or truncates it. Half of the time it takes the file written last,
// because the next start reads that one. mend repairs a damaged table. It does nothing for other
// files: a start reads them completely, and the node then continues to write them.
func alter(dir string, patterns []string, random *rand.Rand) (what string, mend func() error, err error) {
	mend = func() error { return nil }
	all, err := dataFiles(dir, patterns)
	if err != nil || len(all) == 0 {
		return "", mend, err
	}
	f := all[0]
	if random.IntN(2) == 0 {
		f = all[random.IntN(len(all))]
	}
	at := random.Int64N(f.size)
	name := strings.TrimPrefix(f.path, dir+string(filepath.Separator))
	before, err := os.ReadFile(f.path)
	if err != nil {
		return "", mend, fmt.Errorf("reading a file to damage: %w", err)
	}
	if filepath.Ext(f.path) == ".sst" {
		mend = func() error { return putBack(f.path, before[at:], at) }
	}
	if random.IntN(3) == 0 {
		return fmt.Sprintf("%s truncated at %d of %d bytes", name, at, f.size), mend, os.Truncate(f.path, at)
	}
	return fmt.Sprintf("a bit flipped in %s at %d of %d bytes", name, at, f.size), mend,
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

// survive waits until a node with damaged files is ready again, and returns how it recovered. from
// is the size of its log when it was started.
func (s *storm) survive(ctx context.Context, n *Node, from int64) (how string, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	before, how := time.Now(), unaffected
	one, err := s.cluster.clientOf(n.HTTP)
	if err != nil {
		return "", err
	}
	defer one.Close()
	var mute error
	err = poll(ctx, n.Name+" is whole again", func(ctx context.Context) error {
		if n.PID() == 0 {
			said, err := n.logSince(from)
			if err != nil {
				return err
			}
			if !mentionsDamage(said) && mute == nil {
				mute = fmt.Errorf("%s ended without reporting that its data is damaged:\n%s", n.Name, said[:min(len(said), shownLogBytes)])
			}
			how = "the node refused it and was replaced"
			if from, err = n.logSize(); err != nil {
				return err
			}
			return s.replace(n)
		}
		if err := one.Ready(ctx, n.HTTP); err != nil {
			return err
		}
		return s.equal(ctx)
	})
	if err := errors.Join(err, mute); err != nil {
		return "", err
	}
	status, err := s.cluster.Client().Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the cluster's status: %w", err)
	}
	for _, g := range status.Groups {
		for _, p := range g.Partitions {
			if d := p.Divergence; p.Node == n.Name && d != nil && d.Found.After(before) {
				how = "the copy was found to differ and rebuilt"
			}
		}
	}
	return how, nil
}

// mentionsDamage reports whether a log message says that data is damaged, so that an operator
// doesn't take it for a bug of the program.
func mentionsDamage(said string) bool {
	said = strings.ToLower(said)
	return strings.Contains(said, "damaged") || strings.Contains(said, "corrupt") || strings.Contains(said, "checksum")
}

// replace starts a node with an empty folder as the replacement of itself.
func (s *storm) replace(n *Node) error {
	if err := s.cluster.rejoin(n, "--replace"); err != nil {
		return err
	}
	n.mayEnd(true)
	return fmt.Errorf("%s has just got an empty folder", n.Name)
}

// rejoin starts a node with an empty folder. how are additional flags.
func (c *Cluster) rejoin(n *Node, how ...string) error {
	err := c.launcher.start(func() error {
		all, err := os.ReadDir(n.dir)
		for _, one := range all {
			err = errors.Join(err, os.RemoveAll(filepath.Join(n.dir, one.Name())))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("emptying the folder of %s: %w", n.Name, err)
	}
	var others []string
	for _, other := range c.Nodes() {
		if other != n {
			others = append(others, other.raft)
		}
	}
	own := n.args
	defer func() { n.args = own }()
	at := slices.IndexFunc(own, func(a string) bool { return a == "--bootstrap" || a == "--join" })
	n.args = append(append(slices.Clone(own[:at]), how...), "--join", strings.Join(others, ","))
	rest := own[at+1:]
	if own[at] == "--join" {
		rest = rest[1:]
	}
	n.args = append(n.args, rest...)
	return c.Start(n)
}
