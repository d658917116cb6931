package cli

import (
	"strings"
	"testing"
)

func TestTablesFitTheScreen(t *testing.T) {
	const note = "paid 1,250,000 to the account of Bob Miller"
	for _, c := range []struct {
		name  string
		width int
		rows  [][]string
		want  string
	}{
		{"it fits", 10, [][]string{{"ID", "N"}, {"alice", "100"}}, "ID     N\nalice  100\n"},
		{"the widest is cut between words", 38, [][]string{{"ID", "NOTE", "CITY"}, {"a", note, "New York"}}, "ID  NOTE                     CITY\na   paid 1,250,000 to the …  New York\n"},
		{"a number in a text stays whole", 17, [][]string{{"ID", "NOTE"}, {"a", note}}, "ID  NOTE\na   paid …\n"},
		{"a number is left out", 20, [][]string{{"ID", "N", "BIG"}, {"a", "1", "12345678901234567890"}}, "ID  N  …\na   1  …\n"},
		{"a key stays whole", 40, [][]string{{"N", "KEY", "NOTE"}, {"1", `["New York", 12345678]`, note}}, "N  KEY                     NOTE\n1  [\"New York\", 12345678]  paid …\n"},
		{"wide letters count twice", 17, [][]string{{"ID", "TEXT"}, {"a", strings.Repeat("東", 30)}}, "ID  TEXT\na   東東東東東東…\n"},
		{"a long word isn't cut among digits", 16, [][]string{{"ID", "TEXT"}, {"a", "/orders/" + strings.Repeat("12", 30)}}, "ID  TEXT\na   /orders/…\n"},
		{"not even the key fits", 4, [][]string{{"ID", "N"}, {"alice", "100"}}, "ID     N\nalice  100\n"},
	} {
		var out strings.Builder
		s := &screen{Writer: &out, width: c.width}
		if err := TableOf(escaper{s}, c.rows); err != nil || out.String() != c.want || s.cut != strings.Contains(c.want, ellipsis) {
			t.Errorf("%s: cut: %t, %v\n%swant\n%s", c.name, s.cut, err, &out, c.want)
		}
	}
}

func TestNoLineIsWiderThanTheScreen(t *testing.T) {
	rows := [][]string{{"ID", "A", "SECONDS BEHIND", "B", "C"}, {"k", strings.Repeat("e\u0301 ", 40), "1", strings.Repeat("東x", 50), `{"a":1,"b":[1,2,3],"c":"some text"}`}, {"short"}}
	for width := 8; width < 300; width++ {
		if got := lineWidth(columnWidths((&screen{width: width}).fit(rows), displayWidth)); got > width {
			t.Errorf("%d cells on a screen of %d", got, width)
		}
	}
}

// A token or a result may be shown only once.
func TestNamesAndValuesAreNotCut(t *testing.T) {
	var out strings.Builder
	if err := JSONTable(&screen{Writer: &out, width: 10}, []byte(`{"result": "one two three four"}`)); err != nil || out.String() != "result  one two three four\n" {
		t.Errorf("%q, %v", &out, err)
	}
}
