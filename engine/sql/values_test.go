package sql

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"
)

var valueSeeds = flag.Uint64("values.seeds", 25, "values of each type that TestAValueHasOneMeaning draws besides the extremes")

func jsonOf(v any) string { return string(must(json.Marshal(v))) }

// valueKinds has the extreme values of each type as a parameter has them, and draws others.
var valueKinds = []struct {
	declared string
	extremes string
	draw     func(*rand.Rand) string
}{
	{"bool", `true false`, func(*rand.Rand) string { return "true" }},
	{"int", `0 -9223372036854775808 9223372036854775807 9007199254740993 "-9007199254740993"`,
		func(r *rand.Rand) string { return fmt.Sprint(int64(r.Uint64()) >> r.IntN(64)) }},
	{"uint", `0 9223372036854775807 9223372036854775808 18446744073709551615 "18446744073709551614"`,
		func(r *rand.Rand) string { return fmt.Sprint(r.Uint64() >> r.IntN(3)) }},
	{"double", `0 1 5e-324 1.7976931348623157e308 -2.2250738585072014e-308 0.30000000000000004 1e17`,
		func(r *rand.Rand) string {
			return strconv.FormatFloat(math.Ldexp(r.NormFloat64(), r.IntN(2000)-1000), 'e', -1, 64)
		}},
	{"decimal, scale: 18", `"0" 0.000000000000000001 "-99999999999999999999.999999999999999999" 1.123456789012345678 7`,
		func(r *rand.Rand) string { return fmt.Sprintf(`"%d.%d"`, r.Int64()>>r.IntN(63), r.Int64N(1e18)) }},
	{"string", `"" "007" "1e3" "null" "2026-03-01" "a\u0000b" "it's" "😀é" "{\"b\":1,\"a\":2}"`,
		func(r *rand.Rand) string { return jsonOf(string([]rune{rune(r.IntN(128)), rune(r.IntN(0xD000))})) }},
	{"bytes", `"" "AA==" "/w==" "MTIz"`,
		func(r *rand.Rand) string {
			return jsonOf(base64.StdEncoding.EncodeToString([]byte{byte(r.Int()), byte(r.Int()), 0}[:1+r.IntN(3)]))
		}},
	{"timestamp", `"0001-01-01T00:00:00Z" "9999-12-31T23:59:59.999999999Z" "2026-03-29T02:30:00+02:00" "1969-12-31T23:59:59.5Z"`,
		func(r *rand.Rand) string {
			return jsonOf(time.Unix(r.Int64N(1e11), r.Int64N(1e9)).In(time.FixedZone("", 900*(r.IntN(96)-48))))
		}},
	{"date", `"0001-01-01" "9999-12-31" "2024-02-29"`,
		func(r *rand.Rand) string { return jsonOf(time.Unix(r.Int64N(1e11), 0).UTC().Format(time.DateOnly)) }},
	{"duration", `"0s" "-0.000000001s" "9223372036.854775807s" "1h30m"`,
		func(r *rand.Rand) string { return jsonOf(time.Duration(int64(r.Uint64()) >> r.IntN(64)).String()) }},
	{"json", `true 1 1.0 0.1 1e21 "\"1\"" "1.50" "[]" {"b":[9007199254740993],"a":null} "\"\\u00e9\\/\""`,
		func(r *rand.Rand) string { return jsonOf("[" + drawDocument(r, 3) + "]") }},
}

func drawDocument(r *rand.Rand, depth int) string {
	if depth == 0 || r.IntN(4) == 0 {
		return []string{"null", "1.0", "true", `"x"`, "[1, {}]", "-0.25e1", "9007199254740993"}[r.IntN(7)]
	}
	var members []string
	for _, name := range r.Perm(4)[:r.IntN(4)] {
		members = append(members, fmt.Sprintf(`"%c": %s`, 'a'+name, drawDocument(r, depth-1)))
	}
	return "{" + strings.Join(members, ", ") + "}"
}

