package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

// Random statements give the same rows as in plain SQLite, with the same data in an ordinary
// table without indexes. That checks our plans, ranges and replaced functions.
func TestResultsEqualThoseOfPlainSQLite(t *testing.T) {
	g := newGroup(t, `
tables:
  t:
    columns:
      a: {type: int}
      b: {type: string}
      s: {type: string, optional: true}
      d: {type: double, optional: true}
      u: {type: int, optional: true}
      x: {type: int, optional: true}
      y: {type: string}
    key: [a, b]
    indexes: {by_s: {columns: [s, x]}, by_u: {columns: [u], unique: true}, by_b: {columns: [b]}}`)
	native := must(sqlite3.Open(":memory:"))
	defer native.Close()
	must(0, native.Exec("create table t(a int, b text, d real, s text, u int, x int, y text)"))
	rng := rand.New(rand.NewPCG(1, 23))
	pick := func(list ...string) string { return list[rng.IntN(len(list))] }
	texts := []string{"''", "'1'", "'01'", "'ab'", "'aB'", "'Ab '", "'abcdefghi'", "'ABCDEFGhI'", "'é'", "'Éa'", "'a_'"}
	for i := range 5 * len(texts) {
		row := []any{
			fmt.Sprint(i/len(texts) - 1), texts[i%len(texts)], pick("null", "-1.5", "0.0", "1.0", "2.5"), pick("null", pick(texts...), pick(texts...)),
			pick("null", fmt.Sprint(i-3)), pick("null", "0", "1", "2"), pick(texts...),
		}
		g.insert("t", fmt.Sprintf(`{"a": %q, "b": %q, "d": %q, "s": %q, "u": %q, "x": %q, "y": %q}`, row...))
		must(0, native.Exec(fmt.Sprintf("insert into t values (%s, %s, %s, %s, %s, %s, %s)", row...)))
	}
	column := func() string { return pick("a", "b", "s", "d", "u", "x", "y") }
	constant := func() string {
		return pick(pick(texts...), pick("null", "-1", "0", "1", "2", "1.0", "2.5", "1e999", "x'61'", "'1.0'"))
	}
	condition := func() string {
		return "t." + column() + pick(
			pick(" = ", " = ", " < ", " <= ", " > ", " >= ", " is ", " != ")+constant()+pick("", "", "", " collate nocase", " collate rtrim"),
			" = "+constant(), pick(" is null", " is not null"), " between "+constant()+" and "+constant(),
			" in ("+constant()+", "+constant()+", "+constant()+")",
			pick(" like ", " glob ")+pick("'a%'", "'ab*'", "'abcdefgh%'", "'é%'", "'a_'", "'%b'", "'0%'", "'[aA]b'", "'ab'", "1", "''"))
	}
	pattern := func(letters string) (text string) {
		for range rng.IntN(7) {
			text += pick(strings.Split(letters, "")...)
		}
		return "'" + text + "'"
	}
	for range 4000 {
		where := condition() + pick("", " and "+condition(), " or "+condition(), " and "+condition()+" and "+condition())
		c1, c2 := column(), column()
		text := pick(
			"select * from t where "+where,
			"select "+c1+", "+c2+" from t where "+where+" order by 1"+pick("", " desc", " nulls last")+", 2"+pick("", " desc"),
			"select "+c1+" from t where "+where+" order by 1"+pick("", " desc")+" limit 5 offset 1",
			"select "+c1+", count(*), max("+c2+") from t where "+where+" group by 1",
			"select distinct "+c1+", "+c2+" from t where "+where,
			"select "+pick("min(", "max(")+c1+") from t where "+where,
			"select t.a, t.b, o.a, o.b from t "+pick("", "left", "full")+" join t o on o."+c1+pick(" = ", " = ", " is ", " < ")+"t."+c2+" where "+where,
			"select a, b from t where "+c1+" in (select "+c2+" from t where "+where+")",
			"select a, b from t where ("+c1+", "+c2+")"+pick(" > ", " <= ", " = ")+"("+constant()+", "+constant()+")",
			"select b like "+pattern("aBé%%_!")+pick("", " escape '!'")+", b glob "+pattern("aAbé**?[[]]^-")+" from t",
			"select "+pick("instr", "trim", "ltrim", "rtrim")+"("+c1+", "+c2+"), replace("+c1+", "+c2+", 'é') from t")
		got, _, err := g.query(&Request{Text: text}, Options{})
		want := plainRows(native, text)
		if !strings.Contains(text, "order by") {
			slices.Sort(got)
			slices.Sort(want)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s: %v\n got %.300s\nwant %.300s", text, err, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}
