package program_test

import (
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestOnlyTheMistakesThatAChangeAddsAreNew(t *testing.T) {
	const (
		table    = "tables: {t: {key: [id], columns: {id: {type: int}, state: {type: string, one_of: [paid, open]}}}}\nprocedures:\n"
		misspelt = `: {body: "scan t where row.state == 'payed' count as n"}` + "\n"
		open     = `: {body: "scan t where row.state == 'open' count as n"}` + "\n"
		total    = `: {body: "scan t limit 9 count as n"}` + "\n"
		before   = lang.TenantsVersion
		safe     = lang.SafetyVersion
	)
	withToken := strings.Replace(table, "state:", "token: {type: string, default: tx.uuid(0)}, state:", 1)
	for name, c := range map[string]struct {
		stored, next string
		from, to     uint32
		added, kept  int
	}{
		"another procedure changes":       {table + " a" + misspelt, table + " a" + misspelt + " b" + open, before, before, 0, 1},
		"the mistake is copied":           {table + " a" + misspelt, table + " a" + misspelt + " b" + misspelt, before, before, 1, 1},
		"one_of loses a compared value":   {table + " a" + open, strings.Replace(table, ", open", "", 1) + " a" + open, safe, safe, 1, 0},
		"the switch keeps none":           {table + " a" + misspelt, table + " a" + misspelt, before, safe, 1, 0},
		"a total would be silently cut":   {table, table + " a" + total, before, before, 1, 0},
		"a total would begin to abort":    {table + " a" + total, table + " a" + total, before, safe, 1, 0},
		"a new total aborts if it's cut":  {table, table + " a" + total, safe, safe, 0, 0},
		"all rows would share a token":    {table, withToken, before, before, 1, 0},
		"existing rows have no tx.id":     {table, strings.Replace(withToken, "uuid(0)", "id", 1), safe, safe, 1, 0},
		"all rounds would share an id":    {table, table + ` a: {body: "each n in [1, 2]: emit e value tx.uuid(0)"}`, safe, safe, 1, 0},
		"each round has its own id":       {table, table + ` a: {body: "each n, i in [1, 2]: emit e value tx.uuid(i)"}`, safe, safe, 0, 0},
		"the rounds refer to one id":      {table, table + ` a: {body: "each n in [1, 2]: emit e value tx.uuid(0)\nreturn tx.uuid(0)"}`, safe, safe, 0, 0},
		"all elements would share an id":  {table, table + ` a: {body: "return [1, 2].map(n, tx.uuid( 0 ))"}`, safe, safe, 1, 0},
		"a filter would keep all or none": {table, table + ` a: {body: "return [1, 2].filter(n, tx.random(1 + 1) < 0.5)"}`, safe, safe, 1, 0},
		"inner lists would be equal":      {table, table + ` a: {body: "return [1, 2].map(n, [1, 2].map(i, tx.uuid(i)))"}`, safe, safe, 1, 0},
		"each element has its own id":     {table, table + ` a: {body: "return [1, 2].map(n, [0, 1].map(i, tx.uuid(2 * n + i)))"}`, safe, safe, 0, 0},
		"lines come from their order":     {table, table + ` a: {body: "return [[1, 2], [3]].map(o, o.map(n, tx.uuid(n)))"}`, safe, safe, 0, 0},
		"the elements refer to one id":    {table, table + ` a: {body: "return [tx.uuid(0)] + [1, 2].map(n, tx.uuid(0))"}`, safe, safe, 0, 0},
		"each row gets its own token":     {table, withToken, before, safe, 0, 0},
	} {
		build := func(old *program.Compiled, src string, language uint32) *program.Compiled {
			s := newStory(t)
			s.language(language)
			doc, problems := schema.Parse([]byte(src))
			if problems != nil {
				t.Fatal(problems)
			}
			compiled, _, problems := program.Build(old, doc, s.env)
			if problems != nil {
				t.Fatal(problems)
			}
			return compiled
		}
		stored := build(nil, c.stored, c.from)
		added, kept := program.NewMistakes(stored, build(stored, c.next, c.to))
		if len(added) != c.added || len(kept) != c.kept {
			t.Errorf("%s: it adds %v, and keeps %v", name, added, kept)
		}
	}
}
