package lang

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"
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

// The digest was computed with Python's unicodedata 14.0.0.
func TestTheComposingFoldNeverChanges(t *testing.T) {
	h := sha256.New()
	for r := range rune(0x30000) { // the tables end below it
		h.Write([]byte(FoldIn(TenantsVersion, string(r)+"\u3099")))
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "c765ac01f91406d6" {
		t.Errorf("got %s", got)
	}
}

func TestFoldTreatsComposedAndDecomposedTextAlike(t *testing.T) {
	check := func(text string) {
		t.Helper()
		apart := norm.NFD.String(text)
		if got, want := composed(apart), norm.NFC.String(text); got != want {
			t.Fatalf("%+q is composed to %+q, want %+q", apart, got, want)
		}
		folded := FoldIn(TenantsVersion, text)
		if FoldIn(TenantsVersion, apart) != folded || FoldIn(TenantsVersion, folded) != folded {
			t.Fatalf("the forms of %+q don't all become %+q", text, folded)
		}
	}
	for r := range loadEquivalences().parts {
		check(string(r))
	}
	for r := rune(firstSyllable); r <= lastSyllable; r++ {
		check(string(r))
	}
	pieces := []string{"A", "=", "ệ", "ᾳ", "カ", "ガ", "\u0958", "\u0928", "\u0301", "\u0323", "\u0338", "\u034f", "\u093c", "\u094d", "\u3099"}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		text := ""
		for range 5 {
			text += pieces[rng.IntN(len(pieces))]
		}
		check(text)
	}
}
