package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

func pointsToSlice(into any) bool {
	target := reflect.ValueOf(into)
	return target.Kind() == reflect.Pointer && target.Elem().Kind() == reflect.Slice
}

// scanRows replaces the slice that into points to. After an error, it is unchanged.
func scanRows(into any, columns []Column, from [][]json.RawMessage) error {
	target := reflect.ValueOf(into).Elem()
	rows := reflect.MakeSlice(target.Type(), len(from), len(from))
	m, err := newRowMapping(rows.Type().Elem(), columns)
	if err != nil {
		return err
	}
	for i, values := range from {
		if err := m.scan(i+1, values, rows.Index(i)); err != nil {
			return err
		}
	}
	target.Set(rows)
	return nil
}

// rowMapping assigns the columns of a result to the fields of a struct.
type rowMapping struct {
	row     reflect.Type // a struct or a pointer to one
	columns []Column
	fields  []reflect.StructField // by column
}

func newRowMapping(row reflect.Type, columns []Column) (*rowMapping, error) {
	m := &rowMapping{row: row, columns: columns}
	if row.Kind() == reflect.Pointer {
		row = row.Elem()
	}
	if row.Kind() != reflect.Struct {
		return nil, fmt.Errorf("client: a row needs a struct, not %s", row)
	}
	for _, c := range columns {
		field, ok := fieldFor(row, c.Name)
		if !ok {
			return nil, fmt.Errorf("client: the column %q has no field in %s: add one, or rename the column with AS", c.Name, row)
		}
		if slices.ContainsFunc(m.fields, func(f reflect.StructField) bool { return f.Name == field.Name }) {
			return nil, fmt.Errorf("client: two columns match the field %s: rename %q with AS", field.Name, c.Name)
		}
		m.fields = append(m.fields, field)
	}
	return m, nil
}

// fieldFor prefers a tag or an exact name to a similar name.
func fieldFor(row reflect.Type, column string) (similar reflect.StructField, ok bool) {
	for _, f := range reflect.VisibleFields(row) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case !f.IsExported() || tag == "-" || f.Anonymous && tag == "":
		case tag != "" && tag == column, tag == "" && f.Name == column:
			return f, true
		case tag == "" && !ok && strings.EqualFold(strings.ReplaceAll(f.Name, "_", ""), strings.ReplaceAll(column, "_", "")):
			similar, ok = f, true
		}
	}
	return similar, ok
}

func (m *rowMapping) scan(number int, values []json.RawMessage, row reflect.Value) error {
	if len(values) != len(m.columns) {
		return fmt.Errorf("client: row %d has %d values for %d columns", number, len(values), len(m.columns))
	}
	for i, f := range m.fields {
		field := row
		for _, index := range f.Index {
			if field.Kind() == reflect.Pointer && field.IsNil() {
				if !field.CanSet() {
					return fmt.Errorf("client: the field %s is behind an unexported pointer: embed the struct itself", f.Name)
				}
				field.Set(reflect.New(field.Type().Elem()))
			}
			field = reflect.Indirect(field).Field(index)
		}
		if err := scanValue(values[i], m.columns[i].Type, field); err != nil {
			return fmt.Errorf("client: row %d, column %q, field %s (%s): %w", number, m.columns[i].Name, f.Name, f.Type, err)
		}
	}
	return nil
}

// scanValue also accepts the forms of SQLite's expressions: 0 and 1 for a bool, nanoseconds for a
// duration, and text for a date or for JSON.
func scanValue(raw json.RawMessage, columnType string, field reflect.Value) error {
	field.SetZero() // a reused struct must not share maps and slices with earlier rows
	kind, into := field.Kind(), field.Addr().Interface()
	if string(raw) == "null" {
		if kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Slice || kind == reflect.Map {
			return nil
		}
		return errors.New("the value is null: use a pointer, or coalesce() in the statement")
	}
	switch {
	case kind == reflect.Pointer:
		field.Set(reflect.New(field.Type().Elem()))
		return scanValue(raw, columnType, field.Elem())
	case columnType == "json":
	case raw[0] == '"':
		return scanText(raw, columnType, field)
	case kind == reflect.Bool && (string(raw) == "0" || string(raw) == "1"):
		field.SetBool(raw[0] == '1')
		return nil
	}
	return unmarshalExact(raw, into)
}

func scanText(raw json.RawMessage, columnType string, field reflect.Value) (err error) {
	var text string
	if err := json.Unmarshal(raw, &text); err != nil {
		return err
	}
	kind, into := field.Kind(), field.Addr().Interface()
	switch into := into.(type) {
	case *time.Time:
		for _, layout := range []string{time.DateOnly, time.DateTime, time.RFC3339Nano} {
			if *into, err = time.Parse(layout, text); err == nil {
				break
			}
		}
		return err
	case *time.Duration:
		if strings.HasSuffix(text, "s") {
			*into, err = time.ParseDuration(text)
			return err
		}
	case *json.RawMessage:
		return json.Unmarshal([]byte(text), into)
	}
	switch {
	case kind == reflect.String:
	case columnType == "int" || columnType == "uint" || columnType == "double":
		raw = []byte(text)
	case readsItself(into) || kind == reflect.Interface:
	case kind == reflect.Slice && field.Type().Elem().Kind() == reflect.Uint8:
		if columnType != "bytes" && columnType != "any" {
			return fmt.Errorf("the column's type is %s, not bytes: use a string", columnType)
		}
	default:
		raw = []byte(text)
	}
	return unmarshalExact(raw, into)
}

// unmarshalExact doesn't round the numbers in values of type any.
func unmarshalExact(raw []byte, into any) error {
	if !json.Valid(raw) {
		return fmt.Errorf("the value is the text %s: use a string", excerpt(raw))
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	return decoder.Decode(into)
}
