package sql

import (
	"errors"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

const ownersSchema = `# ordered
tables:
  owners: {key: [id], columns: {id: {type: int}}}
  pets: {key: [id], columns: {id: {type: string}, owner: {type: int, references: owners, on_delete: cascade}}}
  toys: {key: [id], columns: {id: {type: int}, pet: {type: string, optional: true, references: pets, on_delete: set_null}}}`

func (g *group) previewDeletedOwners(o Options) *Preview {
	tx := must(ParseTransaction(bodyOf("delete from owners", `{"run": 1, "rows": 1}`)))
	return must(g.pool.Evaluate(g.view.Draft(engine.DraftOptions{ID: entry.ID{Key: "t"}}), tx, o, true)).Preview
}

func TestCascadeCountsTellNothingOfHiddenRows(t *testing.T) {
	g := newGroup(t, ownersSchema)
	g.execute("insert into owners values (1) ;; insert into pets (id, owner) values ('a', 1) ;; insert into toys (id, pet) values (1, 'a')")
	if p := g.previewDeletedOwners(Options{}); len(p.CascadeCounts) != 2 || p.CascadeCounts[1].SetNull != 1 {
		t.Fatalf("with all rights, the preview is %+v", p)
	}
	for _, hidden := range []string{"pets", "toys"} {
		for _, refusal := range []error{nil, errors.New("no right to read it")} {
			p := g.previewDeletedOwners(Options{Access: func(t *schema.Table) (engine.RowFilter, error) {
				if t.Name != hidden {
					return nil, nil
				}
				return func(value.Value) (bool, error) { return false, nil }, refusal
			}})
			if p != nil && (p.CascadeCounts != nil || p.CountsCut) {
				t.Errorf("with %s hidden (%v), the preview is %+v", hidden, refusal, p)
			}
		}
	}
}

func TestSlowCascadeCountsAreCutButMatchesAreNot(t *testing.T) {
	const keyBytes, pets = 1000, 50_000 // long keys fill the counter with fewer rows
	g := newGroup(t, ownersSchema)
	g.execute("insert into owners select value from generate_series(1, 5000)")
	for first := 0; first < pets; first += 1000 {
		g.execute(fmt.Sprintf("insert into pets (id, owner) select printf('%%0%dd', value), 1 from generate_series(%d, %d)", keyBytes, first, first+999))
	}
	p := g.previewDeletedOwners(Options{})
	counted := p.CascadeCounts[0].Deleted
	if !p.CountsCut || p.Matches != 5000 || counted < pets/2 || counted > maxCountBytes/keyBytes {
		t.Errorf("the preview is %+v", p)
	}
}
