package packaging

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// dist finds the licences of modules itself, but not those of what the repository has copied into the program.
func TestPackagesHaveTheLicencesOfEmbeddedFiles(t *testing.T) {
	script, err := os.ReadFile("dist")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"engine/lang/unicode-licence.txt", "router/console/page/lib-licences.txt"} {
		if _, err := os.Stat(filepath.Join("../..", name)); err != nil {
			t.Error(err)
		}
		if !strings.Contains(string(script), "cat "+name) {
			t.Errorf("dist leaves out %s", name)
		}
	}
}
