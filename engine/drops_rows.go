package engine

import (
	"lockstep/engine/rows"
	"lockstep/engine/value"
)

// carryDropped returns a stored row with the values that dropped columns have in its
// previous version. previous is empty if the row is inserted.
func carryDropped(row, previous []byte, columns []*drop) ([]byte, error) {
	const few = 8
	ids, fills, values := make([]rows.ColumnID, 0, few), make([]value.Value, 0, few), make([]value.Value, 0, few)
	for _, d := range columns {
		c := &d.Table.Columns[0]
		ids, fills, values = append(ids, c.ID), append(fills, c.Fill), append(values, d.Inserted)
	}
	if len(previous) > 0 {
		if _, err := rows.Decode(previous, ids, fills, values); err != nil {
			return nil, err
		}
	}
	return rows.With(make([]byte, 0, len(row)+len(previous)), row, ids, values)
}
