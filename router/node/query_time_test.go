package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
)

func TestADeadlinePassesInAnIdleGroup(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.NewestFormat, `
tables:
  links: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}}
procedures:
  share: {body: "insert links {id: 1, until: tx.now + duration('300ms')}"}
  valid: {body: "get links[1] as link\nreturn link.until > tx.now"}`)
	var shared struct{ Revision uint64 }
	decode(t, m.answers(admin, "POST", "/v1/groups/g/transactions", `{"procedure": "share"}`, 200), &shared)
	awaits(t, "the link has expired", func() bool {
		return strings.Contains(m.answers(admin, "POST", "/v1/groups/g/query", `{"procedure": "valid"}`, 200), `"result":false`)
	})
	// A named revision keeps its time, even if it is the newest.
	m.answers(admin, "POST", fmt.Sprint("/v1/groups/g/query?at_revision=", shared.Revision), `{"procedure": "valid"}`, 200, `"result":true`)
}
