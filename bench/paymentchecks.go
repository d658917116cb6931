package bench

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// doubtTime is how long a healthy cluster may take to end the transactions that clients have left.
// It is well above their deadlines.
const doubtTime = 30 * time.Second

// check runs the checks of the payments, after the clients have stopped.
func (p *payments) check(ctx context.Context) (Checks, error) {
	resolved := p.checkNoDoubt(ctx)
	var f finding
	for _, group := range p.groups {
		if err := p.compare(ctx, group, &f); err != nil {
			return nil, err
		}
	}
	outcomes := map[string]int{}
	for _, pay := range p.answered {
		outcomes[pay.outcome]++
		if pay.outcome == paid && (pay.ending == abortHold || pay.ending == abandonHold) {
			f.add("%s was held, and committed without a request to do so", pay.id)
		}
	}
	if outcomes[paid] == 0 {
		f.add("no payment committed")
	}
	if p.totals == 0 {
		p.unbalanced.add("no consistent read was answered")
	}
	return Checks{
		resolved,
		f.check("across_atomic", "%d payments committed, %d aborted by a part, %d by the caller, %d expired",
			outcomes[paid], outcomes["overdraft"], outcomes["aborted_by_caller"], outcomes["hold_expired"]),
		p.unbalanced.check("across_total", "%d consistent reads of %d groups that hold %d", p.totals, len(p.groups), p.total()),
		p.unseen.check("across_visible", "a read follows each committed payment"),
	}, nil
}

// checkNoDoubt waits until the cluster's status lists no transaction in doubt.
func (p *payments) checkNoDoubt(ctx context.Context) Check {
	ctx, cancel := context.WithTimeout(ctx, doubtTime)
	defer cancel()
	began := time.Now()
	var f finding
	err := poll(ctx, "nothing is in doubt", func(ctx context.Context) error {
		s, err := p.cluster.Client().Status(ctx)
		if err == nil && len(s.InDoubt) > 0 {
			d := s.InDoubt[0]
			err = fmt.Errorf("%d are left, such as %s of %s, which is %s in %s", len(s.InDoubt), d.ID, d.Coordinator, d.Status, d.Group)
		}
		return err
	})
	if err != nil {
		f.add("%v", err)
	}
	return f.check("across_resolved", "waited %.1f s for transactions in doubt", time.Since(began).Seconds())
}

// compare checks that a group has each leg of the committed payments once, no other legs, and the
// balances that follow from them.
func (p *payments) compare(ctx context.Context, group string, f *finding) error {
	type legRow struct {
		Payment        string
		Wallet, Amount int64
	}
	stored := map[string][]leg{}
	err := eachOf(ctx, p.cluster, group, "legs", func(r legRow) { stored[r.Payment] = append(stored[r.Payment], leg{group, r.Wallet, r.Amount}) })
	if err != nil {
		return err
	}
	change := map[int64]int64{}
	for _, pay := range p.answered {
		var want []leg
		for _, l := range pay.legs {
			if pay.outcome == paid && l.group == group {
				want = append(want, l)
				change[l.wallet] += l.amount
			}
		}
		if !slices.Equal(stored[pay.id], want) {
			f.add("%s ended as %s, but %s has the legs %v instead of %v", pay.id, pay.outcome, group, stored[pay.id], want)
		}
	}
	return eachOf(ctx, p.cluster, group, "wallets", func(w struct{ ID, Balance int64 }) {
		if want := firstBalance + change[w.ID]; w.Balance != want {
			f.add("wallet %d of %s has %d, but the acknowledged payments give %d", w.ID, group, w.Balance, want)
		}
	})
}
