package supervisor

import (
	"testing"
	"time"
)

func TestAnIdleGroupSkipsRoundsUntilSomethingChanges(t *testing.T) {
	var a activity
	var in inputs
	now := time.Now()
	due := func(rounds int) (n int) {
		for range rounds {
			if now = now.Add(superviseEvery); a.due(in, now) {
				n++
			}
		}
		return n
	}
	for _, input := range []*uint64{&in.catalog, &in.revision, &in.term, &in.wakes} {
		*input++
		if n := due(16); n != 16 {
			t.Errorf("%+v: %d of 16 rounds after a change", in, n)
		}
		if n := due(50); n != 10 {
			t.Errorf("%+v: %d rounds in ten idle seconds, want 10", in, n)
		}
	}
}
