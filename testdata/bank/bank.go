// Package bank is the introductory example: accounts and transfers. It also contains SmallBank, a
// benchmark whose customers have a savings and a checking account (Alomari, Cahill, Fekete, Röhm:
// The Cost of Serializability on Platforms That Use Snapshot Isolation, ICDE 2008). lockstep dev
// and the tests use its schema.
package bank

import (
	_ "embed" // for Schema
	"fmt"
	"math/rand/v2"

	"lockstep/testdata/call"
)

// Schema is the example's schema document, YAML.
//
//go:embed schema.yaml
var Schema string

// SmallBank's initial balances and hot spot. Money is in cents.
const (
	minBalance = 10_000_00
	maxBalance = 50_000_00
	hotShare   = 0.9 // share of picks that go to the hot spot
	hotSpot    = 100 // customers in the hot spot
	perLoad    = 100 // customers that one transaction of Load opens
)

// Name returns a customer's name. Numbers start at 1.
func Name(number int) string { return fmt.Sprintf("customer-%06d", number) }

// Load returns the transactions that create SmallBank's customers. The seed determines the
// balances.
func Load(seed uint64, customers int) []string {
	rng := call.Rand(seed)
	var documents []string
	for first := 1; first <= customers; first += perLoad {
		var batch []call.Params
		for n := first; n < min(first+perLoad, customers+1); n++ {
			batch = append(batch, call.Params{
				"id": n, "name": Name(n),
				"savings":  minBalance + rng.IntN(maxBalance-minBalance+1),
				"checking": minBalance + rng.IntN(maxBalance-minBalance+1),
			})
		}
		documents = append(documents, call.Procedure("open_customers", call.Params{"customers": batch}))
	}
	return documents
}

// Traffic generates SmallBank's transactions.
type Traffic struct {
	rng       *rand.Rand
	customers int
}

// NewTraffic returns a seeded generator. It needs at least two customers.
func NewTraffic(seed uint64, customers int) *Traffic {
	return &Traffic{rng: call.Rand(seed), customers: customers}
}

// Next returns the next transaction.
func (t *Traffic) Next() string { return t.Draw().Document() }

// Call is one of SmallBank's transactions.
type Call struct {
	Procedure  string
	One, Other int // customers; only amalgamate and send_payment use Other
	Amount     int
}

// Draw picks the next call. A quarter are send_payment; the other five procedures are equally
// likely.
func (t *Traffic) Draw() Call {
	one, other := t.pair()
	switch n := t.rng.IntN(100); {
	case n < 15:
		return Call{Procedure: "customer_balance", One: one}
	case n < 30:
		return Call{Procedure: "deposit_checking", One: one, Amount: 1_30}
	case n < 45:
		return Call{Procedure: "transact_savings", One: one, Amount: t.sign() * 20_20}
	case n < 60:
		return Call{Procedure: "amalgamate", One: one, Other: other}
	case n < 75:
		return Call{Procedure: "write_check", One: one, Amount: 5_00}
	}
	return Call{Procedure: "send_payment", One: one, Other: other, Amount: 5_00}
}

// Document returns the call as a client posts it.
func (c Call) Document() string {
	params := call.Params{"name": Name(c.One)}
	if c.Other != 0 {
		params = call.Params{"from": Name(c.One), "to": Name(c.Other)}
	}
	if c.Amount != 0 {
		params["amount"] = c.Amount
	}
	return call.Procedure(c.Procedure, params)
}

// pair picks two different customers.
func (t *Traffic) pair() (one, other int) {
	one, other = t.customer(), t.customer()
	for one == other {
		other = t.customer()
	}
	return one, other
}

func (t *Traffic) customer() int {
	if t.rng.Float64() < hotShare {
		return 1 + t.rng.IntN(min(hotSpot, t.customers))
	}
	return 1 + t.rng.IntN(t.customers)
}

func (t *Traffic) sign() int { return 1 - 2*t.rng.IntN(2) }
