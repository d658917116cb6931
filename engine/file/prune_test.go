package file

import (
	"fmt"
	"testing"

	"lockstep/engine/value"
)

func TestALatePruneRemovesNothing(t *testing.T) {
	h := newHost()
	put := func(path string) uint64 {
		h.write(t, path, "k", Step{Begin: true, Finish: true}, "a")
		return h.Revision
	}
	prune := func(path string, revision uint64, want string) {
		t.Helper()
		if got := h.run(t, opPrune, path, value.OfString("web/"), value.OfUint(revision)); got != want || want == "" && h.reader().File(path) != nil {
			t.Errorf("pruning %s as of %d: got %q, want %q", path, revision, got, want)
		}
	}
	put("web/program")
	put("web/other")
	decided := put("web/version")
	put("web2/version")
	prune("web/version", decided, "")
	prune("web/version", decided, CodeUnknown)
	again := put("web/version")
	prune("web/program", decided, CodeChanged)
	prune("web/version", decided, CodeChanged)
	prune("web/other", again, "")

	for i := range maxPruneFiles {
		h.Set(key(keyFile, fmt.Sprint("web/", i)), encode(&Stat{}, ""))
	}
	prune("web/program", h.Revision, CodeTooLarge)
}
