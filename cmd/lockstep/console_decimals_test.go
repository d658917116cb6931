package main

import (
	"os"
	"path/filepath"
	"strconv"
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
	file := filepath.Join(t.TempDir(), "bills.yaml")
	if err := os.WriteFile(file, []byte(schema), 0o600); err != nil {
		t.Fatal(err)
	}
	_, info := startDev(t, "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, 1)), "--nodes", "1", "--copies", "1", "--group", "bills", "--schema", file)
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
