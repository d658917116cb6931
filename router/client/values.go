package client

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"time"
)

// Decimal is an exact number such as "19.90". It keeps its scale, so == tells "1.5" from "1.50":
// compare and compute with Rat, or with a library for decimals. The zero value is 0.
type Decimal string

var decimalForm = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// String returns the digits.
func (d Decimal) String() string { return cmp.Or(string(d), "0") }

// Rat returns the exact value.
func (d Decimal) Rat() (*big.Rat, error) {
	if !decimalForm.MatchString(d.String()) {
		return nil, notDecimal(string(d))
	}
	r, _ := new(big.Rat).SetString(d.String())
	return r, nil
}

// MarshalText makes it a string in JSON, which no parser rounds.
func (d Decimal) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalJSON also takes the digits of a number, such as the 0 of coalesce(sum(amount), 0).
func (d *Decimal) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var n json.Number
	if json.Unmarshal(data, &n) != nil || !decimalForm.MatchString(string(n)) {
		return notDecimal(string(data))
	}
	*d = Decimal(n)
	return nil
}

func notDecimal(text string) error {
	return fmt.Errorf("client: %.60s is not a decimal such as 19.90", text)
}

// Date is a day without a time or a zone, such as "2026-03-01". Dates compare with == and <.
type Date string

// DateOf returns the day that t has in its own location.
func DateOf(t time.Time) Date { return Date(t.Format(time.DateOnly)) }

// Time returns the start of the day in UTC.
func (d Date) Time() (time.Time, error) { return time.Parse(time.DateOnly, string(d)) }

// UnmarshalText refuses anything but a date.
func (d *Date) UnmarshalText(text []byte) error {
	if _, err := Date(text).Time(); err != nil {
		return fmt.Errorf("client: %.60q is not a date such as 2026-03-01", text)
	}
	*d = Date(text)
	return nil
}
