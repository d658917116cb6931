package transfer

import (
	"strings"
	"testing"
)

func TestExportedFilesGetSafeNames(t *testing.T) {
	for stored, want := range map[string]string{
		"a/may.pdf":                              "000007-may.pdf",
		`a/..\..\x`:                              "000007-.._.._x",
		"a/c:NUL.":                               "000007-c_NUL",
		"a/Müller 1":                             "000007-Müller_1",
		"a/" + strings.Repeat("n", 900) + ".pdf": "000007-" + strings.Repeat("n", 46) + ".pdf",
	} {
		if got := localName(7, stored); got != want {
			t.Errorf("%s gets the name %s, want %s", stored, got, want)
		}
	}
}
