package sql

import (
	"fmt"
	"maps"
	"testing"

	"lockstep/engine"
)

func writableNumbers(t *testing.T) *group {
	g := newGroup(t, `# ordered
tables:
  numbers:
    key: [id]
    columns: {id: {type: int, default: "9"}, n: {type: int, default: "0"}, name: {type: string, default: "''"}}
    indexes: {by_name: {columns: [name]}}`)
	g.submit(must(g.evaluate(bodyOf("insert into numbers values (0, 0, 'name0'), (2, 0, 'name2')", ""), false)).Typed)
	return g
}

func TestTheShapeOfAWriteHasNoValues(t *testing.T) {
	g := writableNumbers(t)
	for text, want := range map[string]string{
		"UPDATE numbers SET n = -1, name = 'ann' WHERE id IN (1, 2) -- bob":            "update numbers set n = ?, name = ? where id in (…)",
		"insert into numbers values (7, 1, 'a'), (8, (2), 'b') on conflict do nothing": "insert into numbers values(?, ?, ?), … on conflict do nothing",
		`insert into "numbers" values (7, 1, 'a') returning n as ann`:                  `insert into "numbers" values(?, ?, ?) returning n as "?"`,

		"insert into numbers default values":                                          "insert into numbers default values",
		"update numbers set name = ann":                                               "",
		`update numbers set name = "ann"`:                                             "",
		"delete from numbers returning ann":                                           "",
		"insert into numbers values (1, 1, 'a') on conflict do update set name = ann": "",
	} {
		got := "no report"
		o := Options{Ended: func(u StatementUsage) { got = u.Shape }}
		_, err := g.pool.Evaluate(g.view.Draft(engine.DraftOptions{}), must(ParseTransaction(bodyOf(text, ""))), o, false)
		if got != want {
			t.Errorf("%s (%v)\n got %s\nwant %s", text, err, got, want)
		}
	}
}

func TestAConflictLeadsToTheStatementThatReadTheRow(t *testing.T) {
	g := writableNumbers(t)
	for _, condition := range []string{"id = 2", "id > 1", "name = 'name2'"} {
		d := g.view.Draft(engine.DraftOptions{})
		tx := must(ParseTransaction(bodyOf("update numbers set n = 0 where id = 0 ;; delete from numbers where "+condition, "")))
		overtaken := must(g.pool.Evaluate(d, tx, Options{}, false))
		g.submit(must(g.evaluate(bodyOf("update numbers set n = n + 1 where id = 2", ""), false)).Typed)
		stale := g.submit(overtaken.Typed).Outcome
		if got := d.Readers(stale.Step); !maps.Equal(got, map[int]bool{1: true}) {
			t.Errorf("where %s: the readers are %v after %+v", condition, got, stale)
		}
	}
}

// BenchmarkSmallWrite evaluates an update by key. With literals, each text is new, and needs its shape.
func BenchmarkSmallWrite(b *testing.B) {
	g := numbers(b, 3)
	for name, text := range map[string]string{
		"params":   "update numbers set n = n + ? where id = ? @ [%d, 1]",
		"literals": "update numbers set n = n + %d where id = 1",
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				must(g.evaluate(bodyOf(fmt.Sprintf(text, i), ""), false))
			}
		})
	}
}
