package sql

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

func TestPatternsMatchAsInSQLite(t *testing.T) {
	db := must(sqlite3.Open(":memory:"))
	defer db.Close()
	random := rand.New(rand.NewPCG(1, 2))
	compose := func(most int, parts ...string) (s string) {
		for range random.IntN(most + 1) {
			s += parts[random.IntN(len(parts))]
		}
		return s
	}
	letters := []string{"a", "a", "b", "B", "é", "\x7f"}
	for _, kind := range []struct {
		name    string
		parse   func([]rune, rune) []patternItem
		special []string
	}{
		{"like", parseLike, []string{"%", "%", "%", "_"}},
		{"glob", parseGlob, []string{"*", "*", "*", "?", "[a-b]", "[^a]", "[b-é]", "[^b-é]"}},
	} {
		s, _, err := db.Prepare("select ? " + kind.name + " ?")
		must(0, err)
		defer s.Close()
		matches := 0
		for range 20_000 {
			pattern := compose(8, append(kind.special, letters...)...)
			text := compose(3, letters...) + compose(1, strings.Repeat("c", 70)) + compose(6, letters...)
			must(0, s.BindText(1, text))
			must(0, s.BindText(2, pattern))
			want := s.Step() && s.ColumnBool(0)
			must(0, s.Reset())
			if got := new(run).match(kind.parse([]rune(pattern), -1), []byte(text)); got != want {
				t.Fatalf("%q %s %q is %v", text, kind.name, pattern, got)
			}
			if want {
				matches++
			}
		}
		if matches < 1000 {
			t.Errorf("%s: only %d texts match", kind.name, matches)
		}
	}
}
