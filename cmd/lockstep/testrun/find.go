package testrun

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
)

// Kind is what a file tests, and the name of the command that runs it.
type Kind string

// The kinds of tests.
const (
	Schema Kind = "schema"
	Policy Kind = "policy"
)

// find expands folders into test files, in the order of the arguments.
func (k Kind) find(args []string) (files []string, bad []error) {
	if len(args) == 0 {
		args = []string{"."}
	}
	for _, arg := range args {
		found := []string{arg}
		info, err := os.Stat(arg)
		if err == nil && info.IsDir() {
			found, err = k.search(arg)
		}
		if err != nil {
			bad = append(bad, err)
			continue
		}
		files = append(files, found...)
	}
	return files, bad
}

// search leaves out only what is surely of the other kind, so that a typo can't hide a test.
func (k Kind) search(folder string) (files []string, err error) {
	var other Kind
	err = filepath.WalkDir(folder+string(filepath.Separator), func(path string, d fs.DirEntry, err error) error { // follows the folder's own link
		if err != nil || d.IsDir() || d.Name() != "tests.yaml" && !strings.HasSuffix(d.Name(), ".test.yaml") {
			return err
		}
		if kind := kindOf(path); kind == k || kind == "" {
			files = append(files, path)
		} else {
			other = kind
		}
		return nil
	})
	switch {
	case err != nil || files != nil:
		return files, err
	case other != "":
		return nil, fmt.Errorf(`%s has only %s tests; run them with "lockstep %[2]s test"`, folder, other)
	}
	return nil, fmt.Errorf("%s has no file *.test.yaml or tests.yaml", folder)
}

// kindOf returns "" if a file is malformed, or has the fields of both kinds or of none.
func kindOf(path string) Kind {
	_, root, err := testfile.Load(path, "tests")
	type fields = map[string]yaml.Node
	var (
		file  fields
		tests []fields
	)
	if err != nil || root.Decode(&file) != nil {
		return ""
	}
	if list, ok := file["tests"]; !ok || list.Decode(&tests) != nil {
		return ""
	}
	has := func(f fields, name string) bool { return f[name].Kind != 0 }
	policy := has(file, "policies") || slices.ContainsFunc(tests, func(t fields) bool { return has(t, "expect") || has(t, "steps") })
	switch schema := has(file, "schema"); {
	case schema == policy:
		return ""
	case schema:
		return Schema
	}
	return Policy
}
