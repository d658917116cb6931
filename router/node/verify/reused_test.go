package verify

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

func TestReusedDataIsReadIfItIsInDoubt(t *testing.T) {
	agreed, disputed := &entry.Verdict{Agreed: []uint64{1, 2, 3}}, &entry.Verdict{Agreed: []uint64{1, 2}, Differed: []uint64{3}}
	for name, c := range map[string]struct {
		continues bool
		judged    engine.Judged
		want      entry.Contents
	}{
		"before the first scrub":   {true, engine.Judged{}, entry.ContentsNone},
		"after a clean scrub":      {true, engine.Judged{Content: agreed}, entry.ContentsNone},
		"it was out of service":    {false, engine.Judged{Content: agreed}, entry.ContentsAsked},
		"a scrub has found a copy": {true, engine.Judged{Content: disputed}, entry.ContentsAsked},
		"no majority agrees":       {true, engine.Judged{Content: agreed, Held: &entry.Verdict{}}, entry.ContentsAsked},
	} {
		if got := reuseContents(c.continues, c.judged); got != c.want {
			t.Errorf("%s: got %s, want %s", name, contentsName(got), contentsName(c.want))
		}
	}
}
