package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// holderOf applies a role, and returns a token that has it.
func (g *tenancy) holderOf(name, rules string) string {
	g.want(g.admin, "PUT /v1/roles/"+name+" role: "+name+"\n"+rules, `"created":true`)
	token := g.grant(g.admin, name, name)
	awaits(g.t, "the copy knows the token", func() bool {
		status, _ := g.try(token, "GET /tables")
		return status == 200
	})
	return token
}

// Each row needs its own lookup here, and there are more than a query's budget and a statement's lookups allow.
func TestSlowPagesAreTheSameBesideALargeTenant(t *testing.T) {
	g := newTenancy(t)
	g.want(g.admin, "PUT /schema "+`
tables:
  shares: {key: [n, name], columns: {n: {type: int}, name: {type: string}}}
  docs: {key: [n], columns: {n: {type: int}, rank: {type: int}}, indexes: {by_rank: {columns: [rank]}}}`, `"changed":true`)
	g.run(g.app, "each n in [-1, 200000, 200001]:\n  insert docs {n: n, rank: -n}\n  insert shares {n: n, name: 'cy'}", "committed")
	cy := g.holderOf("cy", "lookups: {share: {table: shares, key: [row.n, caller.name]}}\nread: [{table: docs, when: share != null}]")
	read := func() (pages []string) {
		for _, request := range []string{
			"GET /tables/docs/rows?limit=2AFTER",
			"GET /tables/docs/rows?limit=2&index=by_rankAFTER",
			`POST /query?limit=2AFTER {"body": "scan docs as all\nreturn all"}`,
			`POST /sql?timeout=2m {"sql": "select n from docs order by n limit 2"}`,
		} {
			for after := ""; after != "&after="; {
				var page struct {
					Rows, Result json.RawMessage
					Next         string
				}
				status, text := g.try(cy, strings.Replace(request, "AFTER", "&timeout=2m"+after, 1))
				if err := json.Unmarshal([]byte(text), &page); err != nil || status != 200 {
					t.Fatalf("%s: %s", request, text)
				}
				pages, after = append(pages, fmt.Sprintf("%s", page)), "&after="+page.Next
			}
		}
		return pages
	}
	alone := read()
	for from := 0; from < 110_000; from += 1000 {
		g.run(g.app, fmt.Sprintf("each i in lists.range(1000):\n  insert docs {n: %d + i, rank: -i}", from), "committed")
	}
	if got := read(); len(got) != 7 || !slices.Equal(got, alone) {
		t.Errorf("the pages are\n%s\nand were\n%s", got, alone)
	}
}
