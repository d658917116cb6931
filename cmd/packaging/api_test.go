//go:build api

package packaging

import (
	"flag"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

var released = flag.String("released", "", "the `folder` with the source of the last release")

// make api runs this test.
func TestReleasedGoNamesStay(t *testing.T) {
	if *released == "" {
		t.Fatal("give -released, or run make api")
	}
	now := importable(t, "../..")
	for path, old := range importable(t, *released) {
		if now[path] == nil {
			t.Errorf("%s: the package was removed", path)
			continue
		}
		for _, c := range apidiff.Changes(old, now[path]).Changes {
			// A constant, such as the newest format, may change its value.
			if !c.Compatible && !strings.Contains(c.Message, ": value changed from ") {
				t.Errorf("%s: %s", path, c.Message)
			}
		}
	}
}

// importable loads the packages that another module can import, by path.
func importable(t *testing.T, root string) map[string]*types.Package {
	patterns := []string{"./..."}
	examples, _ := filepath.Glob(filepath.Join(root, "testdata/*/*.go")) // ./... leaves them out
	for _, file := range examples {
		patterns = append(patterns, "./testdata/"+filepath.Base(filepath.Dir(file)))
	}
	all, err := packages.Load(&packages.Config{Dir: root, Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil || len(all) == 0 || packages.PrintErrors(all) > 0 {
		t.Fatalf("load the packages in %s: %v", root, err)
	}
	found := map[string]*types.Package{}
	for _, p := range all {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			found[p.PkgPath] = p.Types
		}
	}
	return found
}
