package replay

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

func TestARehearsalShowsWhatAReferenceWouldAbort(t *testing.T) {
	const loose = `
tables:
  users: {key: [id], columns: {id: {type: int, sequence: true}}}
  carts: {key: [id], columns: {id: {type: int, sequence: true}, user: {type: int}}}`
	n := newNode(t)
	cart := func(user int) entry.Item {
		return n.item(`{"steps": [{"insert": {"table": "carts", "row": {"user": %d}, "as": "c"}}], "return": "c.id"}`, user)
	}
	n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: engine.NewestFormat}))
	n.schema(loose)
	n.batch(n.item(`{"steps": [{"insert": {"table": "users", "row": {}}}]}`), cart(1))
	n.record(true)
	n.batch(cart(1), cart(2), n.item(`{"steps": [{"delete": {"table": "users", "key": [1]}}]}`))
	report := replayOf(t, n.done(), Options{Schema: []byte(strings.Replace(loose, "user: {", "user: {references: users, ", 1))})
	if r := report.Rehearsal; !report.Equal || r.Different != 2 || r.Outcomes[0].Kind != "committed → aborted: reference_violation" {
		t.Errorf("%+v", r)
	}
}
