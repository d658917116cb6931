package trial

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

const (
	// payers move money between the wallets. There are few in each group, so that payments conflict.
	payers  = 4
	wallets = 8
	// paymentPause and totalPause leave most of the machine to the storm's other clients.
	paymentPause = 20 * time.Millisecond
	totalPause   = 200 * time.Millisecond
	// paymentHold is so short that faults make commits race with the deadline.
	paymentHold = time.Second
)

// payments runs clients that move money across groups, and one that reads the total. The groups
// must have trialSchema.
type payments struct {
	cluster *cluster.Cluster
	groups  []string
	run     string
	seed    uint64

	mu       sync.Mutex
	answered []payment
	totals   int // consistent reads
	// The findings are wrong totals, and committed parts that a later read didn't see.
	unbalanced, unseen check.Finding
}

// payment is a transaction across groups. The amounts of its legs add up to 0.
type payment struct {
	id, coordinator string
	legs            []leg
	ending          ending
	outcome         string // paid, or the code of the abort
}

const paid = "committed"

// leg is a payment's part in one group.
type leg struct {
	group          string
	wallet, amount int64
}

// ending is what a payer does about the decision.
type ending int

const (
	withoutHold ending = iota
	commitHold
	abortHold
	abandonHold
)

// prepare creates the wallets.
func (p *payments) prepare(ctx context.Context) error {
	for _, group := range p.groups {
		for wallet := range wallets {
			doc := fmt.Appendf(nil, `{"steps":[{"insert":{"table":"wallets","row":{"id":%d,"balance":%d}}}]}`, wallet, load.FirstBalance)
			if _, err := p.cluster.Client().Transact(ctx, group, doc, ""); err != nil {
				return fmt.Errorf("creating the wallets of %s: %w", group, err)
			}
		}
	}
	return nil
}

// work runs all clients until stop closes. Every payment has an outcome then.
func (p *payments) work(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	for number := range payers + 1 {
		step, pause := p.pay, paymentPause
		if number == payers {
			step, pause = p.readTotal, totalPause
		}
		g.Go(func() error {
			cl, err := clientAt(p.cluster, number)
			if err != nil {
				return err
			}
			defer cl.Close()
			random := rand.New(rand.NewPCG(p.seed, 0xac7055+uint64(number)))
			for n := 0; await.Sleep(ctx, pause); n++ {
				id := fmt.Sprintf("%s-p%d-%d", p.run, number, n)
				if err := step(ctx, cl, id, random); err != nil {
					return fmt.Errorf("the transaction %s across groups: %w", id, err)
				}
				if harness.Stopped(stop) {
					return nil
				}
			}
			return context.Cause(ctx)
		})
	}
	return g.Wait()
}

// draw returns a payment over two or more groups. Its coordinator need not be one of them.
func (p *payments) draw(id string, random *rand.Rand) payment {
	pay := payment{id: id, coordinator: p.groups[random.IntN(len(p.groups))]}
	amount := 1 + random.Int64N(load.MaxAmount)
	if random.IntN(10) == 0 {
		amount += p.total() // the last part aborts
	}
	for _, i := range random.Perm(len(p.groups))[:2+random.IntN(len(p.groups)-1)] {
		pay.legs = append(pay.legs, leg{p.groups[i], random.Int64N(wallets), amount})
	}
	last := len(pay.legs) - 1
	pay.legs[last].amount *= -int64(last)
	switch n := random.IntN(100); {
	case n < 15:
		pay.ending = commitHold
	case n < 20:
		pay.ending = abortHold
	case n < 21:
		pay.ending = abandonHold
	}
	return pay
}

// transaction returns the request. In half of them, later parts use the first one's result.
func (pay *payment) transaction() client.Across {
	t := client.Across{ID: pay.id}
	if pay.ending != withoutHold {
		t.Hold = paymentHold
	}
	for i, l := range pay.legs {
		params := map[string]any{"payment": pay.id, "wallet": l.wallet}
		part := client.Part{Group: l.group, Procedure: "pay", Params: params, As: fmt.Sprint("leg", i)}
		if first := pay.legs[0].amount; i > 0 && first%2 == 0 {
			part.With = map[string]string{"amount": fmt.Sprintf("leg0.amount * %d", l.amount/first)}
		} else {
			params["amount"] = l.amount
		}
		t.Parts = append(t.Parts, part)
	}
	return t
}

// pay sends a payment until it has an outcome.
func (p *payments) pay(ctx context.Context, cl *client.Client, id string, random *rand.Rand) error {
	pay := p.draw(id, random)
	for began := time.Now(); ; {
		err := pay.attempt(ctx, cl)
		if pay.outcome != "" {
			break
		}
		if err != nil && !temporary(err) {
			return err
		}
		if time.Since(began) > cluster.Patience {
			return errors.Join(fmt.Errorf("no outcome within %v", cluster.Patience), err)
		}
		if !await.Sleep(ctx, totalPause) {
			return context.Cause(ctx)
		}
	}
	p.mu.Lock()
	p.answered = append(p.answered, pay)
	p.mu.Unlock()
	if pay.outcome != paid {
		return nil
	}
	return p.readBack(ctx, cl, id, pay.legs[random.IntN(len(pay.legs))].group)
}

