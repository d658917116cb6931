package tidy

import (
	"path"
	"regexp"
	"testing"
)

// numberedVersion also matches across the end of a line or a link, as in "[format](page) 2".
var numberedVersion = regexp.MustCompile(`(?i)\b(format|language)s?(\s+version)?(\]\([^)]*\))?\s+\d+\b`)

// A new user shouldn't have to read about formats and languages that a new cluster never has.
func TestTheManualDescribesANewCluster(t *testing.T) {
	for _, name := range files(t) {
		inManual := name == "README.md" || path.Dir(name) == "router/docs" && path.Ext(name) == ".md"
		if !inManual || path.Base(name) == "upgrading.md" || path.Base(name) == "contributing.md" {
			continue
		}
		for _, mention := range numberedVersion.FindAllString(read(t, name), -1) {
			t.Errorf("%s mentions %q: move that to router/docs/upgrading.md", name, mention)
		}
	}
}
