package sql

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"
)

var orderStatements = flag.Int("order.statements", 300, "random statements for each type in TestComparisonsFollowTheTrueOrder")

// sample is a value of a type, with the ways to write it.
type sample struct {
	rank     int64  // an integer with the same order
	stored   string // in the language of transactions
	literals []string
	params   []string // as JSON
}

func timeSamples() (list []sample) {
	for _, after := range []time.Duration{0, 8 * time.Hour, 12 * time.Hour, 12*time.Hour + 500*time.Millisecond, 23 * time.Hour, 24 * time.Hour, 25 * time.Hour} {
		at := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC).Add(after)
		texts := []string{at.Format(time.RFC3339Nano), at.Format("2006-01-02 15:04:05.999"), at.In(time.FixedZone("", -5*3600)).Format(time.RFC3339Nano)}
		if after%(24*time.Hour) == 0 {
			texts = append(texts, at.Format(time.DateOnly))
		}
		s := sample{rank: at.UnixMilli(), stored: "timestamp('" + texts[0] + "')"}
		for _, text := range texts {
			s.literals, s.params = append(s.literals, "'"+text+"'"), append(s.params, `"`+text+`"`)
		}
		list = append(list, s)
	}
	return list
}

func samples(kind string) (list []sample) {
	add := func(stored string, literals []string, params ...string) {
		list = append(list, sample{int64(len(list)), stored, literals, params})
	}
	switch kind {
	case "timestamp":
		return timeSamples()
	case "uint":
		for _, u := range strings.Fields("0 7 10 9007199254740993 9223372036854775807 9223372036854775808 9223372036854775809 10000000000000000000 18446744073709551615") {
			add(u+"u", []string{"'" + u + "'"}, u, `"`+u+`"`)
		}
	case "duration":
		for _, d := range strings.Fields("-1s 0s 0.5s 9s 10s 90s 9000000000.000000001s") {
			nanos := fmt.Sprint(int64(must(time.ParseDuration(d))))
			add("duration('"+d+"')", []string{"duration('" + d + "')", "'" + d + "'", "(" + nanos + " + 0)"}, `"`+d+`"`, nanos)
		}
	case "bytes":
		for _, b := range [][2]string{{"", ""}, {"00", "AA=="}, {"68", "aA=="}, {"6869", "aGk="}, {"d0", "0A=="}, {"ff", "/w=="}} {
			stored := ""
			for pair := range slices.Chunk([]byte(b[0]), 2) {
				stored += `\x` + string(pair)
			}
			add("b'"+stored+"'", []string{"x'" + b[0] + "'", "bytes('" + b[1] + "')"}, `"`+b[1]+`"`)
		}
	}
	return list
}

// twin is a piece of SQL for our tables, and the same for a table of ranks.
type twin struct{ ours, ranks string }

type generator struct {
	*rand.Rand
	kind    string
	samples []sample
	params  []string
}

func oneOf[T any](g *generator, list ...T) T { return list[g.IntN(len(list))] }

func (g *generator) word(list ...string) twin { w := oneOf(g, list...); return twin{w, w} }

func (g *generator) param(json string) string {
	g.params = append(g.params, json)
	return "?" + strconv.Itoa(len(g.params))
}

// fill replaces each T in a pattern with an expression of the type, each V with any value, each C with
// a condition, each L with a list, and each ~ with a comparison.
func (g *generator) fill(depth int, patterns ...string) (t twin) {
	for _, c := range oneOf(g, patterns...) {
		part := twin{string(c), string(c)}
		switch c {
		case 'T':
			part = g.typed(depth)
		case 'V':
			part = g.value(depth)
		case 'C':
			part = g.condition(depth)
		case 'L':
			a, b := oneOf(g, g.samples...), oneOf(g, g.samples...)
			part = twin{g.param("[" + oneOf(g, a.params...) + "," + oneOf(g, b.params...) + "]"), fmt.Sprintf("'[%d,%d]'", a.rank, b.rank)}
		case '~':
			part = g.word("=", "!=", "<", "<=", ">", ">=", "is", "is not")
		}
		t = twin{t.ours + part.ours, t.ranks + part.ranks}
	}
	return t
}

func (g *generator) value(depth int) twin {
	s := oneOf(g, g.samples...)
	switch rank := fmt.Sprintf("(%d + 0)", s.rank); g.IntN(3) {
	case 0:
		return twin{oneOf(g, s.literals...), rank}
	case 1:
		return twin{g.param(oneOf(g, s.params...)), rank}
	}
	return g.typed(depth)
}

