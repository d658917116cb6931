package engine_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
)

const teamsSchema = `
tables:
  people: {key: [user], columns: {user: {type: string}, team: {type: string, optional: true}, more: {type: json}}}
  notes: {key: [id], columns: {id: {type: int}, team: {type: string, optional: true}, other: {type: string, optional: true}}}
procedures:
  enter: {params: {"team?": string}}`

const lookUpMe = "lookups: {me: {table: people, key: [caller.name]}, nobody: {table: people, key: [\"''\"]}}\n"

// teamsLab has ann and the note 1 without a team, and the note 2 of the team red.
func teamsLab(t *testing.T, format uint32) *lab {
	l := newLab(t, format, teamsSchema)
	l.must(l.send("root", `{"body": "insert people {user: 'ann', more: {'team': null, 'teams': [null, 'red']}}"}`))
	l.must(l.send("root", `{"body": "insert notes {id: 1}\ninsert notes {id: 2, team: 'red'}"}`))
	return l
}

// Language 8 must replay as it is, and has a breach wherever its result differs.
func TestALookupsNullEqualsNoColumn(t *testing.T) {
	old, now := teamsLab(t, engine.FormatUpkeep), teamsLab(t, engine.FormatTenants)
	for _, c := range []struct{ when, before, want string }{
		{"row.team == me.team", "[1]", "[]"},
		{"me.team == row.team || row.id == 2", "[1,2]", "[2]"},
		{"!(row.team != me.team)", "[1]", "[]"},
		{"row.team in [me.team, 'red']", "[1,2]", "[2]"},
		{"me.team in [row.team]", "[1]", "[]"},
		{"[row.team] == [me.team]", "[1]", "[]"},
		{"{'t': row.team} == {'t': me.team}", "[1]", "[]"},
		{"[me].exists(m, m.team == row.team)", "[1]", "[]"},
		{"dyn(me)['team'] == row.team", "[1]", "[]"},
		{"me.more.team == row.team", "[1]", "[]"},
		{"row.team in me.more.teams", "[1,2]", "[2]"},
		{"[me.team].indexOf(row.team) >= 0", "[1]", "[]"},
		{"size([me.team, row.team].distinct()) == 1", "[1]", "[]"},
		{"sets.intersects([row.other, row.team], [me.team, 'red'])", "[1,2]", "[2]"},
		{"when(nobody != null, nobody.team) == row.team", "[1]", "[]"},
		{"me != null && nobody == null", "[1,2]", "[1,2]"},
		{"me.team == null && row.team == null", "[1]", "[1]"},
		{"me.team != 'banned'", "[1,2]", "[1,2]"},
		{"row.team in [null, me.team]", "[1]", "[1]"},
		{"me != null && row.team == row.other", "[1]", "[1]"},
		{"coalesce(me.team, 'red') == row.team", "[2]", "[2]"},
		{"me.team != null && row.team == me.team", "[]", "[]"},
		{"row.team == me.team && row.id > 0 && has(row.team)", "[]", "[]"},
	} {
		for l, want := range map[*lab]string{old: c.before, now: c.want} {
			l.grant("ann", fmt.Sprintf(lookUpMe+"read: [{table: notes, when: %q}]", c.when))
			if got := l.send("ann", `{"body": "scan notes as all\nreturn all.map(n, n.id)"}`).Outcome; string(got.Result) != want {
				t.Errorf("language %d, %s: ann sees %s%s, want %s", l.machine.Compiled().Language, c.when, got.Result, got.Message, want)
			}
		}
		r, _ := access.ParseStored(lang.NewestVersion, old.roles["ann"])
		differs := c.before != c.want
		breaches, plan := r.Breaches(old.machine.Compiled()), r.Broken(old.machine.Compiled(), now.machine.Compiled())
		if (len(breaches) > 0) != differs || (len(plan) > 0) != differs || len(r.Breaches(now.machine.Compiled())) > 0 {
			t.Errorf("%s: the breaches are %v, and the upgrade says %q", c.when, breaches, plan)
		}
	}
}

func TestALookupsNullPermitsNoWriteAndNoCall(t *testing.T) {
	for format, want := range map[uint32]string{engine.FormatUpkeep: "ok", engine.FormatTenants: "forbidden"} {
		l := teamsLab(t, format)
		l.grant("ann", lookUpMe+"write: [{table: notes, when: row.team == me.team}]\ncall: [{procedure: enter, when: params.team == me.team}]")
		for _, body := range []string{"insert notes {id: 3}", "delete notes[1]", "call enter()"} {
			if v := l.send("ann", `{"body": "`+body+`"}`); said(v) != want {
				t.Errorf("format %d, %s: %s %s", format, body, said(v), v.Outcome.Message)
			}
		}
	}
}
