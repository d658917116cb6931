package cli

import "testing"

func TestAdviceIsQuotedForTheSystemsShell(t *testing.T) {
	for word, want := range map[string][2]string{
		`a.csv`:         {`a.csv`, `a.csv`},
		``:              {`''`, `""`},
		`tables\a.csv`:  {`'tables\a.csv'`, `tables\a.csv`},
		`C:\my tables\`: {`'C:\my tables\'`, `"C:\my tables\\"`},
		`Ann's \"size"`: {`'Ann'\''s \"size"'`, `"Ann's \\\"size\""`},
	} {
		if got := [2]string{shellWord(word, "linux"), shellWord(word, "windows")}; got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}
