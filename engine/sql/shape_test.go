package sql

import (
	"strings"
	"testing"
)

func TestAShapeHasNoValues(t *testing.T) {
	shape := func(text string) string {
		s := statement{text: text, tokens: tokens(text)}
		if err := s.parse(); err != nil {
			t.Fatal(err)
		}
		return s.findShape()
	}
	for text, want := range map[string]string{
		"SELECT  t.a FROM \"t\" -- ann's\n WHERE b='it''s' /* bob */;": `select t.a from "t" where b = ?`,
		"select -1, .5, 0x1F, x'ab', 1_000, true, ?2, :name, a - 1":    "select ?, ?, ?, ?, ?, ?, ?, :name, a - ?",
		"select a from t where a IN(1,-2, 'c') order by 1 limit 10":    "select a from t where a in (…) order by 1 limit ?",
		`select sum(a = 'ann') as "ann", min(1, 2) [bob] from t`:       `select sum(a = ?) as "?", min(?, ?) "?" from t`,
		"select 1 as Ann, 2 Åsa, count(*) count from t order by ann":   `select ? as "?", ? "?", count(*) "?" from t order by "?"`,
	} {
		if got := shape(text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
	long := "select " + strings.Repeat("ä, ", maxShapeBytes)
	if a, b := shape(long+"a"), shape(long+"b"); a == b || len(a) > maxShapeBytes+20 {
		t.Errorf("long statements have the shapes %s and %s", a, b)
	}
}
