package sql

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func (g *group) wantIn(got string, parts ...string) {
	g.Helper()
	for _, want := range parts {
		if !strings.Contains(got, want) {
			g.Errorf("got %s\nwant %s", got, want)
		}
	}
}

const foldersSchema = `# ordered
tables:
  folders:
    key: [id]
    columns:
      id: {type: int}
      parent: {type: int, optional: true, references: folders, on_delete: set_null}
      top: {type: bool, computed: row.parent == null}
      marked: {type: bool, default: false}
  notes: {key: [id], columns: {id: {type: int}, folder: {type: int, references: folders, on_delete: cascade}}}`

func TestARunMayReadWhatItChangesUnlessThatMatters(t *testing.T) {
	const childless = "not exists (select * from folders c where c.parent = folders.id)"
	for _, c := range []struct{ statements, answer, left string }{
		{"delete from folders where top", "after the row [0] would treat the row [300] differently", "[900,300]"},
		{"update folders set marked = true where top; delete from folders where marked", `"called":300`, "[600,0]"},
		{"delete from folders where " + childless, `"called":300`, "[600,300]"},
		{"update folders set marked = true where " + childless + "; delete from folders where marked", `"called":300`, "[600,300]"},
		{"delete from folders where parent < 10", `"called":10`, "[890,300]"},
		{"delete from folders where not exists (select 1 from notes where folder = folders.id)", `"called":600`, "[300,300]"},
		{"delete from folders where id in (select folder from notes)", `"called":300`, "[600,0]"},
		{"delete from Note_s where Note_s.id not in (select min(id) from Note_s group by folder / 2)", `"called":150`, "[900,150]"},
		{"delete from folders where id in (select value from generate_series(1, 9) order by random() limit 2)", "other random values", "[900,300]"},
		{"update notes set folder = (select f.id from folders f where parent = folder order by random())", `"called":300`, "[900,300]"},
	} {
		g := newGroup(t, foldersSchema)
		g.execute("insert into folders (id, parent) select value, iif(value < 300, null, value - 300) from generate_series(0, 899)")
		g.execute("insert into notes select value, value from generate_series(0, 299)")
		for text := range strings.SplitSeq(c.statements, "; ") {
			g.wantIn(g.batches(text+` with {"run": 1, "rows": 100}`), c.answer)
		}
		g.wantIn(g.answer("sql", "select count(*), (select count(*) from notes) from folders"), c.left)
	}
}

func TestAForecastTellsNothingOfHiddenRows(t *testing.T) {
	g := newGroup(t, foldersSchema)
	g.execute("insert into folders (id, parent) values (1, null), (2, 1)")
	o := Options{Access: func(t *schema.Table) (engine.RowFilter, error) {
		return func(value.Value) (bool, error) { return t.Name == "folders", nil }, nil
	}}
	tx := must(ParseTransaction(bodyOf("delete from folders where top", `{"run": 1, "rows": 1}`)))
	done := must(g.pool.Evaluate(g.view.Draft(engine.DraftOptions{ID: entry.ID{Key: "t"}}), tx, o, false))
	g.wantIn(describe(g.submit(done.Typed)), "aborted: forbidden")
}

func TestASkippedRowKeepsItsChildren(t *testing.T) {
	g := newGroup(t, `# ordered
tables:
  orders: {key: [id], columns: {id: {type: int}}}
  lines: {key: [id], columns: {id: {type: int}, parent: {type: int, references: orders, on_delete: cascade}}}
  complaints:
    key: [id]
    columns: {id: {type: int}, line: {type: int, optional: true, references: lines, on_delete: set_null}}
    checks: [{expr: has(row.line), code: open_complaint}]`)
	g.execute("insert into orders values (0), (1), (2) ;; insert into lines select value, 1 from generate_series(1, 2000)")
	g.execute("insert into complaints values (1, 2000)")
	g.wantIn(g.batches(`delete from orders with {"run": 1, "rows": 9, "skip_failed": true}`), `"skippable":true`, `"called":2`, `"code":"open_complaint"`)
	g.wantIn(g.answer("sql", "select count(*) from lines"), "[2000]")

	// If the obstacle comes too late for that, the row isn't skipped.
	const second = `{"run": 2, "rows": 9, "skip_failed": true}`
	g.execute("delete from complaints")
	g.submitBatch(must(g.evaluate(bodyOf("delete from orders", second), false)).Typed)
	g.execute("insert into complaints values (1, 2000)")
	g.wantIn(g.batches("delete from orders with "+second), "aborted: open_complaint", "can't be skipped")
	g.execute("delete from complaints")
	g.wantIn(g.batches("delete from orders with "+second), `"called":1,"dependents":2000,"done":true`)
}

