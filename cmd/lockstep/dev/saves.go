package dev

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Saves are found by polling. Notifications would be lost on network and container mounts, and
// when an editor replaces a file.
const (
	scanEvery = 100 * time.Millisecond
	// quietScans is how many scans in a row must be equal before a save counts as complete.
	quietScans = 3
	// maxScanEntries keeps a scan short, and ends it in a loop of links.
	maxScanEntries = 10_000
	// maxSummedBytes limits the files that a scan reads.
	maxSummedBytes = 1 << 20
)

// Files is the state of a project's files at one time.
type Files struct {
	schema, tests stamps
	// Err says why the files may be incomplete.
	Err error
}

// stamps tell the versions of files apart, by path.
type stamps map[string]stamp

type stamp struct {
	info os.FileInfo // nil if the file is missing
	sum  uint32
}

func stampOf(path string, info os.FileInfo) stamp {
	s := stamp{info: info}
	// Some file systems count whole seconds, so two saves can have the same time.
	if info != nil && info.ModTime().Nanosecond() == 0 && info.Mode().IsRegular() && info.Size() <= maxSummedBytes {
		text, _ := os.ReadFile(path) // whoever uses the file reports the error
		s.sum = crc32.ChecksumIEEE(text)
	}
	return s
}

func (s stamps) equal(other stamps) bool {
	return maps.EqualFunc(s, other, func(a, b stamp) bool {
		if a.info == nil || b.info == nil {
			return a.info == b.info
		}
		return a.sum == b.sum && a.info.Size() == b.info.Size() && a.info.Mode() == b.info.Mode() &&
			a.info.ModTime().Equal(b.info.ModTime()) && os.SameFile(a.info, b.info)
	})
}

// SameSchema reports whether no file of the schema was saved between two scans.
func (f Files) SameSchema(other Files) bool { return f.schema.equal(other.schema) }

// Same reports whether no file was saved between two scans.
func (f Files) Same(other Files) bool {
	return f.SameSchema(other) && f.tests.equal(other.tests) && (f.Err == nil) == (other.Err == nil)
}

// Tests returns the paths of the test files, in order.
func (f Files) Tests() []string { return slices.Sorted(maps.Keys(f.tests)) }

func isTestName(name string) bool {
	return name == "tests.yaml" || strings.HasSuffix(name, ".test.yaml")
}

func isSchemaName(name string) bool {
	return !isTestName(name) && slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name)))
}

// Scan looks at the project's files.
func (p Project) Scan() Files {
	s := scan{left: maxScanEntries}
	f := Files{schema: stamps{}, tests: stamps{}}
	isFolder := s.add(f.schema, p.Schema, isSchemaName)
	for _, path := range p.Tests {
		s.add(f.tests, path, isTestName)
	}
	switch {
	case len(p.Tests) > 0:
	case isFolder:
		s.add(f.tests, p.Schema, isTestName)
	default: // the folder may be that of a whole application
		s.list(f.tests, filepath.Dir(p.Schema), isTestName, false)
	}
	f.Err = s.err
	return f
}

type scan struct {
	left int // entries
	err  error
}

// add stamps a file, or the wanted files below a folder.
func (s *scan) add(to stamps, path string, wanted func(name string) bool) (isFolder bool) {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		s.list(to, path, wanted, true)
		return true
	}
	to[filepath.Clean(path)] = stampOf(path, info)
	return false
}

// list follows links, and leaves out hidden files, such as those of editors.
func (s *scan) list(to stamps, dir string, wanted func(name string) bool, deep bool) {
	entries, err := os.ReadDir(dir)
	if s.left -= len(entries); s.left < 0 {
		err = fmt.Errorf("can't watch more than %d files, and %s exceeds that: give --schema and --tests smaller folders", maxScanEntries, dir)
	}
	if err != nil && s.err == nil {
		s.err = err
	}
	for _, e := range entries {
		if s.left < 0 {
			return
		}
		if strings.HasPrefix(e.Name(), ".") || !wanted(e.Name()) && (!deep || e.Type().IsRegular()) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); {
		case err == nil && info.IsDir() && deep:
			s.list(to, path, wanted, true)
		case wanted(e.Name()):
			to[path] = stampOf(path, info)
		}
	}
}

// Saved waits until the files differ from last and have stopped changing. It returns false if ctx ends first.
func (p Project) Saved(ctx context.Context, last Files) (Files, bool) {
	tick := time.NewTicker(scanEvery)
	defer tick.Stop()
	return settle(last, func() (Files, bool) {
		select {
		case <-ctx.Done():
			return last, false
		case <-tick.C:
			return p.Scan(), true
		}
	})
}

func settle(last Files, next func() (Files, bool)) (Files, bool) {
	for before, quiet := last, 0; ; {
		now, ok := next()
		if !ok {
			return last, false
		}
		if quiet++; !now.Same(before) {
			before, quiet = now, 0
		}
		if quiet >= quietScans && !now.Same(last) {
			return now, true
		}
	}
}
