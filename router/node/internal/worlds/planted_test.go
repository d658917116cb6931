package worlds

import (
	"flag"
	"strings"
	"testing"

	"lockstep/router/node/internal/planted"
)

var plantedRuns = flag.Bool("planted", false, "build the test with planted bugs, and expect it to find each")

var plants = []planted.Bug{
	{ // A SQL transaction commits with a membership that has just ended.
		Name: "lookups", File: "router/sql_rights.go",
		Was: "rights.CertifyLookups(d)",
		Is:  `if planted != "lookups" { rights.CertifyLookups(d) }`,
	},
	{ // Who works for two tenants finds the outcomes of both.
		Name: "claims", File: "router/sender.go",
		Was: "access.ClaimsDiffer(s.Claims, v.user.ClaimsDigest())",
		Is:  `access.ClaimsDiffer(s.Claims, v.user.ClaimsDigest()) && planted != "claims"`,
	},
	{ // The feed shows the hidden rows that are deleted.
		Name: "feed", File: "router/node/export/own_rows.go",
		Was: "own == nil || row.IsNull()",
		Is:  `own == nil || row.IsNull() || planted == "feed" && c.New.IsNull()`,
	},
	{ // A list of files tells how much all tenants have in its folder.
		Name: "usage", File: "router/files.go",
		Was: `r, p := readableFiles(v, strings.TrimPrefix(folder+"/", "/"))`,
		Is:  `r, p := readableFiles(v, strings.TrimPrefix(folder+"/", "/")); if planted == "usage" { r, p = v.Files(), nil }`,
	},
	{ // A read of an earlier revision ignores the conditions on rows.
		Name: "past", File: "router/node/replica/view.go",
		Was: "v.Guard(pass.Over)",
		Is:  `if planted != "past" || v.lookups.open == nil { v.Guard(pass.Over) }`,
	},
}

func plantAll(t *testing.T) string { return planted.Overlay(t, "../../../..", plants) }

// Whoever changes the code of a bug learns it here, and needn't wait for "make planted".
func TestTheBugsFitTheSources(t *testing.T) { plantAll(t) }

func TestTheBriefRunFindsEachBug(t *testing.T) {
	if !*plantedRuns {
		t.Skip("it builds the node again; make planted runs it")
	}
	runWith := planted.Build(t, plantAll(t), "-test.run", "TwoWorlds")
	for _, p := range plants {
		t.Run(p.Name, func(t *testing.T) {
			out := runWith(p.Name)
			if !strings.Contains(out, worldsDiffer) {
				t.Fatalf("the test doesn't find the bug:\n%s", out)
			}
			difference, _, _ := strings.Cut(out, "The last requests")
			t.Log(difference)
		})
	}
}
