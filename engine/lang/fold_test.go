package lang

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

// Indexes store folded text, so another table needs another language version.
func TestTheTableOfFoldNeverChanges(t *testing.T) {
	h := sha256.New()
	for r := rune(0); r <= unicode.MaxRune; r++ {
		text := string(r)
		folded := Fold(text)
		if h.Write([]byte(folded)); Fold(folded) != folded || len(folded) > 3*len(text) {
			t.Errorf("%q becomes %q, and then %q", text, folded, Fold(folded))
		}
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "3a7b7d1f2c0f0a7d" {
		t.Errorf("got %s", got)
	}
}
