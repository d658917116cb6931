package golden

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/router/zones"
	"lockstep/testdata/call"
)

const flowSchema = `
time_zones: [Europe/Berlin]
functions:
  plain: {params: {s: string}, expr: fold(s)}
  stocked: {params: {n: int}, expr: 100 / (n + 1) < 100}
tables:
  owners:
    key: [id]
    columns:
      id: {type: int}
      name: {type: string}
      left: {type: timestamp, optional: true}
      folded: {type: string, computed: plain(row.name)}
    indexes: {present: {columns: [folded], unique: true, where: row.left == null}}
  lots:
    key: [id]
    columns:
      id: {type: int}
      qty: {type: int}
      owner: {type: int, optional: true, references: owners, on_delete: cascade}
      share: {type: int, optional: true, computed: 100 / row.owner}
      worth: {type: decimal, scale: 2, computed: row.qty * decimal('1.25')}
    indexes: {in_stock: {columns: [qty], where: stocked(row.qty)}}
procedures:
  join:
    params: {a: int, b: int}
    body: |
      let names = ['Zoë', 'ZOE', 'Straße', 'STRASSE', 'Łódź', 'lodz', 'ΌΣΟΣ', 'όσος', 'ﬁn', 'Ｆin', 'İz', 'が']
      upsert owners {id: params.a, name: names[params.b]} as owner
      return owner
  leave:
    params: {a: int, b: int}
    body: |
      if params.b < 4:
        delete owners[when(params.b > 0, params.a)] optional as gone
        return gone
      let day = params.a % 2 == 0 ? date('2026-03-29') : date('2026-10-25')
      update owners[params.a] set left = day.at(['01:59:59', '02:30', '03:00', '24:00'][params.b % 4], 'Europe/Berlin') as owner
      return owner
  stock:
    params: {a: int, b: int}
    body: |
      get owners[when(params.b % 3 != 1, params.b)] optional as owner
      upsert lots {id: params.a, qty: params.b - 1 + params.a % 2, owner: when(owner != null, params.b)} as lot
      return lot
  write_back:
    params: {a: int, b: int}
    body: |
      get lots[params.a] as lot
      upsert lots {id: lot.id, qty: params.b, worth: params.b % 4 == 0 ? decimal(99) : lot.worth} as written
      return written
  take:
    params: {a: int, b: int}
    body: |
      var left = params.a * 4
      var worth: decimal = 0
      each lot in table lots index in_stock:
        if lot.id == params.b: continue
        let taken = min([lot.qty, left])
        update lots[lot.id] set qty = row.qty - taken as rest
        worth = worth + lot.worth - rest.worth
        left = left - taken
        if left == 0: break
      require left == 0 else out_of_stock
      return worth
  stir:
    params: {a: int, b: int}
    body: |
      each lot, i in table lots index in_stock from [params.b / 4] limit 6 collect [i, lot.id, lot.qty] into seen:
        update lots[lot.id] set qty = row.qty + 3
        upsert lots {id: (lot.id + params.a) % 16, qty: lot.qty + 1}
        delete lots[params.b] optional
      return seen
  worth_of:
    params: {a: int, b: int}
    body: |
      each lot in table lots where row.qty > params.a order desc:
        if lot.id < params.b: return lot.worth
      return 0
  survey:
    params: {a: int, b: int}
    body: |
      var best: lots? = null
      each lot in table lots to [params.a]:
        if best == null || lot.qty > best.qty: best = lot
      call worth_of(a: params.a, b: params.b) as worth
      scan owners index present as present
      return [best, worth, present.map(o, o.folded)]
`

// flowEdits change the schema one after the other. Each builds columns or indexes again.
var flowEdits = [][2]string{
	{"expr: fold(s)", `expr: "fold(s) + '!'"`},
	{"(n + 1) < 100", "(n + 1) < 50"},
	{"decimal('1.25')}", "decimal('0.75')}\n      odd: {type: bool, computed: row.qty % 2 == 1}"},
}

// makeFlow returns a group with variables, jumps, loops over a table, partial indexes and computed columns.
func makeFlow(t testing.TB) *primary {
	p := newPrimary(t, 72, 50)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatUpkeep}))
	names := []string{"join", "leave", "stock", "stock", "write_back", "take", "stir", "worth_of", "survey"}
	var seen strings.Builder
	traffic := func() {
		name := names[p.rng.IntN(len(names))]
		o := p.send(call.Procedure(name, call.Params{"a": p.rng.IntN(12), "b": p.rng.IntN(12)}))
		seen.WriteString(name + ":" + o.Code + " " + o.Message + string(o.Result) + "\n")
	}
	text := flowSchema
	for _, edit := range append([][2]string{{}}, flowEdits...) {
		text = strings.Replace(text, edit[0], edit[1], 1)
		doc, problems := schema.Parse([]byte(text))
		if problems == nil {
			doc, problems = doc.WithZones(zones.Early.Zone)
		}
		if problems != nil {
			t.Fatal(problems)
		}
		if !p.change(doc, doc.Stored(), traffic) {
			t.Fatalf("the change to %q was abandoned", edit[1])
		}
		for range 150 {
			traffic()
		}
		p.checkpoint()
	}
	wanted := []string{
		"unique_violation", "out_of_stock", "computing share fails", "the where of the index in_stock fails", "worth is computed", "is no time of day",
		"2026-03-29T01:00:00Z", "2026-10-25T00:30:00Z", `"strasse!"`, `"odd":true`, "leave: null", `worth_of: "0"`,
	}
	for _, name := range names {
		wanted = append(wanted, name+": ") // it commits
	}
	for _, text := range wanted {
		if !strings.Contains(seen.String(), text) {
			t.Errorf("no reply has %q", text)
		}
	}
	return p
}
