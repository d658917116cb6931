package sql

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Doubles are exact for small quarters. So SQLite's own answers for them must be those for decimals.
func TestDecimalsAnswerLikeExactDoubles(t *testing.T) {
	const table = `tables: {t: {key: [id], indexes: {%s}, columns:
  {id: {type: int}, a: {type: %s, optional: true}, b: {type: %s}}}}`
	groups := []*group{
		newGroup(t, fmt.Sprintf(table, "", "double", "double")),
		newGroup(t, fmt.Sprintf(table, "", "decimal, scale: 2", "decimal, scale: 3")),
		newGroup(t, fmt.Sprintf(table, "by_a: {columns: [a, b]}, by_b: {columns: [b]}", "decimal, scale: 2", "decimal, scale: 3")),
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	numbers := strings.Fields("-10.00 -9.00 -0.25 0.00 1.50 2.00 9.00 10.00")
	for id := range 12 {
		row := fmt.Sprintf(`{"id": %d, "a": %s, "b": %s0}`, id, pick(append(numbers, "null")...), pick(numbers...))
		for _, g := range groups {
			g.insert("t", row)
		}
	}
	// D is a decimal, and N any number.
	var expand func(text string, depth int) string
	holes := regexp.MustCompile(`[DN]`)
	expand = func(text string, depth int) string {
		return holes.ReplaceAllStringFunc(text, func(hole string) string {
			switch {
			case hole == "N" && random.IntN(2) == 0:
				return pick("id", "9", "1.5", "10.0", "(-9)", "(id - 2)", "(null)")
			case depth == 2 || random.IntN(2) == 0:
				return pick("a", "b")
			}
			return expand(pick("(D+N)", "(N - D)", "(D*N)", "(-D)", "(+D)", "abs(D)", "floor(D)", "coalesce(D, N)", "nullif(D, N)",
				"max(N, D)", "min(D, N)", "iif(id % 2, D, N)", "case when N < D then N else D end", "(select D)", "(select max(D) from t)"), depth+1)
		})
	}
	number := regexp.MustCompile(`"?-?[\d.]+"?`)
	answer := func(g *group, text string) string {
		lines, _, err := g.query(&Request{Text: text}, Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return number.ReplaceAllStringFunc(fmt.Sprint(lines), func(n string) string {
			return fmt.Sprint(must(strconv.ParseFloat(strings.Trim(n, `"`), 64)))
		})
	}
	for shape := range strings.Lines(decimalStatements) {
		for range 15 {
			text := expand(shape, 0)
			want := answer(groups[0], text)
			for _, g := range groups[1:] {
				if got := answer(g, text); got != want {
					t.Fatalf("%s got %s\nwant %s", text, got, want)
				}
			}
		}
	}
}

const decimalStatements = `select D < N, N >= D, D = N, N is D, case N when D then 1 end, case D when N then 1 end, not D from t order by id
select N in (D), N in (D, N), D not in (N, N), N between D and D, N between N and D, D between N and N from t order by id
select id from t where D > N or N = D order by id
select id from t where D in (N, N) order by id
select id from t where (D, N) >= (N, D) order by id
select id from t where (D, N) < (select N, D from t where id = 3) order by id
select id from t where (D, N) in (select N, D from t) order by id
select id from t where (D, D) in ((N, N), (N, N)) order by id
select id from t where D in (select N from t) order by id
select id from t where N in (select D from t) order by id
select id from t where N in (select N from t union all select D from t) order by id
select id from t order by D desc, id
select D x, D from t where x > N order by x, 2
select * from (select D x, N y from t limit 99) where y < x order by 1, 2
select distinct D from t order by 1
select count(*) from (select distinct D from t order by random())
select D, count(*), sum(D) s from t group by 1 having s > -9 order by s, 1
select min(D), max(D), count(distinct D), sum(distinct D), sum(D) filter (where D > N) from t
select N from t union select D from t order by 1
select D from t union select D from t union all select D from t order by 1
select D from t intersect select N from t order by 1
select N from t except select D from t order by 1
with w(x) as materialized (select N from t union all select D from t) select x, sum(x), max(x) from w group by x order by x
select l.id, r.id from (select id, N x from t) l join (select id, D x from t) r using (x) order by 1, 2
select x from (select D x from t) full join (select N x from t) using (x) order by x
with w as materialized (select id i, D x from t) select id, i from t left join w on N = x order by 1, 2
select rank() over (order by D), count(*) over (partition by D), sum(D) over w, max(D) over w from t window w as (order by id rows 2 preceding) order by id
`
