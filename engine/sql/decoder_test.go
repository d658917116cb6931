package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/lang"
)

const everyType = `# ordered
tables:
  t:
    key: [id]
    columns:
      id: {type: int}
      flag: {type: bool, optional: true}
      took: {type: duration, optional: true}
      doc: {type: json, optional: true}
      at: {type: timestamp, optional: true}
      big: {type: uint, optional: true}
      note: {type: string, optional: true}
      raw: {type: bytes, optional: true}
      day: {type: date, optional: true}
      price: {type: decimal, scale: 2, optional: true}`

func groupOfEveryType(t *testing.T) *group {
	g := newGroup(t, everyType)
	g.write("execute", `insert into t values
		(1, true, '90s', '{"a": [1]}', '2026-03-01T12:00:00Z', '9223372036854775808', '2026-01-01T00:00:00.000000000Z', x'01', '2026-03-01', 1.50),
		(2, null, '1ns', null, null, null, null, null, null, null)`)
	return g
}

// typed returns the type and the values of a statement's first column, in a group of the newest language.
func (g *group) typed(text string) string {
	lines, columns, err := g.query(&Request{Text: text}, Options{})
	if err != nil {
		return err.Error()
	}
	return columns[0].Type + " " + strings.Join(lines, " ")
}

func TestTypedExpressionsKeepTheirTypes(t *testing.T) {
	g := groupOfEveryType(t)
	for text, want := range map[string]string{
		"select max(took) from t":                                                                   `duration ["90s"]`,
		"select max(took) from t where id = 0":                                                      `duration [null]`,
		"select sum(took) + '1s' from t":                                                            `duration ["91.000000001s"]`,
		"select avg(took) from t":                                                                   `duration ["45.000000001s"]`,
		"select took * 1.5 from t where id = 1":                                                     `duration ["135s"]`,
		"select took / 1e9 from t where id = 1":                                                     `double [90]`,
		"select cast(took as integer) + 1 from t":                                                   `int [90000000001] [2]`,
		"select coalesce(null, '1h', took) from t":                                                  `duration ["3600s"] ["3600s"]`,
		"select coalesce(flag, false) from t":                                                       `bool [true] [false]`,
		"select coalesce(flag, 'unknown') from t":                                                   `any [true] ["unknown"]`,
		"select took * took from t where id = 2":                                                    `int [1]`,
		"select coalesce(doc, '{}') -> 'a' -> '$' from t":                                           `json [[1]] [null]`,
		"select json_array(with_type(flag)) ->> '$[0].value' from t":                                `int [1] [null]`,
		"select with_type(id) ->> 'value' from t union select 3 order by with_type(id) ->> 'value'": `int [1] [2] [3]`,
		"select coalesce(at, '1970-01-01T00:00:00.000Z') from t":                                    `timestamp ["2026-03-01T12:00:00Z"] ["1970-01-01T00:00:00Z"]`,
		"select coalesce(day, '1970-01-01' || '') from t":                                           `date ["2026-03-01"] ["1970-01-01"]`,
		"select sum(flag) from t":                                                                   `int [1]`,
		"select coalesce(doc, '{}') from t":                                                         `json [{"a":[1]}] [{}]`,
		"select doc -> 'a' from t":                                                                  `json [[1]] [null]`,
		"select doc ->> 'a' from t":                                                                 `string ["[1]"] [null]`,
		"select took from t union select took from t order by 1":                                    `duration ["0.000000001s"] ["90s"]`,
		"select doc from t where flag union all select took from t":                                 `any [{"a":[1]}] ["90s"] ["0.000000001s"]`,
		"select coalesce(raw, x'') from t":                                                          `bytes ["AQ=="] [""]`,
		"select timestamp('2026-03-01')":                                                            `timestamp ["2026-03-01T00:00:00Z"]`,

		"with recursive r(d, n) as (select took, 0 from t where flag union all select d + d, n + 1 from r where n < 1) select d from r": `duration ["90s"] ["180s"]`,
		"select cast(at as text) from t where flag union all select cast(note as text) from t where flag":                               `string ["2026-03-01T12:00:00.000000000Z"] ["2026-01-01T00:00:00.000000000Z"]`,
	} {
		if got := g.typed(text); got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}

func TestAnEarlierLanguageHasTypedExpressionsOnRequest(t *testing.T) {
	g := groupOfEveryType(t)
	g.setLanguage(lang.TenantsVersion)
	for typed, want := range map[bool]string{false: "[[90000000000]]", true: `[["90s"]]`} {
		lines, _, err := g.query(&Request{Text: "select max(took) from t"}, Options{TypedExpressions: typed})
		if fmt.Sprint(lines) != want {
			t.Errorf("with TypedExpressions %t, the statement gives %s, %v; want %s", typed, lines, err, want)
		}
	}
}

func TestBytesNeverArriveAsText(t *testing.T) {
	g := groupOfEveryType(t)
	for _, column := range []string{"coalesce(raw, '')", "coalesce(raw, note)", "iif(flag, raw, id)"} {
		if got := g.typed("select " + column + " from t"); !strings.Contains(got, "mixes bytes and other values") {
			t.Errorf("%s gives %s", column, got)
		}
	}
}

// A mix has the values of its two columns, unless it is refused. The remedy of the refusal works.
func TestTypedExpressionsNeverGuess(t *testing.T) {
	g := groupOfEveryType(t)
	columns := strings.Fields("id flag took doc at big note raw day doc->>'a'")
	columns = append(columns, "cast(took as int)", "cast(at as text)", "substr(at, 1, 7)", "(select value from json_each('[1]'))")
	alone := func(column string) string {
		_, values, _ := strings.Cut(g.typed("select "+column+" from t where flag"), " ")
		return values
	}
	for _, first := range columns {
		for _, second := range columns {
			const union = "select %s from t where flag union all select %s from t where flag"
			got := g.typed(fmt.Sprintf(union, first, second))
			if !strings.Contains(got, "can't be told apart") {
				if want := alone(first) + " " + alone(second); !strings.HasSuffix(got, " "+want) {
					t.Errorf("%s and %s give %s, want %s", first, second, got, want)
				}
				continue
			}
			if first == second {
				t.Errorf("%s is refused beside itself", first)
			}
			if got := g.typed(fmt.Sprintf(union, "cast("+first+" as text)", "cast("+second+" as text)")); !strings.HasPrefix(got, "string ") {
				t.Errorf("the texts of %s and %s give %s", first, second, got)
			}
		}
	}
}

func TestWithTypeHasWhatAColumnOfTheResultWouldHave(t *testing.T) {
	g := groupOfEveryType(t)
	for _, column := range strings.Fields("id flag took doc at big note raw day price") {
		for _, e := range []string{column, "coalesce(null, " + column + ")", "max(" + column + ")"} {
			kind, list, _ := strings.Cut(g.typed("select "+e+" from t where flag"), " ")
			want := fmt.Sprintf(`{"type":%q,"value":%s}`, kind, list[1:len(list)-1])
			lines, _, err := g.query(&Request{Text: "select with_type(" + e + ") from t where flag"}, Options{})
			if !slices.Equal(lines, []string{"[" + jsonOf(want) + "]"}) {
				t.Errorf("with_type(%s) gives %s, %v; want %s", e, lines, err, want)
			}
		}
	}
}

func TestAStringStaysAsItIsBesideTimestamps(t *testing.T) {
	lines, _, err := groupOfEveryType(t).query(&Request{Text: "select coalesce(note, 'x') from t where at is not null"}, Options{})
	if fmt.Sprint(lines) != `[["2026-01-01T00:00:00.000000000Z"]]` {
		t.Errorf("got %s, %v", lines, err)
	}
}

func TestNoTextGetsTheLeadingZeroOfAUint(t *testing.T) {
	const digits = "9223372036854775808"
	g := groupOfEveryType(t)
	places := []string{"# || ''", "cast(# as text)", "cast(# as blob)", "# like '9%'", "# -> '$'", "group_concat(distinct #)", "printf('%s', #)"}
	for _, name := range allowedFunctions {
		if !slices.Contains(paddedFunctions, name) && !strings.HasPrefix(name, "random") && !strings.Contains(name, ">") && name != withTypeFunction {
			places = append(places, name+"(#)", name+"(#, '$')", name+"('9', #)", name+"(#, 1, 2)")
		}
	}
	run := func(place, operand string) string {
		text := "select " + strings.ReplaceAll(place, "#", operand) + " as v from t where flag"
		if operand == "?" {
			text += " @ [" + digits + "]"
		}
		return g.write("execute", text)
	}
	for _, place := range places {
		want := run(place, "(substr(note, 1, 0) || '"+digits+"')")
		for _, operand := range []string{"big", "coalesce(big, 'x')", "coalesce(big, note)", "(select max(big) from t)", "?"} {
			if got := run(place, operand); got != want && strings.Contains(want, `"rows"`) {
				t.Errorf("%s with %s gives %s, want %s", place, operand, got, want)
			}
		}
	}
	for _, text := range []string{
		"update t set note = big where flag returning note",
		"update t set note = ? where id = 1 returning note @ [" + digits + "]",
		"insert into t (id, big) values (1, '" + digits + "') on conflict do update set note = excluded.big returning note",
	} {
		if got := g.write("execute", text); !strings.Contains(got, `[["`+digits+`"]]`) {
			t.Errorf("%s gives %s", text, got)
		}
	}
}

func TestOnlyAUintLosesItsLeadingZero(t *testing.T) {
	const digits, text = "9223372036854775808", `"09223372036854775808"`
	g := groupOfEveryType(t)
	for _, c := range [][2]string{
		{"update t set note = ? where big = ? returning note @ [" + text + ", " + digits + "]", text},
		{"select ? || '' from t where big = ? @ [" + text + ", " + digits + "]", text},
		{"select length(coalesce(note, big)) from t where flag", "20"},
		{"update t set note = coalesce(note, big) where flag returning note", text},
		{"update t set note = coalesce(?, big) where flag returning note @ [" + text + "]", text},
		{"update t set note = (select coalesce(note, big) from t where flag) where flag returning note", text},
		{"insert into t (id, note) values (5, ?), (6, (select big from t where flag)) @ [" + text + "] ;; select note from t where id = 5", text},
		{"select note from t where id = 6", `"` + digits + `"`},
		{"select coalesce(note, ?) from t where id = 2 @ [" + digits + "]", `"` + digits + `"`},
		{"update t set note = coalesce(nullif(note, note), big) where flag returning note", `"` + digits + `"`},
	} {
		if got := g.write("execute", c[0]); !strings.Contains(got, "[["+c[1]+"]]") {
			t.Errorf("%s gives %s, want %s", c[0], got, c[1])
		}
	}
}

func TestWithTypeKnowsTheExcludedRow(t *testing.T) {
	g := groupOfEveryType(t)
	for column, kind := range map[string]string{"flag": "bool", "took": "duration", "doc": "json", "big": "uint", "at": "timestamp"} {
		got := g.write("execute", fmt.Sprintf("insert into t (id, %[1]s) select id, %[1]s from t where id = ? "+
			"on conflict do update set note = with_type(excluded.%[1]s) ->> 'type' returning note @ [1]", column))
		if !strings.Contains(got, `[["`+kind+`"]]`) {
			t.Errorf("%s gives %s", column, got)
		}
	}
}

// A stream names its types before the first row, and clients decode by them.
func TestTypedExpressionsKnowTheirTypesInAdvance(t *testing.T) {
	g := groupOfEveryType(t)
	wanted := map[string]string{
		"coalesce(id, 0)": "int", "cast(sum(id) as integer)": "int", "cast(took as real)": "double",
		"coalesce(id, 0.5)": "any", "coalesce(id, id / 2.0)": "any", "coalesce(flag, 'unknown')": "any", "coalesce(at, 'never')": "any",
	}
	for i, column := range strings.Fields("id flag took doc at big raw day price") {
		wanted[column] = strings.Fields("int bool duration json timestamp uint bytes date decimal")[i]
	}
	for e, want := range wanted {
		text := fmt.Sprintf("select %[1]s from t union all select %[1]s from t", e)
		rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
		if got := rows.Columns()[0].Type; got != want {
			t.Errorf("%s has the type %s, want %s", e, got, want)
		}
		rows.Close()
	}
}

// Without its zero, the smaller uint would sort last.
func TestAColumnKeepsItsLeadingZeroWhileItsQueryNeedsIt(t *testing.T) {
	const smaller, larger = "9223372036854775808", "10000000000000000000"
	g := groupOfEveryType(t)
	g.write("execute", "update t set big = '"+larger+"' where id = 2")
	for _, c := range [][2]string{
		{"select (select coalesce(big, note) from t order by 1 desc) || ''", larger},
		{"select (select coalesce(big, note) as x from t order by x desc) || ''", larger},
		{"select (select coalesce(big, note) as x from t order by +x desc) || ''", larger},
		{"select (select * from (select coalesce(big, note) as x from t) order by x desc) || ''", larger},
		{"select (select big from t union select note from t where note is null order by big desc) || ''", larger},
		{"with c as (select coalesce(big, '') as x from t where flag), d as (select x from c) select (select * from d) || '' from d where x = x", smaller},
		{"insert into t (note, id) select coalesce(big, note), 3 from t order by 1 desc limit 1 returning note", larger},
	} {
		if got := g.write("execute", c[0]); !strings.Contains(got, `[["`+c[1]+`"]]`) {
			t.Errorf("%s gives %s, want %s", c[0], got, c[1])
		}
	}
}
