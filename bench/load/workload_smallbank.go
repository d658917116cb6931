package load

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/testdata/bank"
)

// example contains documents of a generator in testdata that doesn't depend on answers. Each
// document is the first one that the generator makes from its own seed.
type example struct {
	run  string
	seed uint64
	next func(seed uint64) string
}

func (e example) appendID(dst []byte, worker, number int) []byte {
	return appendNumbers(dst, e.run, worker, number)
}

func (e example) appendDocument(dst []byte, worker, number int) []byte {
	return appendWithID(dst, e.appendID(nil, worker, number), e.next(hash(e.seed, worker, number)))
}

// smallBank is the SmallBank workload. It has few customers, so the order of transactions matters:
// the acknowledged transactions, replayed in the order of their revisions, must give each outcome
// and every balance.
type smallBank struct {
	example
	customers int
	opening   *accounts // balances before the first transaction
}

func makeSmallBank(cfg *Options) workload {
	s := &smallBank{customers: cfg.Size}
	s.example = example{NewRun(), cfg.Seed, func(seed uint64) string { return s.draw(seed).Document() }}
	return s
}

func (s *smallBank) draw(seed uint64) bank.Call { return bank.NewTraffic(seed, s.customers).Draw() }

func (s *smallBank) schema() string { return bank.Schema }

// smallBankBatch is the number of transactions in a request that loads data; each has a hundred
// customers.
const smallBankBatch = 10

func (s *smallBank) fill(ctx context.Context, g *Group) error {
	documents := bank.Load(s.seed, s.customers)
	s.opening = newAccounts(s.customers)
	for _, doc := range documents {
		var load struct {
			Params struct {
				Customers []struct{ ID, Savings, Checking int }
			}
		}
		if err := json.Unmarshal([]byte(doc), &load); err != nil {
			return fmt.Errorf("reading the customers: %w", err)
		}
		for _, c := range load.Params.Customers {
			s.opening.savings[c.ID], s.opening.checking[c.ID] = c.Savings, c.Checking
		}
	}
	return listed("customers", s.run, documents, smallBankBatch).send(ctx, g.servers, g.progress)
}

// accounts contains the balances by customer, from 1.
type accounts struct{ savings, checking []int }

func newAccounts(customers int) *accounts {
	return &accounts{make([]int, customers+1), make([]int, customers+1)}
}

// apply does the same as the schema's procedures; false: aborted.
func (a *accounts) apply(c bank.Call) bool {
	one, other := c.One, c.Other
	switch c.Procedure {
	case "deposit_checking":
		a.checking[one] += c.Amount
	case "transact_savings":
		if a.savings[one]+c.Amount < 0 {
			return false
		}
		a.savings[one] += c.Amount
	case "amalgamate":
		a.checking[other] += a.savings[one] + a.checking[one]
		a.savings[one], a.checking[one] = 0, 0
	case "write_check":
		if a.savings[one]+a.checking[one] < c.Amount {
			a.checking[one] -= 1_00
		}
		a.checking[one] -= c.Amount
	case "send_payment":
		if a.checking[one] < c.Amount {
			return false
		}
		a.checking[one] -= c.Amount
		a.checking[other] += c.Amount
	}
	return true
}

func (s *smallBank) check(ctx context.Context, g *Group, b book) (check.Results, error) {
	now := newAccounts(s.customers)
	for table, balances := range map[string][]int{"savings": now.savings, "checking": now.checking} {
		err := cluster.EachRow(ctx, g.cluster, g.Name, table, func(row struct{ ID, Balance int }) {
			if row.ID > 0 && row.ID < len(balances) {
				balances[row.ID] = row.Balance
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return check.Results{s.replay(b, now)}, nil
}

// replay executes the acknowledged transactions in the order of their revisions.
func (s *smallBank) replay(b book, now *accounts) check.Result {
	var f check.Finding
	held := &accounts{slices.Clone(s.opening.savings), slices.Clone(s.opening.checking)}
	for _, d := range b.ordered() {
		c := s.draw(hash(s.seed, d.worker, d.number))
		if done := held.apply(c); done != d.answer.committed() {
			f.Add("%s of customer %d was %s, but not in the replay", c.Procedure, c.One, d.answer)
		}
	}
	var sum int
	for i := range held.savings {
		if held.savings[i] != now.savings[i] || held.checking[i] != now.checking[i] {
			f.Add("customer %d has %d and %d, but the replay gives %d and %d", i, now.savings[i], now.checking[i], held.savings[i], held.checking[i])
		}
		sum += now.savings[i] + now.checking[i]
	}
	return f.Result("balances_replayed", "%d transactions in the order of their revisions, %d customers, sum %d", b.size(), s.customers, sum)
}
