package trial

import (
	"context"
	"fmt"

	"lockstep/bench/check"
	"lockstep/router/client"
)

// lotsSchema is the part of featureSchema with a body, a loop over a table, computed columns and a partial index.
// Each call adds a lot of three, and takes two from the oldest lots. The formulas use the age, so
// each conversion builds them again.
var lotsSchema = struct{ tables, procedures string }{
	tables: `
  lots:
    key: [n]
    columns:
      {n: {type: int}, name: {type: string}, qty: {type: int}, text: {type: string, computed: fold(row.name)},
       total: {type: int, computed: row.qty + row.age}, AGE}
    indexes: {in_stock: {columns: [text], where: row.qty > 0 && row.age >= 0}}`,
	procedures: `
  restock:
    params: {n: int}
    body: |
      insert lots {n: params.n, name: 'Öl', qty: 3}
      var left = 2
      each lot in table lots index in_stock prefix ['ol']:
        require lot.qty > 0 else stale_entry
        let taken = min([lot.qty, left])
        update lots[lot.n] set qty = row.qty - taken
        left = left - taken
        if left == 0: break
      require left == 0 else missing_entry`,
}

// restock sends the next call.
func (t *featureTrial) restock(ctx context.Context, cl *client.Client) error {
	doc, id := fmt.Appendf(nil, `{"procedure":"restock","params":{"n":%d}}`, t.sent.stocked), client.NewID()
	t.sent.stocked++
	return persist(ctx, featurePause, func() error {
		_, err := cl.Transact(ctx, t.group, doc, id)
		return err
	})
}

// checkLots checks the rows that the given number of calls must leave.
func checkLots(rows []featureRow, sent, conversions int) check.Result {
	describe := func(r featureRow) string {
		return fmt.Sprintf("lot %d of %s with %d and the total %d", r.N, r.Text, r.Qty, r.Total)
	}
	var want []string
	for n := range sent {
		qty := min(max(3*(n+1)-2*sent, 0), 3)
		want = append(want, describe(featureRow{N: n, Text: "ol", Qty: qty, Total: qty + ageAfter(conversions)}))
	}
	f := sameRows(rows, want, describe)
	return f.Result("lots_taken_in_order", "%d lots, through a partial index", sent)
}
