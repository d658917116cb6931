package file

import (
	"crypto/sha256"
	"strings"
	"testing"

	"lockstep/engine/program"
)

func TestAVersionIsNamedByItsContentAndStays(t *testing.T) {
	sum := Hash(sha256.Sum256([]byte("ab"))).String()
	whole, path := Step{Begin: true, Finish: true}, "$tasks/web/programs/"+sum
	kept := Step{Begin: true, Finish: true, Terms: Terms{RetainMillis: 1}}
	for _, c := range []struct {
		path       string
		step       Step
		data, want string
	}{
		{path, whole, "ab", ""},
		{path, whole, "ac", CodeChecksum},
		{path, kept, "ab", program.CodeInvalid},
		{"$tasks/notes", Step{Begin: true}, "a", program.CodeInvalid},
		{"$tasks/" + strings.ToUpper(sum), whole, "ab", program.CodeInvalid},
		{"$tasks2/notes", kept, "ab", ""},
	} {
		h := newHost()
		if got := h.write(t, c.path, "old", c.step, c.data); got != "" {
			t.Errorf("%s in an earlier format: %s", c.path, got)
		}
		if f := h.reader().File(c.path); f != nil && f.IsVersion() != (c.path == path && c.want == "") {
			t.Errorf("%+v from an earlier format is a version: %v", f, f.IsVersion())
		}
		h.GuardsVersions = true
		if got := h.write(t, c.path, "new", c.step, c.data); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.path, c.data, got, c.want)
		}
	}

	// The rules also cover an upload that began before the format was raised.
	for want, begin := range map[string]Step{"": {Begin: true}, program.CodeInvalid: {Begin: true, Terms: kept.Terms}} {
		h := newHost()
		h.write(t, path, "k", begin, "a")
		h.GuardsVersions = true
		if got := h.write(t, path, "k", Step{Finish: true, Content: h.Revision, Offset: 1}, "b"); got != want {
			t.Errorf("an earlier upload ends with %q, want %q", got, want)
		}
	}
}
