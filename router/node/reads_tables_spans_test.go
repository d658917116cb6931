package node_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const spansSchema = `
tables:
  notes:
    key: [tenant, id]
    columns: {tenant: {type: int}, id: {type: int}, code: {type: int, optional: true}, kind: {type: int}}
    indexes:
      by_code: {columns: [code], unique: true}
      by_kind: {columns: [kind]}
      by_some: {columns: [kind], where: "row.id < 3"}
`

// Pages and streams read with different code. A prefix may reach beyond an index's columns into the key.
func TestATableStreamHasTheRowsOfAPage(t *testing.T) {
	t.Parallel()
	n, rng := sqlCluster(t, 1, 1)[0], rand.New(rand.NewPCG(1, 2))
	n.do("POST", "groups", `{"name": "spans", "nodes": ["n1"]}`)
	n.do("PUT", "groups/spans/schema", spansSchema)
	for i, code := range rng.Perm(12) {
		const insert = `{"statements": [{"sql": "insert into notes (tenant, id, code, kind) values (%d, %d, nullif(%d, 1), %d)"}]}`
		n.do("POST", "groups/spans/execute", fmt.Sprintf(insert, i/4, i%4, code, rng.IntN(3)))
	}
	found := 0
	for range 400 {
		index := []string{"", "by_code", "by_kind", "by_some"}[rng.IntN(4)]
		path, columns := "groups/spans/tables/notes/rows?", 2
		if index != "" {
			path, columns = path+"index="+index+"&", 3
		}
		for range rng.IntN(columns + 1) {
			path += fmt.Sprintf("prefix=%d&", rng.IntN(4))
		}
		var page struct{ Rows []map[string]any }
		n.check(json.Unmarshal([]byte(n.do("GET", path, "")), &page))

		rs, err := n.send(t.Context(), "GET", path, ndjson, "")
		n.check(err)
		var streamed []map[string]any
		for lines := json.NewDecoder(rs.Body); lines.More(); {
			var row map[string]any
			n.check(lines.Decode(&row))
			streamed = append(streamed, row)
		}
		n.check(rs.Body.Close())
		if fmt.Sprint(streamed) != fmt.Sprint(page.Rows) {
			t.Fatalf("%s streams %v, but its page has %v", path, streamed, page.Rows)
		}
		if index == "by_code" && strings.Count(path, "prefix") > 1 {
			found += len(streamed)
		}
	}
	if found == 0 {
		t.Error("no prefix beyond the unique index has found a row")
	}
}
