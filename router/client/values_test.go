package client

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
)

func TestDecimalsAndDatesKeepTheirText(t *testing.T) {
	const amount = "-123456789012345678901234567890123456.70"
	for _, c := range []struct {
		kind, json string
		into       any
		want       string // empty: an error
	}{
		{"decimal", `"` + amount + `"`, new(Decimal), amount},
		{"decimal", amount, new(Decimal), amount},
		{"string", `"1/3"`, new(Decimal), ""},
		{"date", `"0001-01-01"`, new(Date), "0001-01-01"},
		{"timestamp", `"2026-03-01T00:00:00Z"`, new(Date), ""},
	} {
		field := reflect.ValueOf(c.into).Elem()
		if err := scanValue(json.RawMessage(c.json), c.kind, field); field.String() != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %s (%v)", c.json, field, err)
		} else if err == nil {
			kind, plain, _ := paramOf(field.Interface())
			sent, _ := json.Marshal(plain)
			key, _ := keyTexts([]any{field.Interface()})
			if got, want := fmt.Sprintf("%s %s %s", kind, sent, key), fmt.Sprintf("%s %q [%[2]s]", c.kind, c.want); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
	if r, err := Decimal(amount).Rat(); err != nil || r.FloatString(2) != amount {
		t.Errorf("got %v (%v)", r, err)
	}
}
