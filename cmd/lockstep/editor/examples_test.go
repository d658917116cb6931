package editor

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/schema"
)

var yamlBlock = regexp.MustCompile("(?ms)^```yaml[^\n]*\n(.*?)^```")

// ours tells our files from settings, tasks and the files of other programs.
func ours(doc object) bool {
	has := func(field string) bool { return doc[field] != nil }
	return slices.ContainsFunc(schema.Sections(), has) || has("role") || has("policy") && has("task") || has("tests") && !has("rule_files")
}

func TestAllExamplesAreValid(t *testing.T) {
	root, repository, checked := compiled(), os.DirFS("../../.."), 0
	check := func(name, text string) {
		if doc := decode(text); ours(doc) {
			checked++
			if err := root.Validate(doc); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" || name == "cmd/lockstep/editor/kinds"):
			return fs.SkipDir
		case path.Ext(name) == ".yaml":
			check(name, string(must(fs.ReadFile(repository, name))))
		case path.Ext(name) == ".md":
			for _, block := range yamlBlock.FindAllSubmatch(must(fs.ReadFile(repository, name)), -1) {
				check(name, string(block[1]))
			}
		}
		return err
	})
	if err != nil || checked < 50 {
		t.Errorf("found only %d examples: %v", checked, err)
	}
}
