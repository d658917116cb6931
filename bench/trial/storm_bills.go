package trial

import (
	"context"
	"fmt"
	"slices"

	"lockstep/bench/check"
	"lockstep/router/client"
)

// billsSchema is the part of featureSchema with calls, functions, references, sequences, decimals and
// dates. Of four transactions, the second deletes the payer of the first, and the last aborts after it
// has drawn a number.
var billsSchema = struct{ head, tables, procedures, schedules string }{
	head: `
time_zones: [Europe/Berlin]
functions:
  with_vat: {params: {net: decimal}, expr: "div(net * 119, 100, 2, 'half_up')"}`,
	tables: `
  payers: {key: [n], columns: {n: {type: int}, AGE}}
  bills:
    key: [number]
    columns:
      {number: {type: int, sequence: true}, n: {type: int}, revision: {type: int, default: tx.revision}, gross: {type: decimal, scale: 2},
       day: {type: date, default: "date(tx.now, 'Europe/Berlin')"}, status: {type: string, one_of: [open, paid], default: "'open'"}, AGE}
  debts: {key: [bill], columns: {bill: {type: int, references: bills}, n: {type: int, references: payers, on_delete: cascade}, AGE}}
  rounds: {key: [due], columns: {due: {type: timestamp}, revision: {type: int}, calls: {type: int}, total: {type: int}, AGE}}`,
	procedures: `
  bill:
    params: {n: int, net: decimal}
    steps:
      - insert: {table: payers, row: {n: params.n}}
      - call: {procedure: issue, params: {n: params.n, net: params.net}, as: number}
      - insert: {table: debts, row: {bill: number, n: params.n}}
      - require: {expr: "params.n % 4 != 3", code: declined}
      - if: {expr: "params.n % 4 == 1", then: [delete: {table: payers, key: [params.n - 1]}]}
  issue:
    private: true
    params: {n: int, net: decimal}
    steps:
      - insert: {table: bills, row: {n: params.n, gross: with_vat(params.net)}, as: bill}
    return: bill.number
  visit:
    private: true
    params: {number: int}
    steps:
      - upsert:
          table: rounds
          key: [tx.due]
          set: {revision: tx.revision, calls: "row == null ? 1 : row.calls + 1", total: "params.number + (row == null ? 0 : row.total)"}`,
	schedules: `
  visits: {every: 3s, over: bills, call: visit, params: {number: row.number}, missed: latest}`,
}

func netCents(n int) int { return 37*n + 50 }

func euros(cents int) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

// bill sends the next transaction, after a dry run that must leave nothing behind.
func (t *featureTrial) bill(ctx context.Context, cl *client.Client) error {
	n := t.sent.billed
	t.sent.billed++
	doc, id := fmt.Appendf(nil, `{"procedure":"bill","params":{"n":%d,"net":%q}}`, n, euros(netCents(n))), client.NewID()
	if _, err := cl.DryRun(ctx, t.group, doc, client.DryRunOptions{}); unlessTemporary(err) != nil {
		return err
	}
	return persist(ctx, featurePause, func() error {
		_, err := cl.Transact(ctx, t.group, doc, id)
		if client.HasCode(err, "declined") {
			return nil
		}
		return err
	})
}

// checkBills checks the rows that the given number of transactions must leave.
func checkBills(rows map[string][]featureRow, sent int) check.Results {
	var bills, debts []string
	for n := range sent {
		if n%4 != 3 {
			bills = append(bills, fmt.Sprintf("bill %d of payer %d over %s", len(bills)+1, n, euros((netCents(n)*119+50)/100)))
		}
		if n%4 != 3 && (n%4 != 0 || n == sent-1) {
			debts = append(debts, fmt.Sprintf("the debt of payer %d from bill %d", n, len(bills)))
		}
	}
	numbered := sameRows(rows["bills"], bills, func(r featureRow) string { return fmt.Sprintf("bill %d of payer %d over %s", r.Number, r.N, r.Gross) })
	cascaded := sameRows(rows["debts"], debts, func(r featureRow) string { return fmt.Sprintf("the debt of payer %d from bill %d", r.N, r.Bill) })
	return check.Results{
		numbered.Result("bills_numbered", "%d bills of %d transactions", len(bills), sent),
		cascaded.Result("deletes_cascaded", "%d debts are left", len(debts)),
		checkRounds(rows["rounds"], rows["bills"]),
	}
}

// sameRows finds the first row that differs from its description.
func sameRows(rows []featureRow, want []string, describe func(featureRow) string) (f check.Finding) {
	for i, r := range rows[:min(len(rows), len(want))] {
		if got := describe(r); got != want[i] {
			f.Add("there is %s instead of %s", got, want[i])
			break
		}
	}
	if len(rows) != len(want) || len(want) == 0 {
		f.Add("there are %d rows instead of %d", len(rows), len(want))
	}
	return f
}

// checkRounds checks that each run over the bills called the numbers from 1 on, each once. The pause may
// have stopped the last run. Every other one must reach the bills that are older than the run before it.
func checkRounds(rounds, bills []featureRow) check.Result {
	var f check.Finding
	calls := 0
	for i, r := range rounds {
		if calls += r.Calls; r.Total != r.Calls*(r.Calls+1)/2 {
			f.Add("the run due at %v made %d calls, whose numbers add up to %d", r.Due, r.Calls, r.Total)
		}
		if i > 0 && i < len(rounds)-1 && slices.ContainsFunc(bills, func(b featureRow) bool { return b.Number > r.Calls && b.Revision < rounds[i-1].Revision }) {
			f.Add("the run due at %v ended early, after %d calls", r.Due, r.Calls)
		}
	}
	if calls == 0 {
		f.Add("no run called a row")
	}
	return f.Result("rows_called_once", "%d calls in %d runs over a table", calls, len(rounds))
}
