package schema

import (
	"strings"
	"testing"

	"lockstep/engine/schema"
	"lockstep/router/client"
)

func TestTheOverviewShowsRulesFunctionsAndZones(t *testing.T) {
	doc, problems := schema.Parse([]byte(`
time_zones: [Europe/Berlin, Asia/Tokyo]
functions:
  tax: {params: {net: decimal, "rate?": int, lines: [{qty: int}]}, expr: net}
  top: {expr: 9}
tables:
  invoices:
    key: [number]
    columns:
      number: {type: int, sequence: true}
      status: {type: string, one_of: [open, paid]}
      month: {type: int, one_of: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]}
  lines:
    key: [invoice, position]
    columns:
      invoice: {type: int, references: invoices, on_delete: cascade}
      position: {type: int}
      amount: {type: decimal, scale: 0, optional: true}
    references:
      own: {columns: [invoice, position], table: lines}
`))
	if problems != nil {
		t.Fatal(problems)
	}
	var out strings.Builder
	if err := schemaTable(&out, &client.Schema{Document: doc.AsWritten()}); err != nil {
		t.Fatal(err)
	}
	const want = `TABLE     KEY                COLUMNS
invoices  number             number int (sequence), status string (one of "open", "paid"), month int (one of 1, 2, 3, 4, 5, 6, 7, 8 and 4 more)
lines     invoice, position  invoice int, position int, amount decimal? (scale 0)

REFERENCE      COLUMNS            TARGET    ON DELETE
lines.invoice  invoice            invoices  cascade
lines.own      invoice, position  lines     restrict

TIME ZONE
Europe/Berlin
Asia/Tokyo

FUNCTION  PARAMS
tax       net decimal, rate int?, lines [{qty: int}]
top       -

PROCEDURE  PARAMS  RESULT  WRITES
`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}
