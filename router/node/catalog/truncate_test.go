package catalog

import "testing"

func TestACutTextEndsWithAnEllipsis(t *testing.T) {
	for text, want := range map[string]string{"abcdef": "abcdef", "abcdefg": "abc…", "abädef": "ab…"} {
		if got := Truncate(text, 6); got != want {
			t.Errorf("%s: got %s", text, got)
		}
	}
}