func TestAnUnfinishedRunMeetsASchemaChange(t *testing.T) {
	const document = `# ordered
tables:
  t: {key: [id], columns: {id: {type: int}, bal: {type: int}, other: {type: int, default: 0}}, checks: []}
  rates: {key: [id], columns: {id: {type: int}, size: {type: int}}}`
	const raise = "update t set bal = bal + (select size from rates)"
	g := newGroup(t, document)
	g.execute("insert into t (id, bal) values (1, 0), (2, 0) ;; insert into rates values (1, 5)")
	g.submitBatch(must(g.evaluate(bodyOf(raise, `{"run": 1, "rows": 1}`), false)).Typed)
	for _, c := range [][3]string{
		{"bal: {", "cash: {renamed_from: bal, ", "with the new name of t.bal"},
		{"bal: {", "size: {renamed_from: bal, ", "can't continue after the change of t.bal"}, // rates has a size too
		{"rates: {", "fees: {renamed_from: rates, ", "with the new name of rates"},
		{"size: {", "size: {from: old.size * 2, ", "can't continue after the change of rates.size"},
		{"bal: {type: int}, ", "", "can't continue after the change of t.bal"},
		{"[]", "[{expr: row.bal < 9, code: full}]", "new rules of t"},
		{"other: {", "other: {from: old.other * 2, ", ""},
	} {
		got := g.planned(strings.Replace(document, c[0], c[1], 1))
		if !strings.Contains(got, c[2]) || strings.Contains(got, "unfinished") != (c[2] != "") {
			t.Errorf("%q: %s", c, got)
		}
	}
	g.setSchema(strings.Replace(document, "bal: {", "cash: {renamed_from: bal, ", 1))
	g.setSchema(strings.Replace(document, "bal:", "cash:", 1))
	g.batches(strings.ReplaceAll(raise, "bal", "cash"))
	g.wantIn(g.answer("sql", "select cash from t"), "[5] [5]")
}

func TestUsesNow(t *testing.T) {
	for condition, want := range map[string]bool{
		"at < datetime('NOW', '-1 day')": true, "at < current_timestamp": true, "n < unixepoch()": true, "n < strftime('%s')": true,
		"at < date(?)": true, "timediff(at, 'now') > ''": true, "n < unixepoch('subsec')": true, "at < (select date(x) from (select 'now' x))": true,
		"state = 'now' and date(at) = '2026-01-01'": false, "state = ?": false, "unixepoch(at, 'subsec') > 5": false,
	} {
		if UsesNow("delete from t where "+condition, []string{"now"}) != want {
			t.Errorf("%s: want %t", condition, want)
		}
	}
}

func TestARunThatExpiresRowsChangesWhatItReads(t *testing.T) {
	const (
		follows = " where exists (select 1 from e o where o.id = e.id - 1)"
		refused = "the run changes what the statement reads"
	)
	for _, c := range []struct{ statement, answer, left string }{
		{"update e set x = '1970-01-01'" + follows, refused, "[12,12,12]"},
		{"update e set x = datetime('now')" + follows, refused, "[12,12,12]"},
		{"update e set x = '1970-01-01' from e o where o.id = e.id - 1", refused, "[12,12,12]"},
		{"update kids set parent = null where (select count(*) from kids) > 10", refused, "[12,12,12]"},
		{"delete from parents where exists (select 1 from kids where kids.id = parents.id - 1)", refused, "[12,12,12]"},
		{"update e set x = '2999-01-01'" + follows, `"called":11`, "[12,12,12]"},
		{"update e set x = '1970-01-01' where exists (select 1 from e o where o.id = e.id + 1)", `"called":11`, "[1,12,12]"},
	} {
		g := newGroup(t, `# ordered
tables:
  e: {key: [id], expires: x, columns: {id: {type: int}, x: {type: timestamp, optional: true}}}
  parents: {key: [id], columns: {id: {type: int}}}
  kids:
    key: [id]
    expires: x
    columns:
      id: {type: int}
      parent: {type: int, optional: true, references: parents, on_delete: set_null}
      x: {type: timestamp, computed: "has(row.parent) ? timestamp('2999-01-01T00:00:00Z') : timestamp('1970-01-01T00:00:00Z')"}`)
		g.insertSeries("e (id)", "value", 12)
		g.insertSeries("parents", "value", 12)
		g.insertSeries("kids (id, parent)", "value, value", 12)
		g.nowMillis += 5000 // the node's clock is ahead of the last entry
		g.wantIn(c.statement+": "+g.batches(c.statement+` with {"run": 1, "rows": 3}`), c.answer)
		g.wantIn(g.answer("sql", "select count(*), (select count(*) from parents), (select count(*) from kids) from e"), c.left)
	}
}
