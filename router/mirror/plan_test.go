package mirror

import (
	"testing"

	"lockstep/router/client"
)

// With a narrow role, some table is always withheld. That is no reason to stop for one that was renamed.
func TestAChosenTableIsFoundInAnotherHistory(t *testing.T) {
	for _, c := range []struct {
		had, name, renamedFrom string
		stops                  bool
	}{{"accounts", "ledger", "accounts", false}, {"ledger", "accounts", "", false}, {"accounts", "other", "", true}} {
		had := []*table{{TableLayout: client.TableLayout{ID: 1, Name: c.had}, ChosenAs: "accounts"}}
		l := &client.Layout{Tables: []client.TableLayout{{ID: 2, Name: c.name, RenamedFrom: c.renamedFrom}}, Withheld: []uint32{3}}
		if chosen, err := choose([]string{"accounts"}, l, had, false); (err != nil) != c.stops || !c.stops && len(chosen) != 1 {
			t.Errorf("%+v: %d tables, %v", c, len(chosen), err)
		}
	}
}
