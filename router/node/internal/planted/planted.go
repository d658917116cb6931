// Package planted builds a test with bugs in the code that it checks, to show that it finds them.
//
// Only the compiler sees the bugs: the sources never change. One build has them all, and the
// variable planted, which each changed package gets, names the one that is on.
package planted

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Bug is a text in a file of the repository, and its replacement.
type Bug struct {
	Name, File string
	Was, Is    string
}

// Overlay returns the compiler's overlay file. root is the repository's folder.
func Overlay(t testing.TB, root string, bugs []Bug) string {
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	replaced := map[string]string{}
	for _, b := range bugs {
		file := filepath.Join(root, b.File)
		source, err := os.ReadFile(cmp.Or(replaced[file], file))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(string(source), b.Was) != 1 {
			t.Fatalf("%s: the bug %s no longer fits: the file must contain %q exactly once", b.File, b.Name, b.Was)
		}
		replaced[file] = tempFile(t, strings.Replace(string(source), b.Was, b.Is, 1))
		folder := filepath.Dir(file)
		replaced[filepath.Join(folder, "planted.go")] = tempFile(t, "package "+filepath.Base(folder)+`; import "os"; var planted = os.Getenv("PLANTED")`)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, string(overlay))
}

func tempFile(t testing.TB, text string) string {
	name := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Build compiles the present package's tests with an overlay, and checks that they pass without a bug.
// The result runs them with one bug and more flags, and returns their output.
func Build(t testing.TB, overlay string, flags ...string) func(bug string, more ...string) string {
	binary := filepath.Join(t.TempDir(), "planted.exe")
	if out, err := exec.Command("go", "test", "-c", "-overlay", overlay, "-o", binary).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run := func(bug string, more ...string) ([]byte, error) {
		test := exec.Command(binary, slices.Concat(flags, more)...)
		test.Env = append(os.Environ(), "PLANTED="+bug)
		return test.CombinedOutput()
	}
	if out, err := run("nothing"); err != nil {
		t.Fatalf("the test fails without a bug: %v\n%s", err, out)
	}
	return func(bug string, more ...string) string {
		out, _ := run(bug, more...) // only the output says whether it has failed for the right reason
		return string(out)
	}
}
