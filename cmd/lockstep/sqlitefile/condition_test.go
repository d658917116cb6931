package sqlitefile

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func TestPartialIndexesAndChecksAreKeptOrListed(t *testing.T) {
	const table = `CREATE TABLE t(id INTEGER PRIMARY KEY, mail TEXT NOT NULL, gone TEXT, live BOOL NOT NULL, n INT, price REAL, tag TEXT COLLATE NOCASE);
		CREATE UNIQUE INDEX i ON t(mail) WHERE `
	const lost = `unique index "i": it is partial, and its condition has no translation`
	for where, want := range map[string]string{
		`"t"."gone" IS NULL`:           `where: 'row.gone == null'`,
		"live":                         `where: 'row.live != false'`,
		"live = TRUE AND gone NOTNULL": `where: 'row.live == true && row.gone != null'`,
		"n <> -1":                      `where: 'row.n != null && row.n != -1'`,
		"price > 0":                    `where: 'row.price != null && row.price > 0.0'`,
		"length(mail) > 3":             `where: 'size(row.mail) > 3'`,
		"mail NOT IN ('', 'none')":     `where: 'row.mail != "" && row.mail != "none"'`,
		"tag = 'a'":                    lost,
		"n = '1'":                      lost,
		"n > 0.5":                      lost,
		"mail LIKE 'a%'":               lost,
	} {
		expectIn(t, true, table+where, want)
	}
	expectIn(t, true, "CREATE TABLE t(m INT, s TEXT NOT NULL CHECK (s IN ('a', 'b'))); CREATE UNIQUE INDEX u ON t(m) WHERE s != 'gone'",
		`where: 'row.s != "gone"'`, `expr: 'row.s == "a" || row.s == "b"'`)
	expectIn(t, true, "CREATE TABLE t(a DATE, b DATE NOT NULL, CHECK (a <= b))", `expr: 'row.a == null || row.a <= row.b', code: check_1`)
	expectIn(t, true, "CREATE TABLE t(n INT CHECK (n > 0)); PRAGMA ignore_check_constraints=on; INSERT INTO t VALUES (0)", "it fails for 1 of the rows")
}

func TestATableLooksAsItWasDeclared(t *testing.T) {
	expectIn(t, true, "CREATE TABLE t(PageID TEXT NOT NULL)", "rowid: {type: int, sequence: true, sql_hidden: true}", "page_id: {type: string, sql_name: 'PageID'}")
}

func TestDefaultsOfThePresentTime(t *testing.T) {
	for column, want := range map[string]string{
		"INT DEFAULT (unixepoch())":                                          "'int(tx.now)'",
		"INT DEFAULT (strftime('%s', 'now') * 1000)":                         "'int(tx.now) * 1000'",
		"INT DEFAULT (CAST(strftime('%s','now') AS INTEGER))":                "'int(tx.now)'",
		"INT DEFAULT (cast((julianday('now') - 2440587.5)*86400000 as int))": "* 1000 + tx.now.getMilliseconds()'",
		"TEXT DEFAULT (CURRENT_TIMESTAMP)":                                   `'tx.now.format("%Y-%m-%d %H:%M:%S", "UTC")'`,
		"TEXT DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now'))":               `%M:%S.", "UTC") + tx.now.getMilliseconds().format("000") + "Z"'`,
		"DATETIME DEFAULT (STRFTIME('%Y-%m-%d %H:%M:%f', 'NOW'))":            "'tx.now'",
		"INT DEFAULT (60 * 60)":                                              "'3600'",
		"TEXT DEFAULT (json_array())":                                        `'"[]"'`,
		"TEXT DEFAULT (datetime('now', 'localtime'))":                        "default datetime('now', 'localtime') of v",
	} {
		expectIn(t, true, "CREATE TABLE t(v "+column+")", want)
	}
}

func randomCondition(r *rand.Rand, depth int) string {
	oneOf := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	column, operand := oneOf("a", "b"), oneOf("a", "b", "0", "1")
	if depth == 0 {
		return column + oneOf("", " IS NULL", " IS NOT NULL", " = "+operand, " <> "+operand, " < "+operand, " >= "+operand,
			" IN (1, "+operand+")", " NOT IN (1, "+operand+")", " BETWEEN 1 AND "+operand, " NOT BETWEEN 1 AND "+operand)
	}
	return oneOf("", "NOT ") + "(" + randomCondition(r, depth-1) + oneOf(" AND ", " OR ") + randomCondition(r, r.IntN(depth)) + ")"
}

// SQLite is the reference: a check passes unless it is false, and an index has a row only if its condition is true.
func TestAConditionMeansWhatItDoesInSQLite(t *testing.T) {
	env, err := lang.NewEnv()
	check(t, err)
	env, err = env.At(lang.NewestVersion)
	check(t, err)
	const rows = "WITH v(n) AS (VALUES (NULL), (0), (1), (2)), r AS (SELECT x.n a, y.n b FROM v x, v y) "
	for seed := range uint64(40) {
		sql := randomCondition(rand.New(rand.NewPCG(seed, 1)), int(seed%3))
		path, _ := create(t, fmt.Sprintf("CREATE TABLE t(a INT, b INT, CHECK (%s)); CREATE INDEX i ON t(a) WHERE %[1]s", sql))
		db := open(t, path)
		db.Tables[0].Language = lang.NewestVersion
		check(t, db.Tables[0].Inspect())
		doc, _ := schema.Parse(Schema(db.Tables))
		compiled, problems := schematest.Build(env, nil, doc)
		if len(problems) > 0 {
			t.Fatalf("%s: %v", sql, problems)
		}
		table := compiled.Table("t")
		check(t, db.each(rows+fmt.Sprintf("SELECT a, b, (%s) IS TRUE, (%[1]s) IS NOT FALSE FROM r", sql), func(s *sqlite3.Stmt) {
			fields := make([]value.Value, len(table.Columns)+1)
			for i := range 2 {
				if s.ColumnType(i) != sqlite3.NULL {
					fields[i] = value.OfInt(s.ColumnInt64(i))
				}
			}
			row := value.OfObject(table.RowType.Shape, fields)
			passes := true
			for _, c := range table.Checks {
				passes, _ = c.Passes(&lang.Frame{Slots: make([]value.Value, schema.FirstSlot), Meter: &lang.Meter{Limit: 1000}}, row)
			}
			isOneOf := len(table.Checks) == 0
			if has := table.Index("i").Has(row); has != s.ColumnBool(2) || passes != s.ColumnBool(3) && !isOneOf {
				t.Errorf("seed %d: %s for (%s, %s): in the index %t, passes %t", seed, sql, s.ColumnText(0), s.ColumnText(1), has, passes)
			}
		}))
	}
}
