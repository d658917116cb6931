package program

import (
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func draws(c schema.Column) bool { return c.Default.Draws() }

// SharedDefault returns a column whose default draws and is needed by several rows of a batch, or "".
// Without ownDefaults, they would all get one value. Rows that exist need only their key.
// A plain tx.id outside the key is no mistake: it tells the batch that a row came with.
func (c *Compiled) SharedDefault(batch Typed, exists func(t *schema.Table, key []value.Value) bool) string {
	p, refused := c.Inline(batch.Source)
	if refused != nil || !slices.ContainsFunc(p.importer.table.Columns, draws) {
		return ""
	}
	var params [len(importParams)]value.Value
	for i, rest := 0, batch.Params; i < len(params); i++ {
		params[i], rest, _ = value.DecodeBinary(rest) // ParseTransaction wrote them
	}
	t, existing := p.importer.table, params[importExisting].Str()
	b := importRun{importer: p.importer, rest: []byte(params[importRows].Str()), given: make([]bool, len(t.Columns))}
	needed, seen := make([]bool, len(t.Columns)), map[string]bool{}
	for len(b.rest) > 0 {
		if abort := b.decode(); abort == errImportRows {
			break
		} else if abort != nil {
			continue
		}
		if key, known := b.plainKey(); known && (existing == existingSkip || existing == existingUpdate) {
			text := string(value.AppendBinary(nil, value.OfList(key)))
			if seen[text] || exists(t, key) {
				continue
			}
			seen[text] = true
		}
		for at := range t.Columns {
			x := t.Columns[at].Default
			if b.given[at] || !x.Draws() || !t.IsKey(at) && x.Source() == "tx.id" {
				continue
			}
			if needed[at] {
				return t.Columns[at].Name
			}
			needed[at] = true
		}
	}
	return ""
}

// plainKey returns the key of the present row, unless it depends on the transaction.
func (b *importRun) plainKey() (key []value.Value, known bool) {
	for _, at := range b.table.Key {
		v, known := b.fields[at], b.given[at]
		if x := b.table.Columns[at].Default; !known && x != nil {
			v, known = x.Const()
		}
		if !known {
			return nil, false
		}
		key = append(key, v)
	}
	return key, true
}
