package catalog

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/value"
)

// EachRow visits all rows of a table, page by page. A table that an older catalog lacks counts as
// empty.
func EachRow(v *partition.View, table string, visit func(value.Value) error) error {
	for after := ""; ; {
		page, err := v.Page(table, engine.PageOptions{Limit: engine.MaxPageRows, After: after})
		if errors.Is(err, engine.ErrNoTable) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, row := range page.Rows {
			if err := visit(row); err != nil {
				return fmt.Errorf("table %s: %w", table, err)
			}
		}
		if after = page.Next; after == "" {
			return nil
		}
	}
}

// Field returns a column of a row, or null if an older catalog lacks the column.
func Field(row value.Value, name string) value.Value {
	i, ok := row.Shape().Index(name)
	if !ok {
		return value.Value{}
	}
	return row.Field(i)
}

// Text returns a string column.
func Text(row value.Value, name string) string { return Field(row, name).Str() }

// Number returns an integer column.
func Number(row value.Value, name string) int64 { return Field(row, name).Int() }

func flag(row value.Value, name string) bool { return Field(row, name).Bool() }

// object returns an object column as JSON, or nil if it is empty.
func object(row value.Value, name string) []byte {
	v := Field(row, name)
	if v.Kind() != value.Map || v.Len() == 0 {
		return nil
	}
	return value.AppendRawJSON(nil, v)
}

// labels reads a column that holds an object of strings.
func labels(row value.Value, name string) map[string]string {
	v := Field(row, name)
	if v.Kind() != value.Map || v.Len() == 0 {
		return nil
	}
	out := make(map[string]string, v.Len())
	for i, key := range v.Keys() {
		out[key.Str()] = v.At(i).Str()
	}
	return out
}

// toUint converts a JSON number.
func toUint(v value.Value) uint64 {
	if v.Kind() == value.Double {
		return uint64(v.Double())
	}
	return uint64(v.Int())
}

// memberText returns a string member of a JSON object, or "".
func memberText(v value.Value, name string) string {
	if m := member(v, name); m.Kind() == value.String {
		return m.Str()
	}
	return ""
}

// member returns a member of a JSON object, or null.
func member(v value.Value, name string) value.Value {
	if v.Kind() != value.Map {
		return value.Value{}
	}
	for i, key := range v.Keys() {
		if key.Str() == name {
			return v.At(i)
		}
	}
	return value.Value{}
}
