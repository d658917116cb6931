package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/zone"
	"lockstep/router/zones"
)

// makeZones returns a group whose time zone gets other rules, and whose lines move. No program knows
// the zone, so a replay has only the log.
func makeZones(t testing.TB) *primary {
	const text = `time_zones: [Atlantis]
tables:
  days: {key: [id], columns: {id: {type: int}, start: {type: timestamp}}}
procedures:
  note:
    params: {id: int}
    steps: [{insert: {table: days, row: {id: params.id, start: "date(1890, 1, 1).addDays(params.id * 997).startOfDay('Atlantis')"}, as: day}}]
    return: day.start
`
	p := newPrimary(t, 47, 1000)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatGuards}))
	for round, like := range []string{"Europe/Dublin", "Europe/Dublin", "Australia/Lord_Howe", "America/Santiago"} {
		doc, problems := schema.ParseFile("schema.yaml", []byte(strings.Repeat("\n", round)+text))
		if problems == nil {
			doc, problems = doc.WithZones(func(string) (*zone.Rules, error) { return zones.Early.Zone(like) })
		}
		if problems != nil {
			t.Fatal(problems)
		}
		p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: doc.Stored()}))
		for i := range 30 {
			p.send(fmt.Sprintf(`{"procedure": "note", "params": {"id": %d}}`, 4*(i%28)+round))
		}
		p.checkpoint()
	}
	return p
}
