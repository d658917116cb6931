package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"lockstep/testdata/bank"
)

// convertibleSchema is the bank with a number in each account, and the text that it must become.
func convertibleSchema() string {
	const id = "      id:      {type: string}\n"
	return strings.Replace(bank.Schema, id, id+
		"      zip: {type: int, default: tx.revision}\n"+
		"      expected: {type: string, default: string(tx.revision)}\n", 1)
}

// convertedSchema renames owner and changes the type of zip. It also copies balance, so that the
// audit notices if a conversion misses a concurrent transfer.
func convertedSchema() string {
	text := strings.Replace(convertibleSchema(), "balance: {type: int}", "balance: {type: int, from: old.balance}", 1)
	return strings.NewReplacer(
		"owner:   {type: string}", "holder: {type: string, renamed_from: owner}",
		"columns: [owner]", "columns: [holder]",
		"zip: {type: int, default: tx.revision}", "zip: {type: string, default: string(tx.revision), from: string(old.zip)}",
	).Replace(text)
}

// checkConverted checks the renamed and the converted column of every account.
func checkConverted(ctx context.Context, c *Cluster) (Check, error) {
	var f finding
	read := 0
	_, _, err := eachRow(ctx, c, c.Group, "accounts", func(raw json.RawMessage) error {
		var row struct{ Owner, Holder, Zip, Expected string }
		if json.Unmarshal(raw, &row) != nil || row.Zip == "" || row.Zip != row.Expected || row.Holder != "bench" || row.Owner != row.Holder {
			f.add("an account has wrong values: %s", string(raw))
		}
		read++
		return nil
	})
	if err != nil {
		return Check{}, fmt.Errorf("reading the converted accounts: %w", err)
	}
	return f.check("rows_converted", "%d accounts have the converted value and both names", read), nil
}

// checkNoneRejected checks that each request got an outcome at its first attempt.
func checkNoneRejected(errors map[string]int64) Check {
	var f finding
	if len(errors) > 0 {
		f.add("requests got no outcome: %v", errors)
	}
	return f.check("none_rejected", "every request got an outcome")
}
