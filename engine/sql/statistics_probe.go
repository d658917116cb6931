package sql

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A sample of a thousand rows rarely has one of a million customers twice, so each would seem to have one order.
// A join would then fetch all orders through their index. So we count some of those values in the index instead.

const (
	probedValues  = 32
	probedEntries = 256 // of each value
	// enoughRepeats in a sample tell the number of values well enough.
	enoughRepeats = 10
)

var errEnoughEntries = errors.New("the value has many entries")

// probeIndexes finds the rows per value for the first columns of indexes, where the sample can't tell.
func (s *statistics) probeIndexes(view *engine.View, t *schema.Table) error {
	sampled := float64(len(s.runs))
	mostTold := sampled * sampled / 2 / enoughRepeats
	for _, x := range t.Indexes {
		first := x.Columns[:1]
		hasRepeats := x.Where == nil && (!x.Unique || len(x.Columns) > 1)
		if !hasRepeats || s.found <= sampled || !s.has(first...) || s.distinct(first) < mostTold {
			continue
		}
		rows, err := s.probe(view, t, x)
		if err != nil {
			return err
		}
		if rows == 0 {
			continue
		}
		if s.probed == nil {
			s.probed = map[string]float64{}
		}
		s.probed[fmt.Sprint(first)] = rows
	}
	return nil
}

// probe returns 0 if it finds none of the values, because the sample has shortened them.
func (s *statistics) probe(view *engine.View, t *schema.Table, x *schema.Index) (rowsPerValue float64, err error) {
	values := s.columns[x.Columns[0]]
	var rows, distinct float64
	for i := 0; i < len(values); i += max(1, len(values)/probedValues) {
		count, err := countEntries(view, t, x, values[i])
		if err != nil {
			return 0, err
		}
		if count > 0 { // a value with twice the rows is sampled twice as often
			rows, distinct = rows+s.weights[i], distinct+s.weights[i]/count
		}
	}
	if rows == 0 {
		return 0, nil
	}
	return rows / distinct, nil
}

func countEntries(view *engine.View, t *schema.Table, x *schema.Index, v value.Value) (count float64, err error) {
	lasting := *t
	lasting.Expiry = nil // its check would fetch the row of each entry
	c := view.Cursor(&lasting, x, nil, func() error {
		count++
		if count == probedEntries {
			return errEnoughEntries
		}
		return nil
	})
	defer c.Close()
	err = c.Start(&engine.Range{Equal: []value.Value{v}}, false)
	for err == nil && c.Valid() {
		err = c.Next()
	}
	if errors.Is(err, errEnoughEntries) {
		return count, nil
	}
	return count, err
}
