package client

import (
	"encoding/json/jsontext"
	"errors"
	"slices"
)

// lineOfRead returns the members that stand for a read in a batch. ok is false if a line can't say the same.
func lineOfRead(r *call) (line []byte, ok bool) {
	const usualBytes = 96
	line, ok = make([]byte, 0, usualBytes+len(r.body)), true
	quote := func(before, text string) {
		var err error
		line, err = jsontext.AppendQuote(append(line, before...), text)
		ok = ok && err == nil
	}
	// This member comes first, so that an earlier version names it in its refusal.
	if key := r.query["key"]; len(key) > 0 && r.table != "" {
		quote(`"row":{"table":`, r.table)
		quote(`,"key":[`, key[0])
		for _, part := range key[1:] {
			quote(",", part)
		}
		line = append(line, "]}"...)
	} else if document, valid := oneLine(r.body); valid {
		line = append(append(line, `"query":`...), document...)
	} else {
		return nil, false
	}
	for name, values := range r.query {
		switch name {
		case "key":
		case "consistency":
			quote(`,"consistency":`, values[0])
		case "min_revision", "max_lag_ms", "at_revision":
			line = append(line, `,"`+name+`":`+values[0]...)
		default:
			return nil, false
		}
	}
	return line, ok && len(line) <= maxBatchedBytes
}

// lacksReads reports whether a line was refused by a node that takes only transactions in batches.
func lacksReads(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Code == "malformed" && slices.ContainsFunc(p.Errors, func(d Detail) bool { return d.Pointer == "/row" || d.Pointer == "/query" })
}
