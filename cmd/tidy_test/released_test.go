package tidy

import (
	"slices"
	"strings"
	"testing"
)

// releasedList has the packages of release 2be5172 that other programs can import. It never grows.
const releasedList = "cmd/tidy_test/testdata/released.txt"

// importablePackages returns the folders of the packages that other programs can import today.
func importablePackages(t *testing.T) []string {
	var folders []string
	for _, s := range sources(t) {
		isProgram := s.file.Name.Name == "main"
		isInternal := slices.Contains(strings.Split(s.dir, "/"), "internal")
		if s.test || isProgram || isInternal {
			continue
		}
		folders = append(folders, s.dir)
	}
	slices.Sort(folders)
	return slices.Compact(folders)
}

// Once an importable package is released, all its exported names must stay. An internal one can change.
func TestNewPackagesAreInternal(t *testing.T) {
	released := strings.Fields(read(t, releasedList))
	importable := importablePackages(t)
	for _, folder := range importable {
		if !slices.Contains(released, folder) {
			t.Errorf("%s is new, and other programs could import it: move it below a folder named internal", folder)
		}
	}
	for _, folder := range released {
		if !slices.Contains(importable, folder) {
			t.Errorf("%s was released, so other programs may import it: bring it back", folder)
		}
	}
}
