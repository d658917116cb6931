package tidy

import (
	"path"
	"regexp"
	"slices"
	"testing"
)

// numberedVersion also matches across the end of a line or a link, as in "[format](page) 2".
var numberedVersion = regexp.MustCompile(`(?i)\b(format|language)s?(\s+version)?(\]\([^)]*\))?\s+\d+\b`)

// A new user shouldn't have to read about formats and languages that a new cluster never has.
func TestTheManualDescribesANewCluster(t *testing.T) {
	for _, name := range files(t) {
		inManual := name == "README.md" || path.Dir(name) == "router/docs" && path.Ext(name) == ".md"
		isAboutVersions := slices.Contains([]string{"upgrading.md", "changelog.md", "contributing.md"}, path.Base(name))
		if !inManual || isAboutVersions {
			continue
		}
		for _, mention := range numberedVersion.FindAllString(read(t, name), -1) {
			t.Errorf("%s mentions %q: move that to router/docs/upgrading.md", name, mention)
		}
	}
}
