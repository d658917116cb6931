package load

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
)

const (
	// MaxResend is the most acknowledged transactions that a measuring run sends again at its end.
	// Checking should not take longer than measuring.
	MaxResend = 200_000
	// maxResendSingly replaces it for transactions that need a request each.
	maxResendSingly = 2000
	// resendBatch transactions are sent again in one request.
	resendBatch = 500
)

// resend sends acknowledged transactions again, the same documents with the same ids, and returns
// the new answers; 0 stands for a transaction that was not resent. It resends at most `most`
// transactions, evenly spread over the book.
func resend(ctx context.Context, load documents, s *servers, b book, most int, progress func(string)) (book, error) {
	batch := resendBatch
	switch load.(type) {
	case *acrossTransfers, sqlTransfers:
		batch, most = 1, min(most, maxResendSingly)
	}
	stride := max(1, (b.size()+most-1)/most)
	again := make(book, len(b))
	var tally tally
	var next atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for i := range loadConnections {
		g.Go(func() error {
			w := &worker{load: load, servers: s, node: i % len(s.hosts), tally: &tally}
			for {
				page := int(next.Add(1)) - 1
				if page >= len(b) {
					return nil
				}
				w.number, w.page = page, make([]answer, len(b[page]))
				again[page] = w.page
				if err := w.resend(ctx, b[page], stride, batch); err != nil {
					return err
				}
				progress(fmt.Sprintf("checking that acknowledged ids are found: %d", tally.acknowledged()))
			}
		})
	}
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("sending acknowledged transactions again: %w", err)
	}
	return again, nil
}

// partialDocuments is implemented by documents that cannot all be made again.
type partialDocuments interface {
	has(worker, number int) bool
}

// resend sends every stride-th acknowledged transaction of a page again.
func (w *worker) resend(ctx context.Context, page []answer, stride, batch int) error {
	w.pending = w.pending[:0]
	some, _ := w.load.(partialDocuments)
	for number := 0; number < len(page); number += stride {
		if page[number].definite() && (some == nil || some.has(w.number, number)) {
			w.pending = append(w.pending, waiting{number: number})
		}
		if len(w.pending) == batch {
			if err := w.settle(ctx, time.Now(), batch > 1); err != nil {
				return err
			}
		}
	}
	return w.settle(ctx, time.Now(), batch > 1)
}

// auditBook checks that each transaction has one outcome, and that the cluster still finds it.
func auditBook(ctx context.Context, load documents, s *servers, b book, most int, progress func(string)) (check.Results, error) {
	again, err := resend(ctx, load, s, b, most, progress)
	if err != nil {
		return nil, err
	}
	return check.Results{checkResolved(b), checkRevisions(b), checkFound(b, again)}, nil
}

// checkMoney checks that the total of all balances is unchanged and no account is overdrawn.
func checkMoney(t *transfers, balances []int64) check.Result {
	var f check.Finding
	var sum int64
	for i, b := range balances {
		if b < 0 {
			f.Add("account %d has %d", i, b)
		}
		sum += b
	}
	if len(balances) != t.accounts {
		f.Add("%d accounts were created, but %d exist", t.accounts, len(balances))
	}
	if sum != t.total() {
		f.Add("the sum of all accounts is %d, but must be %d", sum, t.total())
	}
	return f.Result("money_conserved", "%d accounts hold %d", len(balances), sum)
}

// checkResolved checks that every transaction that was sent has an outcome.
func checkResolved(b book) check.Result {
	var f check.Finding
	b.each(func(worker, number int, a answer) {
		if !a.definite() {
			f.Add("transaction %d of connection %d has no outcome", number, worker)
		}
	})
	return f.Result("outcomes_known", "%d transactions", b.size())
}

// checkBalances checks that the balances are the result of the acknowledged transfers, no more and
// no less.
func checkBalances(t *transfers, b book, balances []int64) check.Result {
	want := make([]int64, t.accounts)
	for i := range want {
		want[i] = FirstBalance
	}
	var replayed int
	b.each(func(worker, number int, a answer) {
		if a.committed() {
			d := t.draw(worker, number)
			want[d.From] -= d.Amount
			want[d.To] += d.Amount
			replayed++
		}
	})
	var f check.Finding
	for i := range min(len(want), len(balances)) {
		if want[i] != balances[i] {
			f.Add("account %d has %d, but the acknowledged transfers give %d", i, balances[i], want[i])
		}
	}
	if len(balances) != len(want) {
		f.Add("%d accounts were created, but %d exist", len(want), len(balances))
	}
	return f.Result("balances_as_acknowledged", "%d committed transfers on %d accounts", replayed, len(want))
}

// checkRevisions checks that no two transactions were acknowledged with the same revision.
func checkRevisions(b book) check.Result {
	revisions := make([]uint64, 0, b.size())
	b.each(func(_, _ int, a answer) {
		if a.definite() {
			revisions = append(revisions, a.revision())
		}
	})
	slices.Sort(revisions)
	var f check.Finding
	for i := 1; i < len(revisions); i++ {
		if revisions[i] == revisions[i-1] {
			f.Add("revision %d was acknowledged twice", revisions[i])
		}
	}
	return f.Result("revisions_unique", "%d revisions", len(revisions))
}

// checkFound checks that every acknowledged transaction that was sent again got the same outcome
// again. The second book contains 0 for a transaction that was not resent.
func checkFound(first, again book) check.Result {
	var f check.Finding
	var looked int
	again.each(func(worker, number int, a answer) {
		was := first.at(worker, number)
		if !a.definite() {
			return
		}
		looked++
		if was != a {
			f.Add("transaction %d of connection %d was acknowledged as %s, but is now %s", number, worker, was, a)
		}
	})
	if looked == 0 && first.size() > 0 {
		f.Add("no transaction was sent again")
	}
	return f.Result("acknowledged_found", "%d of %d ids sent again", looked, first.size())
}
