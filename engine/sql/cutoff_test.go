package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"lockstep/engine/value"
)

func TestALimitGivesThePartOfTheWholeSort(t *testing.T) {
	g := salesGroup(t, 600)
	for seed := range *mergeSeeds {
		r := rand.New(rand.NewPCG(seed, 0))
		one := func(all ...string) string { return all[r.IntN(len(all))] }
		text := fmt.Sprintf("select %s, total as t from sales where %s order by %s %s, %s",
			one("id", "*", "items, items + 1", "id, count(*) over ()", "id, rank() over (order by items)"),
			one("1", "1", "status = 'paid'", "id % 7 = 0", "total * 2 < 40", "abs(t) < 20", "items + 0 < 2", "customer in (1, 2, 3, 4, 5, 6, 7, 8)",
				"(customer < 9 or id > 400)", "(status, items) in (values ('paid', 1), ('paid', 2), ('open', 3))", "status || '' = 'open'"),
			one("total", "t", "placed", "items", "weight", "status", "status collate nocase", "-items", "customer"),
			one("", "desc", "desc", "nulls last", "desc nulls first"), one("id", "id desc", "weight, id"))
		if r.IntN(20) == 0 {
			text = "select distinct status, total from sales order by total desc, status"
		}
		all, _, err := g.query(&Request{Text: text}, Options{})
		if err != nil {
			t.Fatalf("seed %d: %s: %v", seed, text, err)
		}
		count, offset := r.IntN(30), r.IntN(2)*r.IntN(30)
		text += one(" limit ?1 offset ?2", " limit ?2, ?1", " limit ?1 + 0 offset ?2")
		got, _, err := g.query(&Request{Text: text, Positional: []value.Value{value.OfInt(int64(count)), value.OfInt(int64(offset))}}, Options{})
		if want := all[min(offset, len(all)):min(offset+count, len(all))]; err != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: %s with %d and %d\ngot  %v, %v\nwant %v", seed, text, count, offset, got, err, want)
		}
	}
}

func TestASortWithALimitCostsLittleMoreThanItsScan(t *testing.T) {
	const count = 10_000
	g := salesGroup(t, count)
	rows := must(g.pool.Query(g.view, &Request{Text: "select id from sales where id % 2 = 0 order by total desc, id limit 50"}, Options{}))
	defer rows.Close()
	for rows.Next() {
	}
	if rows.Err() != nil || rows.Cost() > count*rowCost*5/4 {
		t.Errorf("it costs %d: %v", rows.Cost(), rows.Err())
	}
}
