package dedup

import (
	"fmt"
	"testing"
)

// A filter may have false positives, but never a false negative.
func TestFilterNeverDeniesAKeyThatIsThere(t *testing.T) {
	f := Filter{complete: true}
	const n = 100_000 // three layers
	for i := range n {
		f.add(Hash(fmt.Sprintf("order-%d", i)))
	}
	wrong := 0
	for i := range n {
		if !f.MayHave(Hash(fmt.Sprintf("order-%d", i))) {
			t.Fatalf("false negative for order-%d", i)
		}
		if f.MayHave(Hash(fmt.Sprintf("other-%d", i))) {
			wrong++
		}
	}
	if wrong > n/20 {
		t.Errorf("false positives for %d of %d new keys", wrong, n)
	}
}
