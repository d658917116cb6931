package worlds

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// The transcripts show what bolt sees where the worlds must differ. A command names who sends its
// requests. Each line is a request, with the body after two spaces.
func TestWhatTenantsShare(t *testing.T) {
	t.Parallel()
	w := startWorld(t)
	senders := map[string]user{"admin": {}, "acme": acme.users()[0], "bolt": bolt.users()[0], "pat-acme": {pat, acme}, "pat-bolt": {pat, bolt}}
	datadriven.Walk(t, "testdata/shared", func(t *testing.T, file string) {
		const own = "row.tenant == caller.claims.tenant"
		group := strings.TrimSuffix(path.Base(t.Name()), ".txt")
		w.begin(t, group, schemaVariant{}, roleVariant{Group: group, Orders: own, Lines: own})
		datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
			sender, known := senders[d.Cmd]
			if !known {
				d.Fatalf(t, "nobody is called %s", d.Cmd)
			}
			var answers strings.Builder
			for line := range strings.SplitSeq(d.Input, "\n") {
				head, body, _ := strings.Cut(line, "  ")
				verb, target, _ := strings.Cut(head, " ")
				got := w.send(request{by: sender, verb: verb, path: target, body: body})
				fmt.Fprintln(&answers, strings.ReplaceAll(routine.ReplaceAllString(got.String(), ""), ",}", "}"))
			}
			return answers.String()
		})
	})
}

// routine matches the members that vary, or that only repeat the request or the code.
var routine = regexp.MustCompile(`"(type|title|status|group|_?revision|time|modified|expires|deadline|sha256|retry_after_ms)":("[^"]*"|\d+),?` +
	`|"id":"(ls|[0-9a-f]{12})-[^"]*",|,"source":\[.*?\}\]| --abandon \w+`)
