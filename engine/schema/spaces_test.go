package schema

import "testing"

func TestFormattingDoesNotChangeAFrom(t *testing.T) {
	for text, want := range map[string]string{
		"old.age *\n 12 ":       "old.age*12",
		`old.a + ' " ' + " "`:   `old.a+' " '+" "`,
		`old.a + '\' ' + old.b`: `old.a + '\' ' + old.b`,
	} {
		if got := withoutSpaces(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
