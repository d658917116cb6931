package catalog

import (
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/value"
)

// object is a column that holds an object, as JSON; nil where it is empty.
func object(row value.Value, name string) []byte {
	v := Field(row, name)
	if v.Kind() != value.Map || v.Len() == 0 {
		return nil
	}
	return value.AppendRawJSON(nil, v)
}

// EachRow visits a whole table, a page at a time, at one revision; none where the
// catalog is of a program that had no such table yet.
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

func Field(row value.Value, name string) value.Value {
	i, ok := row.Shape().Index(name)
	if !ok {
		return value.Value{}
	}
	return row.Field(i)
}

func Text(row value.Value, name string) string { return Field(row, name).Str() }

func Number(row value.Value, name string) int64 { return Field(row, name).Int() }

func flag(row value.Value, name string) bool { return Field(row, name).Bool() }

// labels reads a column that holds an object of texts.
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

// whole is a number in a JSON document.
func whole(v value.Value) uint64 {
	if v.Kind() == value.Double {
		return uint64(v.Double())
	}
	return uint64(v.Int())
}

// entryText is a text in a JSON object, empty where there is none.
func entryText(v value.Value, name string) string {
	if v.Kind() != value.Map {
		return ""
	}
	for i, key := range v.Keys() {
		if key.Str() == name && v.At(i).Kind() == value.String {
			return v.At(i).Str()
		}
	}
	return ""
}

// member is a member of a JSON object; null where there is none.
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
