package importer

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"lockstep/txlog/outfile"
)

func TestRowsOnDiskArePrivateOnWindows(t *testing.T) {
	dir := t.TempDir()
	var r rejects
	if err := r.use(filepath.Join(dir, "bad-12:00.csv"), nil); err == nil || !strings.Contains(err.Error(), "hidden stream") {
		t.Errorf("a name with a colon: %v", err)
	}
	if err := errors.Join(r.use(filepath.Join(dir, "bad.csv"), nil), r.add([]byte("id\n"), nil, nil)); err != nil {
		t.Fatal(err)
	}
	export, err := outfile.CreateFolder(filepath.Join(dir, "export"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{r.Path, r.Path + ReasonsSuffix, filepath.Dir(export.Path("t.csv"))} {
		rights, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		if err != nil {
			t.Fatal(err)
		}
		for _, others := range []string{";WD)", ";BU)", ";AU)"} { // everyone, users, authenticated users
			if strings.Contains(rights.String(), others) {
				t.Errorf("%s has the access list %s", name, rights)
			}
		}
	}
}
