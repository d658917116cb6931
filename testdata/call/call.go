// Package call builds the transaction documents that a client posts. The example applications use
// it for their data and traffic.
package call

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
)

// Params are the parameters of a transaction by name.
type Params map[string]any

// Procedure returns a procedure call as one line of JSON.
func Procedure(name string, params Params) string {
	return document(map[string]any{"procedure": name, "params": params})
}

// Insert returns an inline transaction that inserts rows, as one line of JSON. types maps the
// columns to their schema types. A ? after a name marks a column that rows may omit.
func Insert(table string, types map[string]string, rows []Params) string {
	row := make(map[string]string, len(types))
	for column := range types {
		column = strings.TrimSuffix(column, "?")
		row[column] = "r." + column
	}
	return document(map[string]any{
		"steps": []any{map[string]any{"each": map[string]any{
			"in": "params.rows", "as": "r",
			"do": []any{map[string]any{"insert": map[string]any{"table": table, "row": row}}},
		}}},
		"params": Params{"rows": rows},
		"types":  map[string]any{"rows": []any{types}},
	})
}

// document encodes a value as JSON with sorted keys.
func document(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // maps, text and numbers can always be encoded
	}
	return string(text)
}

// Rand returns a deterministic random generator.
func Rand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0x10c5)) }

// Inline returns an inline transaction as one line of JSON. types has the parameter types that
// can't be inferred from JSON. result is the expression to return.
func Inline(steps []any, params Params, types map[string]any, result string) string {
	return document(map[string]any{"steps": steps, "params": params, "types": types, "return": result})
}
