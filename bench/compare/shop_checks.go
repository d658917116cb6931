package compare

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"lockstep/bench/check"
	"lockstep/testdata/shop"
)

// playedCalls is the length of the sequence that both systems must answer alike. One call in 25 is of each
// rare kind, and one in 220 aborts.
const playedCalls = 500

var shopTables = []string{"warehouse", "district", "customer", "history", "new_order", "orders", "order_line", "item", "stock"}

// playSequence sends the same calls to both systems, one at a time, and compares their outcomes.
func playSequence(ctx context.Context, both [2]*shopTurns, traffic *shop.Traffic) (check.Result, error) {
	var f check.Finding
	aborted := 0
	for number := range playedCalls {
		document := traffic.Next()
		var said [2]string
		for side, s := range both {
			outcome, err := s.call(ctx, 0, document)
			if err != nil {
				return check.Result{}, fmt.Errorf("%s: %s: %w", sideNames[side], procedureOf(document), err)
			}
			if outcome.Aborted != "" {
				said[side] = "the abort " + outcome.Aborted
				aborted++
				continue
			}
			if said[side], err = normalized(outcome.Result); err != nil {
				return check.Result{}, err
			}
		}
		if said[ownSide] != said[postgresSide] {
			f.Add("call %d, %s: lockstep answers %s, postgresql %s", number+1, procedureOf(document), said[ownSide], said[postgresSide])
		}
	}
	return f.Result("answers_equal", "%d calls, of which %d aborted", playedCalls, aborted/len(both)), nil
}

// compareShopTables compares the number and a digest of the rows of each table.
func compareShopTables(ctx context.Context, both [2]*shopTurns) (check.Result, error) {
	var f check.Finding
	total := 0
	for _, table := range shopTables {
		var counts [2]int
		var sums [2]uint64
		for side, s := range both {
			err := s.system.eachRow(ctx, table, func(row json.RawMessage) error {
				text, err := normalized(row)
				counts[side]++
				sums[side] += hashOf(text)
				return err
			})
			if err != nil {
				return check.Result{}, fmt.Errorf("%s: reading %s: %w", sideNames[side], table, err)
			}
		}
		if counts[ownSide] != counts[postgresSide] || sums[ownSide] != sums[postgresSide] {
			f.Add("the rows of %s differ: lockstep has %d, postgresql %d", table, counts[ownSide], counts[postgresSide])
		}
		total += counts[ownSide]
	}
	return f.Result("tables_equal", "%d rows of %d tables", total, len(shopTables)), nil
}

// normalized returns a JSON document with sorted keys, and without what must differ between the systems.
func normalized(document json.RawMessage) (string, error) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return "", fmt.Errorf("reading %.200q: %w", document, err)
	}
	normalize(value)
	text, err := json.Marshal(value)
	return string(text), err
}

func normalize(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			normalize(element)
		}
	case map[string]any:
		delete(value, "_revision")
		for _, name := range []string{"since", "date", "entry_d", "delivery_d"} {
			if value[name] != nil {
				value[name] = "a time" // each system reads its own clock
			}
		}
		for _, member := range value {
			normalize(member)
		}
	}
}
