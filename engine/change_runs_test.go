package engine_test

import (
	"strings"
	"testing"

	"lockstep/engine"
)

func TestThePlanNamesTheUnfinishedRunOfAProcedure(t *testing.T) {
	const before = `
tables:
  t: {key: [id], columns: {id: {type: int}, net: {type: int}}}
  u: {key: [id], columns: {id: {type: int}, sum: {type: int}}, checks: []}
procedures:
  pay: {params: {id: int, net: int}, steps: [{insert: {table: u, row: {id: params.id, sum: params.net + 1}}}]}`
	l := newLab(t, engine.NewestFormat, before)
	l.must(l.send("root", twoRows))
	l.must(l.send("root", batchOf("pay", 1, 1)))
	for _, c := range [][3]string{
		{"+ 1", "+ 2", "the new text of pay"},
		{"pay:", "other:", "without its procedure"},
		{"pay: {", "bill: {renamed_from: pay, ", "continues as that of bill over t"},
		{"  t:", "  v:", "its table is dropped"},
		{", net: {type: int}", "", "its param net loses its column"},
		{"sum: {", "sum: {from: old.sum * 100, ", "converted values of u.sum"},
		{"[]", "[{expr: row.sum < 99, code: much}]", "new rules when it writes u"},
		{"sum: {", "note: {type: int, optional: true}, sum: {", ""},
	} {
		got := l.planned(strings.Replace(before, c[0], c[1], 1))
		if !strings.Contains(got, c[2]) || strings.Contains(got, "unfinished") != (c[2] != "") {
			t.Errorf("%q: %s", c, got)
		}
	}
}
