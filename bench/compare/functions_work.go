package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
)

const (
	openingBalance = 1000
	linesPerOrder  = 3
)

// functionsSchema and functionsTables describe the same tables.
const functionsSchema = `
tables:
  accounts: {key: [id], columns: {id: {type: int}, balance: {type: int}}}
  items: {key: [id], columns: {id: {type: int}, free: {type: int}, price: {type: int}}}
  orders: {key: [id], columns: {id: {type: string, default: tx.uuid(0)}, customer: {type: int}}}
  numbered_orders: {key: [id], columns: {id: {type: int, sequence: true}, customer: {type: int}}}
  lines: {key: [of_order, item], columns: {of_order: {type: string}, item: {type: int}, price: {type: int}}}
`

const functionsTables = `
CREATE TABLE accounts (id bigint PRIMARY KEY, balance bigint NOT NULL);
CREATE TABLE items (id bigint PRIMARY KEY, free bigint NOT NULL, price bigint NOT NULL);
CREATE TABLE orders (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), customer bigint NOT NULL);
CREATE TABLE numbered_orders (id bigserial PRIMARY KEY, customer bigint NOT NULL);
CREATE TABLE lines (of_order text, item bigint, price bigint NOT NULL, PRIMARY KEY (of_order, item))`

// roundTrip sends one statement of a transaction, and returns its rows as text.
type roundTrip func(sql string, params ...any) ([][]string, error)

// function is a transaction that both systems run with the same statements. It may run again.
type function func(roundTrip) error

// errDeclined rolls a function back.
var errDeclined = errors.New("the function has declined")

type functionWork struct {
	name   string
	orders bool // each commit adds one
	// draw also returns what the function's commit adds to the sum of id times balance.
	draw func(r *rand.Rand, rows int) (f function, shift int)
}

var functionWorks = []functionWork{
	{name: "transfers", draw: drawTransfer},
	{name: "orders with UUIDs", orders: true, draw: func(r *rand.Rand, rows int) (function, int) { return drawOrder(r, rows, "orders"), 0 }},
	{name: "orders with a sequence", orders: true, draw: func(r *rand.Rand, rows int) (function, int) { return drawOrder(r, rows, "numbered_orders"), 0 }},
}

func drawTransfer(r *rand.Rand, accounts int) (f function, shift int) {
	from := r.IntN(accounts)
	to := (from + 1 + r.IntN(accounts-1)) % accounts
	amount := 1 + r.IntN(10)
	return func(send roundTrip) error {
		rows, err := send("select id, balance from accounts where id in ($1, $2)", from, to)
		if err != nil {
			return err
		}
		balances := map[string]int{}
		for _, row := range rows {
			if balances[row[0]], err = strconv.Atoi(row[1]); err != nil {
				return err
			}
		}
		if balances[strconv.Itoa(from)] < amount {
			return errDeclined
		}
		balances[strconv.Itoa(from)] -= amount
		balances[strconv.Itoa(to)] += amount
		for _, id := range []int{min(from, to), max(from, to)} { // in another order, PostgreSQL could deadlock
			if _, err := send("update accounts set balance = $1 where id = $2", balances[strconv.Itoa(id)], id); err != nil {
				return err
			}
		}
		return nil
	}, amount * (to - from)
}

func drawOrder(r *rand.Rand, items int, table string) function {
	customer, first := r.IntN(items), r.IntN(items-linesPerOrder+1)
	return func(send roundTrip) error {
		order, err := send("insert into "+table+" (customer) values ($1) returning id", customer)
		if err != nil {
			return err
		}
		stock, err := send("select id, free, price from items where id in ($1, $2, $3)", first, first+1, first+2)
		if err != nil {
			return err
		}
		if len(stock) != linesPerOrder {
			return fmt.Errorf("found %d of %d items", len(stock), linesPerOrder)
		}
		params := []any{order[0][0]}
		for _, item := range stock {
			if item[1] == "0" {
				return errDeclined
			}
			params = append(params, item[0], item[2])
		}
		_, err = send("insert into lines (of_order, item, price) values ($1, $2, $3), ($1, $4, $5), ($1, $6, $7)", params...)
		return err
	}
}

// functionSystem runs functions until they commit, decline or give up.
type functionSystem interface {
	run(ctx context.Context, caller int, f function) (committed bool, attempts int, err error)
	// read returns the only row of a query. It may read more than a transaction.
	read(ctx context.Context, sql string) ([]string, error)
}

// loadFunctions creates as many accounts as items.
func loadFunctions(ctx context.Context, s functionSystem, rows int) error {
	const perTransaction = 1000
	for first := 0; first < rows; first += perTransaction {
		series := fmt.Sprintf("from generate_series(%d, %d) as value", first, min(first+perTransaction, rows)-1)
		_, _, err := s.run(ctx, 0, func(send roundTrip) error {
			if _, err := send(fmt.Sprintf("insert into accounts (id, balance) select value, %d %s", openingBalance, series)); err != nil {
				return err
			}
			_, err := send("insert into items (id, free, price) select value, 5, 100 + value % 900 " + series)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

const functionTotals = `select (select cast(sum(balance) as bigint) from accounts), (select cast(sum(id * balance) as bigint) from accounts),
	(select count(*) from orders) + (select count(*) from numbered_orders), (select count(*) from lines)`
