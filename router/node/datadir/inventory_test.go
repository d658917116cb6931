package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// nodeSources returns the code of a node by file, without tests and their helpers.
func nodeSources(t *testing.T) map[string]string {
	sources := map[string]string{}
	err := filepath.WalkDir("..", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && slices.Contains([]string{"nodetest", "simkit", "planted", "testdata"}, e.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		sources[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sources
}

func TestTheInventoryHasEveryNameThatANodeUses(t *testing.T) {
	var (
		constant  = regexp.MustCompile(`(?m)^(?:const |\t)(\w+) += (datadir\.ScratchPrefix \+ )?"([^"]+)"`)
		inFolder  = regexp.MustCompile(`(?:Join|MkdirTemp)\((?:[\w.]*(?:[Dd]ir|\bf)\.Path|[\w.]+\.Data|data), (?:datadir\.)?("[^"]+"|\w+)[,)]`)
		elsewhere = regexp.MustCompile(`os\.TempDir\(|system\.CreateTemp\(|(?:Mkdir|Create)Temp\(""`)
	)
	sources, values := nodeSources(t), map[string][]string{}
	for _, text := range sources {
		for _, m := range constant.FindAllStringSubmatch(text, -1) {
			if m[2] != "" {
				m[3] = ScratchPrefix + m[3]
			}
			values[m[1]] = append(values[m[1]], m[3])
		}
	}
	checked := 0
	for file, text := range sources {
		if use := elsewhere.FindString(text); use != "" {
			t.Errorf("%s has %s, but no erasure looks outside the data folder", file, use)
		}
		for _, m := range inFolder.FindAllStringSubmatch(text, -1) {
			if slices.Contains([]string{"name", "folder"}, m[1]) { // helpers that get a name from their callers
				continue
			}
			names := values[m[1]]
			if strings.HasPrefix(m[1], `"`) {
				names = []string{strings.Trim(m[1], `"`)}
			}
			if names == nil && filepath.Base(filepath.Dir(file)) != "datadir" {
				t.Errorf("%s has %s: name the place by a constant, so that this test can look for its row in inventory.go", file, m[0])
			}
			for _, name := range names {
				checked++
				if strings.HasPrefix(m[0], "MkdirTemp") {
					name += "ABCDEFGH23"
				}
				if top, _, _ := strings.Cut(name, "/"); !isInInventory(top) {
					t.Errorf("%s uses %s in the data folder: add its row to inventory.go, so that erasures know it", file, name)
				}
			}
		}
	}
	if checked < 30 {
		t.Errorf("the search has found only %d uses of the data folder", checked)
	}
}

func TestWhatACrashLeavesIsListedAndThenRemoved(t *testing.T) {
	f, err := Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	ofOperator := []string{"catalog-2026-12-01", "catalog-PREUPGRADE", "duplicate", "salvaging"}
	stays := append([]string{"aside/2-1", "aside/3-1", "checks/2-4.data", "damaged/abcdefgh.new", "restores/9-1"}, ofOperator...)
	goes := []string{"lockstep-scratch-duplicate", "sending/cluster-0123456789abcdef"}
	for _, folder := range slices.Concat(stays, goes) {
		if err := os.MkdirAll(filepath.Join(f.Path, folder, "state"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{"aside/2-1", "checks/2-4.data", "damaged/abcdefgh.new", "restores/9-1", "lockstep-scratch-duplicate"}
	if got, err := f.KeptStates([]uint64{2}); err != nil || !slices.Equal(got, want) {
		t.Errorf("the kept states are %q, want %q: %v", got, want, err)
	}
	if got, err := f.UnknownFolders(); err != nil || !slices.Equal(got, ofOperator) {
		t.Errorf("the unknown folders are %q: %v", got, err)
	}

	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if f, err = Open(f.Path, "n1"); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, folder := range slices.Concat(stays, goes) {
		if isGone := f.lacks(folder); isGone != slices.Contains(goes, folder) {
			t.Errorf("after a start, %s is gone: %t", folder, isGone)
		}
	}
}
