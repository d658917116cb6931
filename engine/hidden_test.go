package engine_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// crowdedLab has 5 tenants with 100 rows each. ann is a member of the tenants 1 and 3.
func crowdedLab(t *testing.T) *lab {
	l := newLab(t, engine.NewestFormat, `
tables:
  members: {key: [tenant], columns: {tenant: {type: int}}}
  notes:
    key: [tenant, n]
    columns: {tenant: {type: int}, n: {type: int}, kind: {type: int, optional: true}}
    indexes: {by_kind: {columns: [kind]}, by_n: {columns: [n], unique: true}, by_both: {columns: [kind, n], unique: true}}`)
	l.must(l.send("root", `{"body": "insert members {tenant: 1}\ninsert members {tenant: 3}"}`))
	for half := range 2 {
		l.must(l.send("root", fmt.Sprintf(`{"body": "each i in lists.range(250):\n  insert notes {tenant: i %% 5, n: i + %d, kind: when(i %% 3 > 0, i %% 3)}"}`, 250*half)))
	}
	return l
}

// passFor lets ann read the notes under a condition, with a budget.
func (l *lab) passFor(when string, budget uint64) *access.Pass {
	l.grant("ann", "lookups: {m: {table: members, key: [row.tenant]}}\nread: [{table: notes, when: "+when+"}]")
	s := l.machine.Compiled()
	pass, abort := access.NewJudge(orFail(access.Decode(l.accessTable())), s, s.Env(), true).Admit(&access.Request{
		Who: access.Who{Name: "ann", Token: tokenOf("ann")}, Inline: true, Program: program.Reading(s.Table("notes")),
		Meter: &lang.Meter{Limit: budget}, Lookups: &access.Lookups{Rows: l.view()},
	})
	if abort != nil {
		l.t.Fatal(abort)
	}
	return pass
}

func TestLeapsOverHiddenRowsLoseNoOthers(t *testing.T) {
	l := crowdedLab(t)
	notes := l.machine.Compiled().Table("notes")
	n, _ := notes.Column("n")
	for _, when := range []string{"m != null", "m != null && row.kind == 2", "row.kind == 1", "row.n == 250", "row._revision % 2 == 0", "dyn(row).n == 250", "'false'"} {
		pass, v := l.passFor(when, program.CostLimit), l.view()
		sees := pass.RowFilter(notes)
		v.FilterUses(notes, pass.FilterColumns(notes))
		for _, index := range append(slices.Clone(notes.Indexes), nil) {
			for _, desc := range []bool{false, true} {
				scan := func(st program.State) (numbers []int64) {
					err := st.Scan(notes, &program.Span{Index: index, Desc: desc}, func(row value.Value) bool {
						if st != v || orFail(sees(row)) {
							numbers = append(numbers, row.Field(n).Int())
						}
						return true
					})
					return orFail(numbers, err)
				}
				var byCursor []int64
				c := v.Cursor(notes, index, sees, func() error { return nil })
				for err := c.Start(&engine.Range{}, desc); orFail(c.Valid(), err); err = c.Next() {
					byCursor = append(byCursor, orFail(c.Value(n)).Int())
				}
				want, got := scan(v), scan(pass.Over(v))
				if err := c.Close(); err != nil || !slices.Equal(got, want) || !slices.Equal(byCursor, want) {
					t.Errorf("%s, %v, desc %t: %d rows by a scan and %d by a cursor, want %d: %v", when, index, desc, len(got), len(byCursor), len(want), err)
				}
			}
		}
	}
}

func TestOnlyThePollLimitsHiddenRows(t *testing.T) {
	l, late := crowdedLab(t), errors.New("too late")
	for _, c := range []struct {
		when       string
		poll, want error
	}{
		{"m != null && row.n == 498", nil, nil}, // the budget is enough for a few rows
		{"m != null && row.n == 498", late, late},
		{"m != null && row.tenant == 3", late, nil}, // it leaps, and ends before the first poll
	} {
		pass, v := l.passFor(c.when, 1000), l.view()
		v.Guard(pass.Over)
		v.PollHidden(func(uint64) error { return c.poll })
		page, err := v.Page("notes", engine.PageOptions{Limit: 1})
		if !errors.Is(err, c.want) || err == nil && len(page.Rows) != 1 {
			t.Errorf("%s: %d rows and %v, want %v", c.when, len(page.Rows), err, c.want)
		}
	}
}

func TestThePollLearnsWhatConditionsOnHiddenRowsCost(t *testing.T) {
	l := crowdedLab(t)
	polled := func(when string) (total uint64) {
		pass, v := l.passFor(when, program.CostLimit), l.view()
		v.Guard(pass.Over)
		v.PollHidden(func(cost uint64) error {
			total += cost
			return nil
		})
		orFail(v.Page("notes", engine.PageOptions{Limit: 1}))
		return total
	}
	cheap, dear := polled("row.n == 498"), polled("'lists.range(200).all(i, i >= 0) && row.n == 498'")
	if dear < 10*cheap {
		t.Errorf("a condition with a loop costs %d, and a comparison %d", dear, cheap)
	}
}
