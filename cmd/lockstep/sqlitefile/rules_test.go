package sqlitefile

import "testing"

func TestDecimalsAndDatesAreProposedIfAllValuesFit(t *testing.T) {
	for _, c := range [][3]string{
		{"DECIMAL(9,2) DEFAULT 0", "(19.99), (5)", `decimal, scale: 2, optional: true, default: 'decimal("0.00")'`},
		{"DECIMAL(9,2) DEFAULT 0.001", "(1)", "decimal, scale: 2, optional: true}"},
		{"DECIMAL(9,2)", "(0.1+0.2)", "double, optional: true} # not all values fit"},
		{"DECIMAL(9,2)", "(1e37)", "double"},
		{"DECIMAL TEXT(38, 2) UNIQUE", "('1.5'), ('1.50')", "string"},
		{"DATE DEFAULT CURRENT_DATE", "('2026-03-01')", "date, optional: true, default: 'date(tx.now"},
		{"DATE", "('2026-03-01 12:00')", "timestamp"},
	} {
		expectIn(t, true, "CREATE TABLE t(v "+c[0]+"); INSERT INTO t VALUES "+c[1], "v: {type: "+c[2])
	}
}

func TestSequencesAndLists(t *testing.T) {
	expectIn(t, true, `CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a TEXT CHECK (a IN ('it''s', 'null', 'null')),
			b INT CHECK ([b] in (-1, 2)), c TEXT COLLATE NOCASE CHECK (c IN ('x')), d TEXT DEFAULT 'z' CHECK (d IN ('x')),
			e DECIMAL(4,1) CHECK (e IN (7, 7.0, 5.5)));
		INSERT INTO t(id, c, d) VALUES (1, 'X', 'x'), (9, 'x', 'x'); DELETE FROM t WHERE id = 9`,
		"id: {type: int, sequence: true}", `one_of: ["it's", 'null']`, "one_of: [-1, 2]", `one_of: ["7.0", "5.5"]`,
		"\ncheck (c IN ('x'))", `expr: 'row.d == null || row.d == "x"'`)
}

func TestForeignKeysAreKeptOrListed(t *testing.T) {
	const parents = `CREATE TABLE p(id INTEGER PRIMARY KEY, u INT UNIQUE); CREATE TABLE q(a INT, b TEXT, PRIMARY KEY (a, b));
		CREATE TABLE n(id TEXT COLLATE NOCASE PRIMARY KEY); INSERT INTO n VALUES ('a'); CREATE TABLE t`
	for table, want := range map[string]string{
		"(x INT REFERENCES P ON DELETE CASCADE)":             "references: p, on_delete: cascade}",
		"(x INTEGER PRIMARY KEY REFERENCES p)":               "references: p}",
		"(x INT REFERENCES p, FOREIGN KEY (x) REFERENCES p)": "p: {columns: [x], table: p}",
		"(x INT PRIMARY KEY, y INT NOT NULL REFERENCES t)":   "references: t}",
		"(x INT NOT NULL REFERENCES p ON DELETE SET NULL)":   "such a delete aborts",
		"(x INT REFERENCES p(u))":                            "doesn't refer to the key of p",
		"(x INT REFERENCES q)":                               "doesn't refer to the key of q",
		"(x TEXT REFERENCES p)":                              "x has the type string",
		"(x INT REFERENCES gone)":                            "doesn't create that table",

		"(x TEXT REFERENCES n); INSERT INTO t VALUES ('A'), ('a'), (NULL)":                 "missing for 1 of the rows, such as ('A')",
		"(x TEXT, q INT, FOREIGN KEY (x, q) REFERENCES q(b, a) ON DELETE SET NULL)":        "q_2: {columns: [q, x], table: q, on_delete: set_null}",
		"(x INT PRIMARY KEY REFERENCES u); CREATE TABLE u(x INT PRIMARY KEY REFERENCES t)": "closes a cycle",
	} {
		expectIn(t, true, parents+table, want)
	}
}
