package sql

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/value"
)

func TestATimestampParameterIsNeverComparedAsTextWithANumber(t *testing.T) {
	g := groupOfEveryType(t)
	run := func(text, param string) string {
		lines, _, err := g.query(&Request{Text: text, Positional: []value.Value{value.OfString(param)}}, Options{})
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(lines)
	}
	const instant = "2026-03-01T12:00:00.000Z"
	for _, text := range []string{
		"select id from t where id < ?",
		"select id from t where id + 1 between 0 and ?",
		"select id from t where id * 1000 < coalesce(?, 0)",
		"select id from t where id not in (0, ?)",
		"select id from t where at < ?1 or id < ?1",
		"select id from t group by id having max(id) < ?",
		"select count(*) from t where (select min(id) from t) <> ?",
	} {
		if got := run(text, instant); !strings.Contains(got, "is compared with a number") {
			t.Errorf("%s gives %s", text, got)
		}
	}
	for _, c := range []struct{ text, param, want string }{
		{"select count(*) from t where id < unixepoch(?)", instant, "[[2]]"},
		{"select count(*) from t where id < unixepoch(?, 'subsec') * 1000", instant, "[[2]]"},
		{"select id from t where id + 0 = ?1 or at = ?1", instant, "[[1]]"},
		{"select id from t where id = ?", "2026-03-01", "[]"},
	} {
		if got := run(c.text, c.param); got != c.want {
			t.Errorf("%s gives %s, want %s", c.text, got, c.want)
		}
	}
}
