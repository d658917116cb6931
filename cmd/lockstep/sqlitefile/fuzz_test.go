package sqlitefile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/engine/lang"
)

const fuzzedParent = "CREATE TABLE p (id INTEGER PRIMARY KEY, code TEXT UNIQUE); INSERT INTO p VALUES (1, 'a');"

// Any table that SQLite accepts leads to a schema that compiles, and whose types hold its values.
func FuzzTable(f *testing.F) {
	f.Add("id INTEGER PRIMARY KEY AUTOINCREMENT, v DECIMAL(10,2) NOT NULL DEFAULT 0", "19.99", true)
	f.Add(`v TEXT CHECK (v IN ('a', 'it''s')) COLLATE NOCASE, "the day" DATE DEFAULT CURRENT_DATE`, "a", true)
	f.Add("v REFERENCES p ON DELETE CASCADE, [w] AS (v + 1) /* CHECK ( */, UNIQUE (v)", "1", true)
	f.Add("v DATETIME, `b` BOOLEAN DEFAULT 'x', j JSON DEFAULT '{}'", "2026-03-01 12:00:00+01:00", false)
	f.Fuzz(func(t *testing.T, columns, value string, applications bool) {
		if strings.Contains(columns, ";") {
			return // another statement could write other files
		}
		path, writer := create(t, fuzzedParent)
		if writer.Exec("CREATE TABLE t ("+columns+")") != nil {
			return
		}
		_ = writer.Exec("INSERT INTO t (v) VALUES ('" + strings.ReplaceAll(value, "'", "''") + "')") // or the table stays empty
		db := open(t, path)
		for _, table := range db.Tables {
			if applications {
				table.Language = lang.NewestVersion
			}
		}
		describe(t, db)
	})
}

// A damaged file is read or refused, without a panic.
func FuzzDamagedFile(f *testing.F) {
	f.Add(uint16(16), []byte{0, 3})
	f.Add(uint16(450), []byte("'("))
	f.Add(uint16(512), []byte{5, 255, 255})
	f.Fuzz(func(t *testing.T, at uint16, damage []byte) {
		whole, _ := create(t, "PRAGMA page_size=512;"+fuzzedParent)
		content, err := os.ReadFile(whole)
		check(t, err)
		copy(content[int(at)%len(content):], damage)
		path := filepath.Join(t.TempDir(), "damaged.db")
		check(t, os.WriteFile(path, content, 0o600))
		db, err := Open(t.Context(), path)
		if err != nil {
			return
		}
		defer db.Close()
		for _, table := range db.Tables {
			if table.Inspect() != nil {
				return
			}
		}
		if Link(db.Tables) == nil && len(Schema(db.Tables)) == 0 {
			t.Error("there is neither a schema nor an error")
		}
	})
}
