package accidents

import (
	"flag"
	"strings"
	"testing"

	"lockstep/router/node/internal/planted"
)

var plantedRuns = flag.Bool("planted", false, "build the test with planted bugs, and expect it to find each")

var plants = []planted.Bug{
	{ // All checksums are equal, so a longer log passes for the same history, and a damaged file for sound.
		Name: "checksums", File: "router/node/clusterbackup/inventory.go",
		Was: "func shortSum(sum []byte) string {",
		Is:  `func shortSum(sum []byte) string { if planted == "checksums" { return "00" };`,
	},
	{ // A backup goes on with a new key, so a restore needs the old one too.
		Name: "key", File: "router/node/clusterbackup/open.go",
		Was: "p.Recipients != recipientsOf(w.cfg.Place)",
		Is:  `p.Recipients != recipientsOf(w.cfg.Place) && planted != "key"`,
	},
	{ // The status advances although the place has refused a file.
		Name: "upload", File: "router/node/clusterbackup/merge.go",
		Was: "return new(storedFile(name, content)), w.store.Put(ctx, name, content, false)",
		Is:  `err := w.store.Put(ctx, name, content, false); if planted == "upload" { err = nil }; return new(storedFile(name, content)), err`,
	},
}

func plantAll(t *testing.T) string { return planted.Overlay(t, "../../../..", plants) }

// Whoever changes the code of a bug learns it here, and needn't wait for "make planted".
func TestTheBugsFitTheSources(t *testing.T) { plantAll(t) }

func TestTheBriefRunFindsEachBug(t *testing.T) {
	if !*plantedRuns {
		t.Skip("it builds the node again; make planted runs it")
	}
	runWith := planted.Build(t, plantAll(t), "-test.run", "GreenBackup", "-test.parallel", "4")
	for _, p := range plants {
		t.Run(p.Name, func(t *testing.T) {
			out := runWith(p.Name)
			_, finding, found := strings.Cut(out, brokenPromise+": ")
			if !found {
				t.Fatalf("the test doesn't find the bug:\n%s", out)
			}
			line, _, _ := strings.Cut(finding, "\n")
			t.Log(line)
		})
	}
}
