package engine

import (
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// returningRows names the tables whose expired rows a successor of the schema would bring back.
// Readers have seen those rows go, but no sweep has removed them yet.
func (v *View) returningRows(next *program.Compiled) (all []schema.Dependant, err error) {
	now := instant(v.pos.NowMillis)
	for _, t := range v.compiled.Tables {
		kept := next.TableByID(t.ID)
		if t.Expiry == nil || kept == nil || expiresAlike(t, kept) {
			continue
		}
		hasBacklog := false
		err := expiries(v.Records(), t, func(at value.Value, _, _ []byte) bool {
			hasBacklog = schema.Reached(at, now)
			return false
		})
		if err != nil {
			return nil, err
		}
		if hasBacklog {
			detail := fmt.Sprintf("%s has expired rows that aren't removed yet, and they may return; wait until lockstep schedule list shows no backlog", t.Name)
			all = append(all, schema.Dependant{Kind: schema.OnColumn, Name: "tables." + t.Name + ".expires", Detail: detail})
		}
	}
	return all, nil
}

// expiresAlike reports whether a table's successor expires by the same column.
func expiresAlike(t, kept *schema.Table) bool {
	return kept.Expiry != nil && kept.Columns[kept.Expiry.Columns[0]].ID == t.Columns[t.Expiry.Columns[0]].ID
}
