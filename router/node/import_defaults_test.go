package node_test

import "testing"

func TestImportedRowsNeverShareARandomDefault(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		awaits(t, "the cluster has its format", func() bool { return m.format().Version == m.format().Newest })
		m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/g/schema", `tables: {t: {key: [id], columns: {id: {type: string, default: "tx.uuid(0)"}}}}`)
		const path, two = "/v1/groups/g/transactions", `{"import": {"table": "t", "existing": "update", "rows": [{}, {}]}}`
		expect := m.expecter("")
		expect("POST", path, `{"import": {"table": "t", "rows": [{}]}}`, 200, `"inserted":1`)
		if guarded {
			expect("POST", path, two, 200, `"inserted":2`, `"own_defaults":true`)
		} else {
			expect("POST", path, two, 413, "the same default for id", "lockstep cluster format 7")
		}
	})
}

// Only the group's rows tell whether an upsert inserts, and so whether it needs defaults.
func TestUpsertedRowsNeverShareARandomDefault(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		awaits(t, "the cluster has its format", func() bool { return m.format().Version == m.format().Newest })
		m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/g/schema", `tables: {t: {key: [id], columns: {id: {type: int}, token: {type: string, default: "tx.uuid(0)"}}}}`)
		const path = "/v1/groups/g/transactions"
		batch := func(existing, rows string) string {
			return `{"import": {"table": "t", "existing": "` + existing + `", "columns": ["id"], "rows": ` + rows + `}}`
		}
		root, reader := m.expecter(m.grant("", "root", "admin")), m.expecter(m.grant("", "ann", "reader"))
		root("PUT", "/v1/auth", `{"enabled": true}`, 200)
		root("POST", path, batch("update", "[[1]]"), 200, `"inserted":1`)
		root("POST", path, batch("update", "[[1], [2]]"), 200, `"inserted":1`, `"updated":1`)
		reader("POST", path, batch("update", "[[3], [4]]"), 403) // 413 would tell that the rows are missing
		if guarded {
			root("POST", path, batch("update", "[[3], [4]]"), 200, `"inserted":2`)
			return
		}
		for _, existing := range []string{"update", "skip"} {
			root("POST", path, batch(existing, "[[1], [3], [4]]"), 413, "the same default for token", "lockstep cluster format 7")
		}
	})
}
