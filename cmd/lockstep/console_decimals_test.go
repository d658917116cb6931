package main

import (
	"testing"
)

func TestSlowTheConsoleKeepsAllDigitsOfDecimals(t *testing.T) {
	v := openBrowser(t)
	const amount, schema = "12345678901234567890.10", `
tables: {bills: {key: [day], columns: {day: {type: date}, amount: {type: decimal, scale: 2}}}}
procedures:
  bill:
    params: {day: date, amount: decimal, more: [decimal]}
    steps: [{insert: {table: bills, row: {day: params.day, amount: "params.amount + params.more[0]"}}}]`
	file := tempFile(t, "bills.yaml", schema)
	info := startOneNode(t, "--group", "bills", "--schema", file)
	v.load("http://" + info.Nodes[0].HTTP + "/console/")
	v.open("#/groups/bills/transact/bill")
	v.write("#param-day", "2026-03-01")
	v.write("#param-amount", amount)
	v.write("#param-more", "["+amount+"]")
	v.press("#run")
	v.sees(".done", "Committed")
	v.audit("decimals")
	v.open("#/groups/bills/tables/bills")
	v.sees("td", "2026-03-01")
	v.equals(texts("tbody td:nth-child(2)"), "24691357802469135780.20")
}
