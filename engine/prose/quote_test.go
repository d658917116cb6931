package prose

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"unicode"
)

// The digest is that of strconv.Quote in Go 1.26.8.
func TestQuoteNeverChanges(t *testing.T) {
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		h.Write([]byte(Quote(string(r))))
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "43460c814caca905" {
		t.Errorf("got %s", got)
	}
}

func TestSprintfEscapesOnlyWhatItQuotes(t *testing.T) {
	const newer = "\u2ffc\U0001fae9" // of Unicode 15.1 and 16
	got := Sprintf("%q %[1]s %.2q %q %q %*d %v", "é\xff"+newer, "é"+newer, []string{newer}, errors.New(newer), 3, 7, nil)
	want := `"é\xff\u2ffc\U0001fae9" é` + "\xff" + newer + ` "é\u2ffc" ["\u2ffc\U0001fae9"] "\u2ffc\U0001fae9"   7 <nil>`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
