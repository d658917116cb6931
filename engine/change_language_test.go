package engine_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
)

// One syllable in its two forms.
const (
	gaComposed   = "\u30ac"
	gaDecomposed = "\u30ab\u3099"
)

const foldingSchema = `
functions:
  inner: {params: {s: string}, expr: fold(s)}
  plain: {params: {s: string}, expr: inner(s)}
tables:
  t:
    key: [id]
    columns: {id: {type: int}, name: {type: string}, folded: {type: string, computed: plain(row.name)}}
    indexes:
      by_name: {columns: [folded], unique: true}
      short: {columns: [id], where: size(fold(row.name)) == 1}
      other: {columns: [name]}
procedures:
  find: {params: {s: string}, steps: [], return: plain(params.s)}
`

// newFoldingLab returns a group in language 8 whose table t has these names, with ids from 0.
func newFoldingLab(t *testing.T, document string, names ...string) *lab {
	l := newLab(t, engine.FormatUpkeep, document)
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatTenants}))
	for id, name := range names {
		l.must(l.putName(id, name))
	}
	return l
}

func (l *lab) putName(id int, name string) outcome.Reply {
	return l.send("root", fmt.Sprintf(`{"body": "upsert t {id: %d, name: '%s'}"}`, id, name))
}

func (l *lab) beginSwitch(version uint32) string {
	return string(l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: version}))))
}

// endSwitch completes the switch, after which the group must have a language.
func (l *lab) endSwitch(want uint32) {
	l.t.Helper()
	for l.machine.Change() != nil {
		l.must(l.advanceChange(0))
	}
	if got := l.machine.Position().Language; got != want || l.machine.Compiled().Language != want {
		l.t.Errorf("the group has language %d, want %d", got, want)
	}
	if broken := l.brokenRow(); broken != "" {
		l.t.Error(broken)
	}
}

func (l *lab) rehearseSwitch() engine.Rehearsal {
	return l.view().RehearseLanguage(orFail(l.machine.Compiled().Env().At(lang.TenantsVersion)), nil)
}

func TestASwitchComputesFoldAgainInSteps(t *testing.T) {
	l := newFoldingLab(t, foldingSchema, "a", "b", gaDecomposed)
	l.wantIn(l.planned(foldingSchema+"topics: {news: {}}"), "language 9 treats them alike")
	plan := l.rehearseSwitch().Plan
	l.wantIn(fmt.Sprint(plan.Changes), "[tables.t.columns.folded tables.t.indexes.by_name tables.t.indexes.short]")
	l.wantIn(fmt.Sprint(plan.Risks), "procedures.find: it uses fold")

	change := l.beginSwitch(lang.TenantsVersion)
	l.advanceChange(1)
	l.must(l.putName(0, "x"+gaDecomposed)) // the switch has passed this row
	l.reopen(l.backup())
	l.wantIn(fmt.Sprint(l.scan("t")), "folded:x"+gaDecomposed)
	if again := l.beginSwitch(lang.TenantsVersion); again != change {
		t.Errorf("a second request waits for change %s, want %s", again, change)
	}
	l.endSwitch(lang.TenantsVersion)
	l.reopen(l.backup())
	l.wantIn(fmt.Sprint(l.scan("t")), "folded:x"+gaComposed)
	l.wantIn(l.putName(9, gaComposed).Outcome.Code, "unique_violation")

	l.beginSwitch(lang.UpkeepVersion)
	l.endSwitch(lang.UpkeepVersion)
}

func TestRowsThatDoNotFitTheNewFoldStopASwitch(t *testing.T) {
	const checked = `tables: {t: {key: [id], columns: {id: {type: int}, name: {type: string}}, checks: [{expr: fold(row.name) == row.name, code: plain}]}}`
	for document, want := range map[string]string{foldingSchema: "has the same values", checked: "does not pass the check plain"} {
		l := newFoldingLab(t, document, gaComposed, gaDecomposed)
		l.wantIn(fmt.Sprint(l.rehearseSwitch().First), want)
		l.beginSwitch(lang.TenantsVersion)
		l.endSwitch(lang.UpkeepVersion)

		l.must(l.putName(1, "other"))
		l.beginSwitch(lang.TenantsVersion)
		l.advanceChange(0)
		l.must(l.putName(1, gaDecomposed)) // after all rows were checked
		l.endSwitch(lang.UpkeepVersion)

		l.must(l.putName(1, "other"))
		l.beginSwitch(lang.TenantsVersion)
		l.endSwitch(lang.TenantsVersion)
	}
}

func TestADroppedTableDoesNotBringBackTheEarlierFold(t *testing.T) {
	l := newFoldingLab(t, orders("name: {type: string}, folded: {type: string, computed: fold(row.name)}"), gaDecomposed)
	l.mustChange("{}")
	l.wantIn(fmt.Sprint(l.rehearseSwitch().Dependants), `run "lockstep schema restore GROUP t" before this change`)
	l.beginSwitch(lang.TenantsVersion)
	l.wantIn(l.restoreKept("t").Outcome.Message, "--language 8")
	l.beginSwitch(lang.UpkeepVersion)
	l.must(l.restoreKept("t"))
	l.beginSwitch(lang.TenantsVersion)
	l.endSwitch(lang.TenantsVersion)
}

func TestASwitchBackWaitsForTheEndOfASwitch(t *testing.T) {
	l := newFoldingLab(t, foldingSchema, "a")
	l.beginSwitch(lang.TenantsVersion)
	back := l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: lang.UpkeepVersion}))
	l.wantIn(back.Outcome.Code, engine.CodeInProgress)
	l.endSwitch(lang.TenantsVersion)
}

func TestASwitchNamesTheRolesAndRunsThatUseFold(t *testing.T) {
	const tidy = `  tidy: {params: {id: int, name: string}, steps: [{upsert: {table: t, row: {id: params.id, name: plain(params.name)}}}]}`
	l := newFoldingLab(t, foldingSchema+tidy, "a", "b")
	l.must(l.send("root", batchOf("tidy", 1, 1)))
	r := l.rehearseSwitch()
	l.wantIn(fmt.Sprint(r.Dependants), "the run of tidy over t is unfinished, and its remaining rows will get other results of fold")
	for rules, want := range map[string]int{
		`read: [{table: t, when: "fold(row.name) == caller.name"}]`:                                         1,
		`call: [{procedure: find, when: "plain(params.s) == caller.name"}]`:                                 1,
		`call: [{procedure: tidy, rows: {t: "fold(row.name) == caller.name"}}]`:                             1,
		"lookups: {m: {table: t, key: ['size(fold(caller.name))']}}\nread: [{table: t, when: 'm != null'}]": 1,
		`read: [{table: t, when: "row.name == 'fold(x)'"}]`:                                                 0,
	} {
		role, problems := access.ParseIn(lang.NewestVersion, []byte("role: r\n"+rules))
		if problems != nil {
			t.Fatal(rules, problems)
		}
		if got := role.Broken(l.machine.Compiled(), r.Next); len(got) != want {
			t.Errorf("%s: got %q", rules, got)
		}
	}
}
