package golden

import (
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

const importsSchema = `
tables:
  people:
    columns:
      id: {type: int}
      mail: {type: string, optional: true}
      age: {type: int, default: 18}
      since: {type: timestamp, default: tx.now}
      more: {type: json, optional: true}
    key: [id]
    indexes: {by_mail: {columns: [mail], unique: true}}
    checks: [{expr: "row.age >= 0", code: unborn}]
`

// makeImports returns a group that imports rows, some of which are rejected.
func makeImports(t testing.TB) *primary {
	c := &cook{primary: newPrimary(t, 11, 50)}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatImports}))
	c.schema(importsSchema, nil)
	for n := range 600 {
		var rows []map[string]any
		for range c.rng.IntN(6) {
			row := map[string]any{"id": c.rng.IntN(800)}
			switch c.rng.IntN(30) {
			case 0:
				row["age"] = c.json(0)
			case 1:
				row["age"] = -1
			case 2:
				row["id"] = nil
			case 3, 4, 5, 6:
				row["mail"], row["more"] = fmt.Sprint(c.rng.IntN(300), "@example.com"), c.json(1)
			}
			rows = append(rows, row)
		}
		doc, err := json.Marshal(map[string]any{"import": map[string]any{
			"table": "people", "id": fmt.Sprint("file-", n/3), "from": n % 3, "to": n%3 + 1, "done": n%3 == 2, "dry_run": n%41 == 0,
			"existing": []string{"reject", "skip", "update"}[c.rng.IntN(3)], "rows": append(rows, map[string]any{"id": 1000 + n}),
		}})
		if err != nil {
			t.Fatal(err)
		}
		c.send(string(doc))
		if n%200 == 199 {
			c.checkpoint()
		}
	}
	return c.primary
}
