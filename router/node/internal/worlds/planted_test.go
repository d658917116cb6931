package worlds

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var plantedRuns = flag.Bool("planted", false, "build the test with planted bugs, and expect it to find each")

// plant is a bug: a text in the sources and its replacement, which only the compiler sees. One build has
// all bugs, and the environment variable PLANTED turns one on.
type plant struct {
	name, file string
	was, is    string
}

var plants = []plant{
	{ // A SQL transaction commits with a membership that has just ended.
		name: "lookups", file: "router/execute.go",
		was: "rights.CertifyLookups(d)",
		is:  `if planted != "lookups" { rights.CertifyLookups(d) }`,
	},
	{ // Who works for two tenants finds the outcomes of both.
		name: "claims", file: "router/sender.go",
		was: "access.ClaimsDiffer(s.Claims, v.user.ClaimsDigest())",
		is:  `access.ClaimsDiffer(s.Claims, v.user.ClaimsDigest()) && planted != "claims"`,
	},
	{ // The feed shows the hidden rows that are deleted.
		name: "feed", file: "router/node/export/own_rows.go",
		was: "own == nil || row.IsNull()",
		is:  `own == nil || row.IsNull() || planted == "feed" && c.New.IsNull()`,
	},
	{ // A list of files tells how much all tenants have in its folder.
		name: "usage", file: "router/files.go",
		was: `r, p := readableFiles(v, strings.TrimPrefix(folder+"/", "/"))`,
		is:  `r, p := readableFiles(v, strings.TrimPrefix(folder+"/", "/")); if planted == "usage" { r, p = v.Files(), nil }`,
	},
	{ // A read of an earlier revision ignores the conditions on rows.
		name: "past", file: "router/node/replica/view.go",
		was: "v.Guard(pass.Over)",
		is:  `if planted != "past" || v.lookups.open == nil { v.Guard(pass.Over) }`,
	},
}

// plantAll returns the compiler's overlay file.
func plantAll(t *testing.T) string {
	root, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	replaced := map[string]string{}
	for _, p := range plants {
		file := filepath.Join(root, p.file)
		source, err := os.ReadFile(cmp.Or(replaced[file], file))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(string(source), p.was) != 1 {
			t.Fatalf("%s: the bug %s no longer fits: the file must contain %q exactly once", p.file, p.name, p.was)
		}
		replaced[file] = tempFile(t, strings.Replace(string(source), p.was, p.is, 1))
		folder := filepath.Dir(file)
		replaced[filepath.Join(folder, "planted.go")] = tempFile(t, "package "+filepath.Base(folder)+`; import "os"; var planted = os.Getenv("PLANTED")`)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, string(overlay))
}

func tempFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Whoever changes the code of a bug learns it here, and needn't wait for "make planted".
func TestTheBugsFitTheSources(t *testing.T) { plantAll(t) }

func TestTheBriefRunFindsEachBug(t *testing.T) {
	if !*plantedRuns {
		t.Skip("it builds the node again; make planted runs it")
	}
	binary := filepath.Join(t.TempDir(), "worlds.exe")
	if out, err := exec.Command("go", "test", "-c", "-overlay", plantAll(t), "-o", binary).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	runWith := func(bug string) (string, error) {
		test := exec.Command(binary, "-test.run", "TwoWorlds")
		test.Env = append(os.Environ(), "PLANTED="+bug)
		out, err := test.CombinedOutput()
		return string(out), err
	}
	if out, err := runWith("nothing"); err != nil {
		t.Fatalf("the test fails without a bug: %v\n%s", err, out)
	}
	for _, p := range plants {
		t.Run(p.name, func(t *testing.T) {
			out, _ := runWith(p.name)
			if !strings.Contains(out, worldsDiffer) {
				t.Fatalf("the test doesn't find the bug:\n%s", out)
			}
			difference, _, _ := strings.Cut(out, "The last requests")
			t.Log(difference)
		})
	}
}
