package sql

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"lockstep/engine/lang"
)

func repeated(item string, count int) string { return strings.Repeat(item+",", count-1) + item }

func TestARequestIsCountedBeforeItIsBuilt(t *testing.T) {
	full := `{"sql": "select 1", "params": [` + repeated("1", maxParams) + "]}"
	for want, statements := range map[string]string{
		"at most 10000 parameters":       `{"sql": "select ?", "params": [` + repeated("1", 400_000) + "]}",
		"/text_types is longer":          `{"sql": "select ?", "params": [1], "text_types": [` + repeated("null", 400_000) + "]}",
		"more than 10000 items":          repeated("{}", 1_000_000),
		"more than 500000 params in all": repeated(full, 51),
	} {
		body := []byte(`{"statements": [` + statements + "]}")
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := ParseTransaction(body)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !strings.Contains(fmt.Sprint(err), want) || used > 4*uint64(len(body)) {
			t.Errorf("%d bytes took %d, and gave %.200v; want %q", len(body), used, err, want)
		}
	}
}

func TestTheLimitsApplyToWhatWasSent(t *testing.T) {
	var columns, declared []string
	for i := range 40 {
		columns, declared = append(columns, fmt.Sprint("p", i)), append(declared, fmt.Sprintf("p%d: {type: decimal, scale: 2, optional: true}", i))
	}
	g := newGroup(t, "tables: {t: {key: [id], columns: {id: {type: int}, "+strings.Join(declared, ", ")+"}}}")
	var rows []string
	for id := range 510 {
		rows = append(rows, fmt.Sprintf("(%d,%s,%s)", id, repeated("null", 20), repeated("1.5", 20)))
	}
	g.wantIn(g.write("execute", "insert into t (id, "+strings.Join(columns, ", ")+") values "+strings.Join(rows, ",")), `"changes":510`)

	params := " @ [" + repeated("1", maxParams) + "]"
	g.wantIn(g.write("execute", "insert into t (id, p0) values (1, ?10000) on conflict do update set p0 = excluded.p0 returning p0"+params), `[["1.00"]]`)
	g.wantIn(g.answer("sql", "select ?10001"), "at most 10000 parameters")
}

func TestCompilingIsChargedBeforeItBegins(t *testing.T) {
	g, late := numbers(t, 0), errors.New("late")
	o := Options{Poll: func(uint64) error { return late }}
	mistake := "nonsense" + strings.Repeat(" + 1", 500)
	if _, _, err := g.query(&Request{Text: "select " + mistake}, o); err != late {
		t.Errorf("a query gives %.200v", err)
	}
	if _, err := g.pool.compileWrite(g.view.Compiled(), o, "delete from "+mistake, false); err != late {
		t.Errorf("a write gives %.200v", err)
	}
}

func TestAnEarlierLanguageKeepsSQLitesReadings(t *testing.T) {
	g := groupOfEveryType(t)
	g.setLanguage(lang.TenantsVersion)
	g.wantIn(g.answer("sql", "select id, count(*), cast('abc' as int), date('soon') from t"), "[1,2,0,null]")
	g.wantIn(g.write("execute", "select printf('%.3s', 'Grüße')"), "evaluation_error", "no UTF-8")
}
