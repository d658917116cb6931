package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"lockstep/router/client"
)

// wealth holds each owner's total balance, derived from the bank's change feed. The feed position
// is written in the same transaction, so nothing counts twice if the consumer is killed.
const wealth = `
tables:
  cursors: {columns: {feed: {type: string}, revision: {type: int}}, key: [feed]}
  owners: {columns: {name: {type: string}, money: {type: int}}, key: [name]}
procedures:
  take:
    params: {revision: int, moves: [{owner: string, by: int}]}
    steps:
      - get: {table: cursors, key: ["'bank'"], as: cursor, optional: true}
      - require: {expr: "cursor == null || cursor.revision < params.revision", code: taken}
      - upsert: {table: cursors, row: {feed: "'bank'", revision: "params.revision"}}
      - each:
          in: "params.moves"
          as: m
          do: [{upsert: {table: owners, key: ["m.owner"], set: {money: "row == null ? m.by : row.money + m.by"}}}]
`

// This change feed consumer stores its position with its results, so it can be killed at any time.
func Example_changes() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, stop, err := serveBank(ctx)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer stop()
	if _, err := c.CreateGroup(ctx, client.Group{Name: "reports", Nodes: []string{"n1"}}); err != nil {
		fmt.Println(err)
		return
	}
	if _, err := c.PutSchema(ctx, "reports", []byte(wealth), client.SchemaOptions{}); err != nil {
		fmt.Println(err)
		return
	}
	for _, call := range []string{
		`{"procedure": "open", "params": {"id": "a1", "owner": "Ann", "balance": 100}}`,
		`{"procedure": "open", "params": {"id": "a2", "owner": "Ann", "balance": 50}}`,
		`{"procedure": "open", "params": {"id": "b1", "owner": "Bob", "balance": 10}}`,
		`{"procedure": "transfer", "params": {"from": "a1", "to": "b1", "amount": 30}}`,
	} {
		if _, err := c.Transact(ctx, "bank", []byte(call), ""); err != nil {
			fmt.Println(err)
			return
		}
	}
	for range 2 { // the second run has nothing to do
		if err := follow(ctx, c); err != nil {
			fmt.Println(err)
			return
		}
	}
	page, err := c.Rows(ctx, "reports", "owners", client.PageOptions{})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, row := range page.Rows {
		var owner struct {
			Name  string
			Money int64
		}
		if err := json.Unmarshal(row, &owner); err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(owner.Name, owner.Money)
	}
	// Output:
	// Ann 120
	// Bob 40
}

// follow processes the changes since the last run. A real consumer omits Once and keeps running.
func follow(ctx context.Context, c *client.Client) error {
	o := client.ChangesOptions{Once: true, Tables: []string{"accounts"}}
	row, _, err := c.Row(ctx, "reports", "cursors", []string{"bank"}, client.ReadOptions{})
	switch {
	case client.HasCode(err, "not_found"): // first run
	case err != nil:
		return err
	default:
		var cursor struct{ Revision uint64 }
		if err := json.Unmarshal(row, &cursor); err != nil {
			return err
		}
		o.From = cursor.Revision
	}
	for e, err := range c.Changes(ctx, "bank", o) {
		if err != nil {
			return err
		}
		if err := take(ctx, c, e); err != nil {
			return err
		}
	}
	return nil
}

func take(ctx context.Context, c *client.Client, e *client.Event) error {
	type account struct {
		Owner   string
		Balance int64
	}
	type move struct {
		Owner string `json:"owner"`
		By    int64  `json:"by"`
	}
	moves := []move{}
	for _, ch := range e.Changes {
		var before, after account
		if ch.Old != nil && json.Unmarshal(ch.Old, &before) != nil || ch.New != nil && json.Unmarshal(ch.New, &after) != nil {
			return errors.New("an account can't be read")
		}
		moves = append(moves, move{before.Owner, -before.Balance}, move{after.Owner, after.Balance})
	}
	moves = slices.DeleteFunc(moves, func(m move) bool { return m.Owner == "" })
	call, err := json.Marshal(map[string]any{"procedure": "take", "params": map[string]any{"revision": e.Revision, "moves": moves}})
	if err != nil {
		return err
	}
	// The id makes a second attempt at the same event the same transaction.
	_, err = c.Transact(ctx, "reports", call, "bank-"+strconv.FormatUint(e.Revision, 10))
	return err
}