func (g *generator) typed(depth int) twin {
	if depth <= 0 || g.IntN(4) == 0 {
		return g.word("a", "b", "t.a", "t.b")
	}
	if g.kind == "timestamp" && g.IntN(3) == 0 {
		x := g.typed(depth - 1)
		f := oneOf(g, twin{"date(%s)", "(%s / 86400000 * 86400000)"}, twin{"datetime(%s)", "(%s / 1000 * 1000)"},
			twin{"datetime(%s, '+4 hours', 'subsec')", "(%s + 14400000)"}, twin{"strftime('%%Y-%%m-%%dT%%H:%%MZ', %s)", "(%s / 60000 * 60000)"},
			twin{"timestamp(%s)", "%s"}, twin{"cast(%s as text)", "%s"})
		return twin{fmt.Sprintf(f.ours, x.ours), fmt.Sprintf(f.ranks, x.ranks)}
	}
	return g.fill(depth-1, "coalesce(T, V)", "ifnull(T, V)", "nullif(T, V)", "max(T, V)", "min(V, T)", "(T)", "iif(C, V, T)",
		"case when C then T else V end", "case V when T then V else T end", "(select T)", "(select max(T) from t where id % 3 = 0)",
		"(select min(x) from (select T x from t where id < 4 union all select V))", "(select T x union select V order by x desc)",
		"(with w(x) as (values (V), (T)) select x from w order by 1)")
}

func (g *generator) condition(depth int) twin {
	return g.fill(depth, "T ~ V", "V ~ T", "T between V and V", "V not between T and T", "T in (V, V)", "V in (T, V)",
		"(T, id) ~ (V, 5)", "(V, V) ~ (T, T)", "(T, T) in (values (V, V), (V, V))", "(T, 1) in ((V, 1), (V, 1))", "(T, T) ~ (select V, V)",
		"T in (select value from json_each(L))", "T not in (select value from json_each(L))", "V in (select T from t where id < 5)",
		"(T, id % 2) in (select value, key from json_each(L))", "exists (select 1 from json_each(L) where value ~ T)",
		"T in (select * from (select V union all select V))")
}

func (g *generator) statement() twin {
	return g.fill(g.IntN(3), "select id from t where C order by id", "select id from t where C and C order by id", "select id, C from t order by id",
		"select id from t order by T desc, id", "select id from (select id, T x from t order by 2, 1 limit 5) order by id",
		"select min(id), count(*) from t group by T order by 1", "select count(distinct T) from t", "select count(*) from (select distinct T, T from t)",
		"select id % 3 from t group by 1 having max(T) ~ (select min(T) from t) order by 1",
		"select id, rank() over (order by T), count(*) over w from t window w as (partition by T) order by id",
		"select id from (select *, lag(T, 1, V) over (order by id) x from t) t where x ~ V order by id",
		"with w as (select id i, T x from t) select id, i from t join w on x ~ T order by 1, 2",
		"with w as (select T from t where id < 3) select id from t where V in w order by id",
		"select count(*) from (select T x from t) join (select V x from t) using (x)",
		"select count(*) from (select * from (select T from t) union select V from t)", "select count(*) from (select V from t intersect select T from t)",
		"select count(*) from (select T, id % 2 from t except select V, 1 from t union select V, 0 from t intersect select T, 0 from t)",
		"select i, j from (select id i, T x from t) natural full join (select id j, V x from t) where x ~ (select max(T) from t) order by 1, 2",
		"select group_concat(id order by T, id) from t",
		"with recursive r(n, x, y) as (select 0, V, V from t union all select n + 1, y, T from r join t on id = n where n < 3) select count(*) from r where x ~ y")
}

// Random statements give the same rows as in plain SQLite, where each value is an integer with its order.
func TestComparisonsFollowTheTrueOrder(t *testing.T) {
	for seed, kind := range []string{"timestamp", "uint", "duration", "bytes"} {
		t.Run(kind, func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(39, uint64(seed))), kind: kind, samples: samples(kind)}
			indexed := "a"
			if kind == "duration" { // an index can't have one
				indexed = "id"
			}
			ours := newGroup(t, fmt.Sprintf(`tables: {t: {key: [id], indexes: {x: {columns: [%s]}},
  columns: {id: {type: int}, a: {type: %s}, b: {type: %[2]s, optional: true}}}}`, indexed, kind))
			ranks := must(sqlite3.Open(":memory:"))
			defer ranks.Close()
			must(0, ranks.Exec("create table t(id int, a int, b int)"))
			for id := range 12 {
				a, b := g.samples[id%len(g.samples)], oneOf(g, g.samples...)
				stored, rank := b.stored, fmt.Sprint(b.rank)
				if id%3 == 1 {
					stored, rank = "null", "null"
				}
				ours.insert("t", fmt.Sprintf(`{"id": "%d", "a": %q, "b": %q}`, id, a.stored, stored))
				must(0, ranks.Exec(fmt.Sprintf("insert into t values (%d, %d, %s)", id, a.rank, rank)))
			}
			for wrong, i := 0, 0; i < *orderStatements && wrong < 3; i++ {
				g.params = nil
				s := g.statement()
				params := strings.Join(g.params, ", ")
				got, _, err := ours.query(must(ParseRequest(fmt.Appendf(nil, `{"sql": %q, "params": [%s]}`, s.ours, params))), Options{})
				if want := plainRows(ranks, s.ranks); err != nil || !slices.Equal(got, want) {
					t.Errorf("%s @ [%s]: %v\n got %.200s\nwant %.200s", s.ours, params, err, fmt.Sprint(got), fmt.Sprint(want))
					wrong++
				}
			}
		})
	}
}
