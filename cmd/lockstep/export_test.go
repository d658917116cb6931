package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const (
	exportedColumns = `{key: [id], columns: {id: {type: int}, b: {type: bool, optional: true}, i: {type: int, optional: true},
    u: {type: uint, optional: true}, f: {type: double, optional: true}, s: {type: string, optional: true, default: "'unset'"},
    y: {type: bytes, optional: true}, t: {type: timestamp, optional: true}, d: {type: duration, optional: true}, j: {type: json, optional: true}}}`
	exportedProcedure = `procedures:
  add:
    params: {id: int, "b?": bool, "i?": int, "u?": uint, "f?": double, "s?": string, "y?": bytes, "t?": timestamp, "d?": duration, "j?": json}
    steps: [{insert: {table: source, row: {id: params.id, b: params.b, i: params.i, u: params.u, f: params.f, s: params.s,
      y: params.y, t: params.t, d: params.d, j: params.j}}}]`
)

var awkwardTexts = []string{"", " ", "'", "'", `"`, "=", "+", "-", "@", "\t", "\r", "\n", "\r\n", "\f", "\v", "\x00", ",", ";", "|", `\`, `\.`, `\N`,
	"null", "NULL", "true", "007", "1,5", "1e3", "03/04/2026", "#N/A", "_x0041_", "_x000D", "<&>", "]]>", "ä", "😀", "\ufeff", "\uffff", "\ufffd", "\u00a0", "\u0085", "\u2028"}

func awkwardRow(r *rand.Rand, id int) map[string]any {
	oneOf := func(values ...any) any { return append(values, nil)[r.IntN(len(values)+1)] }
	text := awkwardTexts[id%len(awkwardTexts)]
	for range min(3, id/len(awkwardTexts)) {
		text += awkwardTexts[r.IntN(len(awkwardTexts))]
	}
	return map[string]any{
		"id": id,
		"b":  oneOf(true, false),
		"i":  oneOf(0, int64(math.MinInt64), int64(math.MaxInt64), int64(r.Uint64())>>r.IntN(64)),
		"u":  oneOf(0, uint64(math.MaxUint64), r.Uint64()>>r.IntN(64)),
		"f":  oneOf(0, 1.234, -1e21, math.MaxFloat64, math.SmallestNonzeroFloat64, r.NormFloat64(), math.Ldexp(r.Float64(), r.IntN(2000)-1000)),
		"s":  oneOf(text, text, text, text, text, ""),
		"y":  oneOf("", "+/+/", "1234", "null", []byte(text)),
		"t":  oneOf("0001-01-01T00:00:00Z", "9999-12-31T23:59:59.999999999Z", time.Unix(r.Int64N(1<<33)-1<<32, r.Int64N(1e9)).UTC()),
		"d":  oneOf("0s", "-0.000000001s", "9223372036.854775807s", "-9223372036.854775807s", fmt.Sprint(r.Int32(), "s")),
		"j":  oneOf(text, "", "null", -1, 1.234, false, int64(math.MinInt64), []any{nil, text}, map[string]any{text: r.NormFloat64()}),
	}
}

func TestSlowExportThenImport(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	trips := [][]string{{"a.csv"}, {"b.csv.gz", "--raw"}, {"c.jsonl.zst"}, {"d.xlsx"}}
	schema := "tables:\n"
	for _, table := range []string{"source", "a", "b", "c", "d"} {
		schema += "  " + table + ": " + exportedColumns + "\n"
	}
	check(os.WriteFile(filepath.Join(dir, "g.yaml"), []byte(schema+exportedProcedure), 0o600))
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", filepath.Join(dir, "data"), "--port", fmt.Sprint(freePort(t, 1)),
		"--group", "g", "--schema", filepath.Join(dir, "g.yaml"))
	server := info.Nodes[0].HTTP
	run := func(args ...string) string { return must(t, append(args, "--server", server)...) }

	const rowCount = 900
	var lines []byte
	for id := range rowCount { // the id is the row's seed
		line, err := json.Marshal(map[string]any{"procedure": "add", "params": awkwardRow(rand.New(rand.NewPCG(uint64(id), 1)), id)})
		check(err)
		lines = append(append(lines, line...), '\n')
	}
	check(os.WriteFile(filepath.Join(dir, "rows"), lines, 0o600))
	run("tx", "g", "--stream", "--quiet", "--file", filepath.Join(dir, "rows"))
	cl := connect(t, server)
	revisionField := regexp.MustCompile(`"_revision":\d+`)
	read := func(table string) (rows []string) { // a page shares no code with the export
		page, err := cl.Rows(t.Context(), "g", table, client.PageOptions{Limit: rowCount + 1})
		if check(err); len(page.Rows) != rowCount {
			t.Fatalf("table %s has %d rows", table, len(page.Rows))
		}
		for _, row := range page.Rows {
			rows = append(rows, revisionField.ReplaceAllString(string(row), ""))
		}
		return rows
	}
	want := read("source")
	for _, trip := range trips {
		table, file := trip[0][:1], filepath.Join(dir, trip[0])
		run(slices.Concat([]string{"export", "g", "source", "--out", file}, trip[1:])...)
		run(slices.Concat([]string{"import", "g", table, file}, trip[1:])...)
		for i, got := range read(table) {
			if got != want[i] {
				t.Errorf("%v:\n got %+q\nwant %+q", trip, got, want[i])
				break
			}
		}
	}

	_, served := request(t, "GET", server+"/v1/groups/g/tables/source/rows", "", "Accept", "text/csv")
	folder := filepath.Join(dir, "all")
	run("export", "g", "--all", "--at-revision", fmt.Sprint(1+rowCount), "--out", folder)
	for name, want := range map[string]string{"source.csv": served, "d.csv": "id,b,d,f,i,j,s,t,u,y\r\n"} {
		if got, err := os.ReadFile(filepath.Join(folder, name)); string(got) != want {
			t.Errorf("%s of --all: %.200q, %v", name, got, err)
		}
	}
	run("schema", "apply", "g", filepath.Join(folder, "schema.yaml"))
	if code, _, errs := outcome(t, "export", "g", "--all", "--out", folder, "--server", server); code != cli.ExitUsage || !strings.Contains(errs, "in use") {
		t.Errorf("an export to the same folder: %d %s", code, errs)
	}
}

func TestExportUsage(t *testing.T) {
	for args, want := range map[string]string{
		"":                              "a table or --all",
		"t --out t.xls":                 "no known format",
		"t --format csv --out t.xlsx":   "doesn't match",
		"t --format csv.gz --out t.csv": "doesn't match",
		"t --out t.xlsx --raw":          "--raw is for csv",
		"t --dialect postgresql":        "--dialect is for",
		"--all --out all.csv":           "name a folder",
	} {
		var errs strings.Builder
		if code := execute(strings.Fields("export g --server , "+args), nil, io.Discard, &errs); code != cli.ExitUsage || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: %d %s", args, code, &errs)
		}
	}
}
