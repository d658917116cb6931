package node_test

import (
	"testing"

	"lockstep/router/testkit/postgres"
)

func TestAMirrorWithACustomRoleKeepsAColumnThatIsComputedAnew(t *testing.T) {
	pg := postgres.ForTest(t)
	g := newTenancy(t)
	const before = "{key: [id], columns: {id: {type: int}, sum: {type: int}, text: {type: string, computed: string(row.sum)}}}"
	const after = "{key: [id], columns: {id: {type: int}, text: {type: string, computed: string(row.id)}}}"
	for _, table := range []string{"quiet", "busy"} {
		g.want(g.admin, "PUT /schema tables: {"+table+": "+before+"}", `"changed":true`)
		g.run(g.app, "insert "+table+" {id: 1, sum: 71}", "committed")
		m := &mirrored{member: g.member, group: "g", pg: pg}
		m.useToken(g.holderOf(table, "read: ["+table+"]"))
		m.sql("DROP SCHEMA IF EXISTS m CASCADE")
		m.catchUp()
		m.sql("CREATE INDEX by_text ON m." + table + " (text); GRANT SELECT (text) ON m." + table + " TO PUBLIC")

		if table == "busy" { // the feed hides this row's text, because it would betray the sum
			g.run(g.app, "update busy[1] set sum = 72", "committed")
		}
		g.want(g.admin, "PUT /schema tables: {"+table+": "+after+"}", `"changed":true`)
		m.catchUp()
		m.has("SELECT * FROM m."+table, "1|1")
		m.has("SELECT count(*) FROM pg_indexes WHERE indexname = 'by_text'", "1")
		m.has("SELECT count(*) FROM pg_attribute WHERE attrelid = 'm."+table+"'::regclass AND attname = 'text' AND attacl IS NOT NULL", "1")
	}
}
