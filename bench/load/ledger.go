package load

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// entry is a row of the ledger: one execution of one transfer.
type entry struct {
	id            string
	revision      uint64
	from, to      int // accounts; -1: not of this run
	amount        int64
	fromBalance   int64
	toBalance     int64
	worker, count int // worker and number in the id; -1: not of this run
}

// checkLedger checks that every acknowledged commit left exactly one row, with the acknowledged
// revision and the document's values, and that there are no other rows.
func checkLedger(t *transfers, b book, rows []entry) check.Result {
	var f check.Finding
	seen := make([][]uint64, len(b))
	for i, page := range b {
		seen[i] = make([]uint64, len(page))
	}
	for _, r := range rows {
		was := b.at(r.worker, r.count)
		switch d := t.draw(r.worker, r.count); {
		case r.worker < 0 || r.worker >= len(b) || r.count >= len(b[r.worker]):
			f.Add("%s was never sent, but is in the ledger at revision %d", r.id, r.revision)
			continue
		case seen[r.worker][r.count] != 0:
			f.Add("%s was executed twice, at revisions %d and %d", r.id, seen[r.worker][r.count], r.revision)
		case !was.committed():
			f.Add("%s was acknowledged as %s, but is in the ledger at revision %d", r.id, was, r.revision)
		case was.revision() != r.revision:
			f.Add("%s was acknowledged as %s, but is in the ledger at revision %d", r.id, was, r.revision)
		case d.From != r.from || d.To != r.to || d.Amount != r.amount:
			f.Add("%s had to move %d from %d to %d, but moved %d from %d to %d", r.id, d.Amount, d.From, d.To, r.amount, r.from, r.to)
		}
		seen[r.worker][r.count] = r.revision
	}
	b.each(func(worker, number int, a answer) {
		if a.committed() && seen[worker][number] == 0 {
			f.Add("%s was acknowledged as %s, but is not in the ledger", t.appendID(nil, worker, number), a)
		}
	})
	return f.Result("committed_once", "%d rows in the ledger", len(rows))
}

// checkReplay checks that the ledger, replayed in the order of the revisions, gives the balances
// that each transfer saw, and the current ones.
func checkReplay(t *transfers, rows []entry, balances []int64) check.Result {
	var f check.Finding
	ordered := slices.Clone(rows)
	slices.SortFunc(ordered, func(a, b entry) int { return cmp.Compare(a.revision, b.revision) })
	held := make([]int64, t.accounts)
	for i := range held {
		held[i] = FirstBalance
	}
	for i, r := range ordered {
		if i > 0 && ordered[i-1].revision == r.revision {
			f.Add("%s and %s both have revision %d", ordered[i-1].id, r.id, r.revision)
		}
		if r.from < 0 || r.to < 0 {
			f.Add("%s moved money of accounts that don't belong to this run", r.id)
			continue
		}
		held[r.from] -= r.amount
		held[r.to] += r.amount
		if held[r.from] != r.fromBalance || held[r.to] != r.toBalance {
			f.Add("%s at revision %d left %d and %d, but the replay gives %d and %d", r.id, r.revision, r.fromBalance, r.toBalance, held[r.from], held[r.to])
		}
	}
	for i := range min(len(held), len(balances)) {
		if held[i] != balances[i] {
			f.Add("account %d has %d, but the replay gives %d", i, balances[i], held[i])
		}
	}
	if len(balances) != len(held) {
		f.Add("%d accounts were created, but %d exist", len(held), len(balances))
	}
	return f.Result("balances_replayed", "%d rows on %d accounts", len(rows), len(held))
}

// readBalances reads the accounts of the run. If some are missing, the result is shorter, and the
// checks report it.
func readBalances(ctx context.Context, c *cluster.Cluster, group string, t *transfers) ([]int64, error) {
	balances := make([]int64, t.accounts)
	found := 0
	_, _, err := cluster.EachRawRow(ctx, c, group, "accounts", func(raw json.RawMessage) error {
		var row struct {
			ID      string      `json:"id"`
			Balance json.Number `json:"balance"`
		}
		if err := json.Unmarshal(raw, &row); err != nil {
			return err
		}
		i, ok := t.parseAccount(row.ID)
		if !ok {
			return nil // another run's
		}
		found++
		var err error
		balances[i], err = row.Balance.Int64()
		return err
	})
	return balances[:min(found, len(balances))], err
}

// readLedger reads the ledger. quiet reports whether no transaction was executed meanwhile.
func readLedger(ctx context.Context, c *cluster.Cluster, group string, t *transfers) (rows []entry, quiet bool, err error) {
	first, last, err := cluster.EachRawRow(ctx, c, group, "ledger", func(raw json.RawMessage) error {
		var row struct {
			ID            string `json:"id"`
			Revision      uint64 `json:"revision"`
			Source        string `json:"source"`
			Target        string `json:"target"`
			Amount        int64  `json:"amount"`
			SourceBalance int64  `json:"source_balance"`
			TargetBalance int64  `json:"target_balance"`
		}
		if err := client.Unmarshal(raw, &row); err != nil {
			return err
		}
		e := entry{
			id: row.ID, revision: row.Revision, amount: row.Amount, worker: -1, count: -1, from: -1, to: -1,
			fromBalance: row.SourceBalance, toBalance: row.TargetBalance,
		}
		if worker, number, ok := t.parseID(row.ID); ok {
			e.worker, e.count = worker, number
		}
		if i, ok := t.parseAccount(row.Source); ok {
			e.from = i
		}
		if i, ok := t.parseAccount(row.Target); ok {
			e.to = i
		}
		rows = append(rows, e)
		return nil
	})
	return rows, first == last, err
}
