package load

import (
	"context"
	"strconv"

	"lockstep/bench/check"
	"lockstep/testdata/bank"
)

// debitProcedure is the counterpart of the bank's deposit.
const debitProcedure = `
  debit:
    params: {id: string, amount: int}
    steps:
      - require: {expr: "params.amount > 0", code: bad_amount}
      - update:  {table: accounts, key: ["params.id"], set: {balance: "row.balance - params.amount"}, as: account}
    return: "account.balance"
`

// acrossTransfers is one group's share of the workload across. The groups form a ring: each
// coordinates the transfers from its own accounts to those of the next group.
type acrossTransfers struct {
	*transfers
	own            *Group
	previous, next *acrossTransfers
}

func makeAcrossTransfers(cfg *Options) workload {
	return &acrossTransfers{transfers: makeTransfers(cfg).(*transfers)}
}

// formRing connects groups that have the workload across.
func formRing(groups []*Group) {
	for i, g := range groups {
		a, next := g.load.(*acrossTransfers), groups[(i+1)%len(groups)].load.(*acrossTransfers)
		a.own, a.next, next.previous = g, next, a
		a.seed = hash(a.seed, i, 0) // otherwise, all groups would draw the same transfers
	}
}

func (a *acrossTransfers) schema() string { return bank.Schema + debitProcedure }

func (a *acrossTransfers) appendDocument(dst []byte, worker, number int) []byte {
	d := a.draw(worker, number)
	dst = a.appendID(append(dst, `{"id":"`...), worker, number)
	dst = a.appendPart(append(dst, `","parts":[`...), "debit", d.From, d.Amount)
	dst = a.next.appendPart(append(dst, ','), "deposit", d.To, d.Amount)
	return append(dst, `]}`...)
}

func (a *acrossTransfers) appendPart(dst []byte, procedure string, account int, amount int64) []byte {
	dst = append(append(dst, `{"group":"`...), a.own.Name...)
	dst = append(append(dst, `","procedure":"`...), procedure...)
	dst = a.appendAccount(append(dst, `","params":{"id":"`...), account)
	dst = strconv.AppendInt(append(dst, `","amount":`...), amount, 10)
	return append(dst, `}}`...)
}

// check compares the group's balances with the acknowledged transfers from it and to it. If that
// holds in every group, no money is missing.
func (a *acrossTransfers) check(ctx context.Context, g *Group, b book) (check.Results, error) {
	balances, err := readBalances(ctx, g.cluster, g.Name, a.transfers)
	if err != nil {
		return nil, err
	}
	change := make([]int64, a.accounts)
	sent := a.eachCommitted(b, func(d Transfer) { change[d.From] -= d.Amount })
	received := a.previous.eachCommitted(a.previous.own.Pool.book(), func(d Transfer) { change[d.To] += d.Amount })
	var f check.Finding
	for i, balance := range balances {
		if want := FirstBalance + change[i]; balance != want {
			f.Add("account %d has %d, but the acknowledged transfers give %d", i, balance, want)
		}
	}
	if len(balances) != a.accounts {
		f.Add("%d accounts were created, but %d exist", a.accounts, len(balances))
	}
	return check.Results{f.Result("balances_as_acknowledged", "%d transfers sent, %d received", sent, received)}, nil
}

// eachCommitted calls f for every committed transfer, and returns their number.
func (t *transfers) eachCommitted(b book, f func(Transfer)) (count int) {
	b.each(func(worker, number int, a answer) {
		if a.committed() {
			f(t.draw(worker, number))
			count++
		}
	})
	return count
}
