//go:build api

package packaging

import (
	"flag"
	"go/types"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

var released = flag.String("released", "", "the `folder` with the source of the last release")

// The client is the only package that the manual lets other programs import. make api runs this test.
func TestReleasedGoNamesStay(t *testing.T) {
	if *released == "" {
		t.Fatal("give -released, or run make api")
	}
	for _, c := range apidiff.Changes(goClient(t, *released), goClient(t, "../..")).Changes {
		// A constant, such as a limit, may change its value.
		if !c.Compatible && !strings.Contains(c.Message, ": value changed from ") {
			t.Error(c.Message)
		}
	}
}

// goClient loads the client of the source in root.
func goClient(t *testing.T, root string) *types.Package {
	all, err := packages.Load(&packages.Config{Dir: root, Mode: packages.NeedName | packages.NeedTypes}, "./router/client")
	if err != nil || len(all) != 1 || packages.PrintErrors(all) > 0 {
		t.Fatalf("load the client in %s: %v", root, err)
	}
	return all[0].Types
}
