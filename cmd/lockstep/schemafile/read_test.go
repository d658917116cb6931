package schemafile_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"lockstep/cmd/lockstep/schemafile"
)

// folderWith returns a folder with a schema file and another text.
func folderWith(t *testing.T, other string) string {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.yaml": "topics: {}", "b.yaml": other} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestNoFileWithTablesIsLeftOut(t *testing.T) {
	for _, stray := range []string{"role: clerk", "policy: near", "schema: .\ntests: []", "$schema: x", "!!null"} {
		if doc, err := schemafile.Read(folderWith(t, stray+"\ntables: {orders: {}}")); err != nil || !bytes.Contains(doc, []byte("orders")) {
			t.Errorf("with %q: got %s, %v", stray, doc, err)
		}
	}
}

func TestALinkToAMissingFolderIsAnError(t *testing.T) {
	dir := folderWith(t, "")
	if err := os.Symlink("moved", filepath.Join(dir, "ledger")); err != nil {
		t.Fatal(err)
	}
	if doc, err := schemafile.Read(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %s, %v", doc, err)
	}
}
