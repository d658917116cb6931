package exporter

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestADumpAvoidsWhatPostgreSQLRefuses(t *testing.T) {
	long, noise := strings.Repeat("n", 63), make([]byte, 1500)
	rand.NewChaCha8([32]byte{}).Read(noise)
	tables, err := parseTables(fmt.Appendf(nil, `{"tables": {
		"boxes": {"key": ["xmin"], "indexes": {"by_long": {"columns": ["%sb"]}},
			"columns": {"xmin": {"type": "int"}, "xmin_2": {"type": "int"}, "%[1]sa": {"type": "int"}, "%[1]sb": {"type": "int"}}},
		"boxes_pkey": {"key": ["url"], "columns": {"url": {"type": "string"}}},
		"pg_class": {"key": ["at"], "columns": {"at": {"type": "timestamp"}}}}}`, long))
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][]string{
		"boxes":      {fmt.Sprintf(`"xmin":1,"%sa":2,"%[1]sb":3,"xmin_2":4`, long)},
		"boxes_pkey": {`"url":"a"`, fmt.Sprintf(`"url":"%x"`, noise)},
		"pg_class":   {`"at":"2026-01-01T00:00:00.000000001Z"`, `"at":"2026-01-01T00:00:00.000000002Z"`},
	}
	var out, warnings strings.Builder
	f := SQL(&out, SQLOptions{Postgres: true, AcceptLosses: true, Warn: func(s string) { warnings.WriteString(s + "\n") }})
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	for _, table := range tables {
		must(f.begin(table))
		for _, row := range rows[table.Name] {
			cells, err := new(splitter).split(table, []byte(`{"_revision":1,`+row+`}`))
			must(err)
			must(f.row(table, cells))
		}
		must(f.end(table))
	}
	must(f.finish())
	for text, parts := range map[string][]string{
		warnings.String(): {"column xmin: PostgreSQL can't have this name, so the dump calls it xmin_3", "may be too long for the primary key", "rounding may make two rows equal"},
		out.String(): {
			`"` + long + `" BIGINT`, "pg_catalog",
			"002Z');\n" + `ALTER TABLE "boxes" ADD PRIMARY KEY ("xmin_3");` + "\n" + `CREATE INDEX ON "boxes" ("` + long[:61] + `_2");`,
			`DO $$BEGIN ALTER TABLE "boxes_pkey" ADD PRIMARY KEY ("url");`, `DO $$BEGIN ALTER TABLE "pg_class"`,
		},
	} {
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("no %s in\n%s", part, text)
			}
		}
	}
}