// attempt sends the payment, and its decision if it is held. It sets the outcome if there is one.
func (pay *payment) attempt(ctx context.Context, cl *client.Client) error {
	o, err := cl.TransactAcross(ctx, pay.coordinator, pay.transaction())
	switch {
	case err != nil || o.Status != "prepared":
	case pay.ending == commitHold:
		o, err = cl.Commit(ctx, pay.coordinator, pay.id)
	case pay.ending == abortHold:
		_, err = cl.Abort(ctx, pay.coordinator, pay.id) // the next attempt must report it
	}
	var problem *client.Problem
	switch {
	case err == nil && o.Status == paid:
		pay.outcome = paid
	case errors.As(err, &problem) && slices.Contains([]string{"overdraft", "hold_expired", "aborted_by_caller"}, problem.Code):
		pay.outcome = problem.Code
	}
	return err
}

// readBack looks for a committed payment with a linearizable read of one group.
func (p *payments) readBack(ctx context.Context, cl *client.Client, id, group string) error {
	r, err := cl.Query(ctx, group, fmt.Appendf(nil, `{"procedure":"count_legs","params":{"payment":%q}}`, id), client.ReadOptions{})
	if err != nil {
		return unlessTemporary(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if string(r.Result) == "0" {
		p.unseen.Add("%s was acknowledged, but a later read of %s at revision %d didn't see it", id, group, r.Revision)
	}
	return nil
}

func (p *payments) total() int64 { return int64(len(p.groups)) * wallets * load.FirstBalance }

// readTotal scans the wallets of all groups in one transaction.
func (p *payments) readTotal(ctx context.Context, cl *client.Client, id string, random *rand.Rand) error {
	t := client.Across{ID: id}
	for _, group := range p.groups {
		t.Parts = append(t.Parts, client.Part{Group: group, Procedure: "wallet_balances"})
	}
	o, err := cl.TransactAcross(ctx, p.groups[random.IntN(len(p.groups))], t)
	if err != nil {
		return unlessTemporary(err)
	}
	var sum int64
	for _, part := range o.Parts {
		var balances []int64
		if err := client.Unmarshal(part.Result, &balances); err != nil {
			return fmt.Errorf("reading the balances of %s: %w", part.Group, err)
		}
		for _, b := range balances {
			sum += b
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.totals++; sum != p.total() {
		p.unbalanced.Add("%s read a total of %d", id, sum)
	}
	return nil
}

// doubtTime is how long a healthy cluster may take to end the transactions that clients have left.
// It is well above their deadlines.
const doubtTime = 30 * time.Second

// check runs the checks of the payments, after the clients have stopped.
func (p *payments) check(ctx context.Context) (check.Results, error) {
	resolved := p.checkNoDoubt(ctx)
	var f check.Finding
	for _, group := range p.groups {
		if err := p.compare(ctx, p.cluster, group, &f); err != nil {
			return nil, err
		}
	}
	outcomes := map[string]int{}
	for _, pay := range p.answered {
		outcomes[pay.outcome]++
		if pay.outcome == paid && (pay.ending == abortHold || pay.ending == abandonHold) {
			f.Add("%s was held, and committed without a request to do so", pay.id)
		}
	}
	if outcomes[paid] == 0 {
		f.Add("no payment committed")
	}
	if p.totals == 0 {
		p.unbalanced.Add("no consistent read was answered")
	}
	return check.Results{
		resolved,
		f.Result("across_atomic", "%d payments committed, %d aborted by a part, %d by the caller, %d expired",
			outcomes[paid], outcomes["overdraft"], outcomes["aborted_by_caller"], outcomes["hold_expired"]),
		p.unbalanced.Result("across_total", "%d consistent reads of %d groups that hold %d", p.totals, len(p.groups), p.total()),
		p.unseen.Result("across_visible", "a read follows each committed payment"),
	}, nil
}

// checkNoDoubt waits until the cluster's status lists no transaction in doubt.
func (p *payments) checkNoDoubt(ctx context.Context) check.Result {
	began := time.Now()
	var f check.Finding
	err := harness.Await(ctx, doubtTime, "nothing is in doubt", func(ctx context.Context) error {
		s, err := p.cluster.Client().Status(ctx)
		if err == nil && len(s.InDoubt) > 0 {
			d := s.InDoubt[0]
			err = fmt.Errorf("%d are left, such as %s of %s, which is %s in %s", len(s.InDoubt), d.ID, d.Coordinator, d.Status, d.Group)
		}
		return err
	})
	if err != nil {
		f.Add("%v", err)
	}
	return f.Result("across_resolved", "waited %.1f s for transactions in doubt", time.Since(began).Seconds())
}

// compare checks that a group has each leg of the committed payments once, no other legs, and the
// balances that follow from them.
func (p *payments) compare(ctx context.Context, c *cluster.Cluster, group string, f *check.Finding) error {
	type legRow struct {
		Payment        string
		Wallet, Amount int64
	}
	stored := map[string][]leg{}
	err := cluster.EachRow(ctx, c, group, "legs", func(r legRow) { stored[r.Payment] = append(stored[r.Payment], leg{group, r.Wallet, r.Amount}) })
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
			f.Add("%s ended as %s, but %s has the legs %v instead of %v", pay.id, pay.outcome, group, stored[pay.id], want)
		}
	}
	return cluster.EachRow(ctx, c, group, "wallets", func(w struct{ ID, Balance int64 }) {
		if want := load.FirstBalance + change[w.ID]; w.Balance != want {
			f.Add("wallet %d of %s has %d, but the acknowledged payments give %d", w.ID, group, w.Balance, want)
		}
	})
}
