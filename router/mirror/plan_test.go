package mirror

import (
	"strings"
	"testing"

	"lockstep/router/client"
)

// With a narrow role, some table is always withheld. That is no reason to stop for one that was renamed.
func TestAChosenTableIsFoundInAnotherHistory(t *testing.T) {
	for _, c := range []struct {
		had, name, renamedFrom string
		stops                  bool
	}{
		{"accounts", "ledger", "accounts", false},
		{"ledger", "accounts", "", false},
		{"ledger", "books", "ledger", false},
		{"ledger", "books", "accounts", false},
		{"accounts", "other", "", true},
	} {
		had := []*table{{TableLayout: client.TableLayout{ID: 1, Name: c.had}, ChosenAs: "accounts"}}
		l := &client.Layout{Tables: []client.TableLayout{{ID: 2, Name: c.name, RenamedFrom: c.renamedFrom}}, Withheld: []uint32{3}}
		if chosen, err := (&Config{Tables: []string{"accounts"}}).choose(l, had, false); (err != nil) != c.stops || !c.stops && len(chosen) != 1 {
			t.Errorf("%+v: %d tables, %v", c, len(chosen), err)
		}
	}
}

// A new table has the name by which a renamed one was chosen. That one is withheld, and must not be dropped.
func TestANamesakeIsNotTakenForAWithheldTable(t *testing.T) {
	had := []*table{
		{TableLayout: client.TableLayout{ID: 1, Name: "ledger"}, ChosenAs: "accounts"},
		{TableLayout: client.TableLayout{ID: 2, Name: "accounts"}, ChosenAs: "accounts"},
	}
	l := &client.Layout{Tables: []client.TableLayout{{ID: 2, Name: "accounts"}}, Withheld: []uint32{1}}
	if _, err := (&Config{Tables: []string{"accounts"}}).choose(l, had, false); err == nil || !strings.Contains(err.Error(), "all rows of ledger") {
		t.Errorf("the error is %v", err)
	}
	// Without withheld tables, the restore is from before the rename. The chosen name is valid, and must not stop the mirror.
	l.Withheld = nil
	if chosen, err := (&Config{Tables: []string{"accounts"}}).choose(l, had, false); err != nil || len(chosen) != 1 {
		t.Errorf("%d tables, %v", len(chosen), err)
	}
}