// What was written equals itself and nothing else, and every way of reading or copying it gives the same.
func TestAValueHasOneMeaning(t *testing.T) {
	for _, kind := range valueKinds {
		g := newGroup(t, fmt.Sprintf("# ordered\ntables: {t: {key: [id], columns: {id: {type: int}, v: {type: %s, optional: true}}}}", kind.declared))
		values := strings.Fields(kind.extremes)
		for seed := range *valueSeeds {
			values = append(values, kind.draw(rand.New(rand.NewPCG(seed, 0))))
		}
		for _, v := range values {
			run := func(text string) string {
				if count := strings.Count(text, "?"); count > 0 {
					text += " @ [" + strings.Repeat(v+",", count-1) + v + "]"
				}
				answer := g.write("execute", text)
				if _, rows, hasRows := strings.Cut(answer, `"rows":`); hasRows {
					return strings.TrimSuffix(rows, "}]")
				}
				return answer
			}
			run("delete from t")
			written := run("insert into t values (1, ?) returning v")
			if !strings.HasPrefix(written, "[[") {
				t.Fatalf("%s: writing %s: %s", kind.declared, v, written)
			}
			for _, text := range []string{
				"select v from t", "select v from t where v = ?", "select v from t where ? = v and v is ?", "select v from t where v in (?, ?)",
				"select v from t where v between ? and ? and not v <> ?", "select v from t where nullif(v, ?) is null",
				"select v from t where coalesce(v, v) = ?", "select v from (select * from t limit 1) where v = ?",
				"select b.v from t a join t b on a.v = b.v", "select (select v from t)", "select v from t group by v",
				"update t set v = v where id = 1 returning v", "update t set v = (select max(v) from t) where v = ? returning v",
				"update t set v = iif(id = 1, v, null) returning v",
				"insert into t values (1, ?) on conflict do update set v = excluded.v where v = excluded.v returning v",
				"insert into t select 2, v from t returning v",
			} {
				if got := run(text); got != written {
					t.Errorf("%s: %s was written as %s, but %q gives %s", kind.declared, v, written, text, got)
				}
			}
			if got := run("delete from t where v <> ?"); got != `[{"changes":0}]` {
				t.Errorf("%s: deleting what isn't %s gives %s", kind.declared, v, got)
			}
		}
	}
}

func TestJSONPatchGivesWhatSQLitesOwnGives(t *testing.T) {
	g := newGroup(t, "tables: {t: {key: [id], columns: {id: {type: int}}}}")
	native := must(sqlite3.Open(":memory:"))
	defer native.Close()
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		text := fmt.Sprintf("select json_array(json_patch('%s', '%s'))", drawDocument(r, 3), drawDocument(r, 3))
		s, _, err := native.Prepare(text)
		if err != nil || !s.Step() {
			t.Fatal(text, err)
		}
		want := s.ColumnText(0)
		must(0, s.Close())
		rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
		if !rows.Next() || rows.Values()[0].Str() != want {
			t.Errorf("%s gives %v, %v; want %s", text, rows.Values(), rows.Err(), want)
		}
		rows.Close()
	}
}

// A new version of SQLite may bring functions for values. They must be allowed, or get a true reason.
func TestEachRefusedFunctionHasItsReason(t *testing.T) {
	c := &conn{run: &run{}, declaring: true}
	must(0, c.open())
	defer c.close()
	s, _, err := c.db.Prepare("pragma function_list")
	must(0, err)
	defer s.Close()
	allowed, listed := " "+strings.Join(allowedFunctions, " ")+" ", 0
	for ; s.Step(); listed++ {
		name := s.ColumnText(0)
		isInner := isInternal(name) || strings.HasPrefix(name, "sqlite_") || name == "subtype" || name == "load_extension"
		if !isInner && !strings.Contains(allowed, " "+name+" ") && insteadOf(name) == insteadOf(convertFunction) {
			t.Errorf("%s is refused without a way that works", name)
		}
	}
	if listed < len(allowedFunctions) {
		t.Errorf("SQLite lists only %d functions: %v", listed, s.Err())
	}
}
