package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

const foldSchema = `
functions: {plain: {params: {s: string}, expr: fold(s)}}
tables:
  words:
    key: [id]
    columns: {id: {type: int}, word: {type: string}, folded: {type: string, computed: plain(row.word)}}
    indexes:
      by_word: {columns: [folded], unique: true}
      short: {columns: [id], where: size(fold(row.word)) < 4}
    checks: [{expr: "fold(row.word) != ''", code: empty}]
`

// makeFold returns a group that switches to the fold of language 9 while rows are written. Its first
// attempt meets a collision.
func makeFold(t testing.TB) *primary {
	p := newPrimary(t, 91, 50)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatUpkeep}))
	p.schema(foldSchema, nil)
	put := func(id int, word string) {
		p.send(fmt.Sprintf(`{"body": "upsert words {id: %d, word: '%s'} as w\nreturn w.folded"}`, id, word))
	}
	words := []string{"\u30ac", "\u30ab\u3099", "\uc57d", "\u110b\u1163\u11a8", "E\u0301", "\u0958", "\u0928\u094d\u093c", "=\u0338", "\uf900"}
	traffic := func() {
		for range 10 {
			id := p.rng.IntN(30)
			put(id, fmt.Sprint(id, words[p.rng.IntN(len(words))]))
		}
	}
	attempt := func(want uint32) {
		traffic()
		p.language(lang.TenantsVersion)
		p.completeChange(traffic)
		if got := p.Position().Language; got != want {
			t.Fatalf("the group has language %d, want %d", got, want)
		}
		traffic()
		p.checkpoint()
	}
	put(100, words[0])
	put(101, words[1])
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	attempt(lang.UpkeepVersion)
	put(101, "other")
	attempt(lang.TenantsVersion)
	put(101, words[1])
	p.checkpoint()
	return p
}
