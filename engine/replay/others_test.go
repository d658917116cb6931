package replay

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

const paying = `
topics: {out: {}}
procedures:
  pay:
    steps:
      - emit: {topic: out, value: 10, key: "'a'"}
      - emit: {topic: undeclared, value: 20}
      - later: {id: "'reminder'", in: 1h, call: remind, params: {n: 30}}
  remind: {params: {n: int}, return: params.n}
`

func (n *node) raise(format uint32) {
	n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: format}))
}

func TestMessagesAndDelayedCallsAreRehearsed(t *testing.T) {
	n := newNode(t)
	n.record(false)
	n.raise(engine.NewestFormat)
	n.apply(entry.Encode(&entry.Begin{TimeMillis: n.now, Revision: 100}))
	n.schema(paying)
	n.batch(n.item(`{"procedure": "pay"}`))
	raw := n.done()
	for _, c := range []struct{ old, new, want string }{
		{"", "", ""},
		{"value: 20", "value: 21", `other messages [{"topic":"out","value":10},{"topic":"undeclared","value":21}];`},
		{"'a'", "'b'", `topic out [102,0] {"key":"a"} {"key":"b"};`},
		{"n: 30", "n: 31", `delayed calls "reminder" {"params":{"n":30}} {"params":{"n":31}};`},
		{"remind, params: {n: 30}}\n  remind: {", "nag, params: {n: 30}}\n  nag: {renamed_from: remind, ", ""},
	} {
		r, got := replayOf(t, raw, Options{Schema: []byte(strings.Replace(paying, c.old, c.new, 1))}).Rehearsal, ""
		for _, o := range r.Outcomes {
			got += fmt.Sprintf("%s %s;", o.Kind, o.Examples[0].After.Emitted)
		}
		for _, o := range r.Others {
			got += fmt.Sprintf("%s %s %s %s;", o.What, o.Examples[0].Key, o.Examples[0].Before, o.Examples[0].After)
		}
		if got != c.want || r.Equal != (c.want == "") || r.Transactions != 1 {
			t.Errorf("with %s: got %s in %+v", c.new, got, r)
		}
	}
}

func TestASchemaMayNeedTheLanguageThatTheGroupGetsLater(t *testing.T) {
	const withTopic = bank + "topics: {out: {}}\n"
	for _, switches := range []bool{true, false} {
		n := newNode(t)
		n.record(false)
		n.schema(bank)
		n.batch(n.open("alice", 10), n.open("bob", 0))
		n.raise(engine.NewestFormat)
		if switches {
			for _, version := range []uint32{lang.TypedVersion, lang.NewestVersion} {
				n.apply(entry.Encode(&entry.Language{TimeMillis: n.now, Version: version}))
			}
			n.schema(withTopic)
		}
		n.batch(n.transfer("alice", "bob", 1))
		report, err := tryReplay(t, n.done(), Options{Schema: []byte(withTopic)})
		switch {
		case !switches && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "needs language 5")):
			t.Errorf("a group that keeps its language: got %v", err)
		case switches && (err != nil || !report.Rehearsal.Equal || report.Rehearsal.Transactions != 3):
			t.Errorf("a group that switches: got %+v, %v", report, err)
		}
	}
}

// Recorded clients expect the revisions that they have read, whichever replica converts the rows.
func TestConversionsMakeNoConflictsInARehearsal(t *testing.T) {
	const table = "tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int%s}}}}"
	converted := fmt.Sprintf(table, ", from: old.n")
	n := newNode(t)
	n.record(false)
	n.raise(engine.NewestFormat)
	n.schema(fmt.Sprintf(table, ""))
	n.batch(n.item(`{"steps": [{"insert": {"table": "t", "row": {"id": 1, "n": 5}}}]}`))
	const expect = `{"steps": [{"expect": {"table": "t", "key": [1], "revision": %d}}]}`
	n.batch(n.item(expect, 2))
	for n.schema(converted); n.step(); {
	}
	n.batch(n.item(expect, 4))
	raw := n.done()
	for _, at := range []uint64{0, 2} {
		if report := replayOf(t, raw, Options{Schema: []byte(converted), At: at}); !report.Rehearsal.Equal || report.Aborted > 0 {
			t.Errorf("at %d: %+v", at, report.Rehearsal)
		}
	}
}

func TestARehearsalFollowsASwitchOfSeveralSteps(t *testing.T) {
	const folding = "tables: {t: {key: [id], columns: {id: {type: string}, folded: {type: string, computed: fold(row.id)}}}}\n"
	const insert = `{"steps": [{"insert": {"table": "t", "row": {"id": "'%d\u30ab\u3099'"}, "as": "r"}}], "return": "r.folded"}`
	n := newNode(t)
	n.record(false)
	n.raise(engine.FormatUpkeep)
	n.schema(folding)
	n.batch(n.item(insert, 1))
	n.raise(engine.FormatTenants)
	n.apply(entry.Encode(&entry.Language{TimeMillis: n.now, Version: lang.TenantsVersion}))
	n.batch(n.item(insert, 2))
	for n.step() {
	}
	n.batch(n.item(insert, 3))
	raw := n.done()
	for at := range uint64(5) {
		if report := replayOf(t, raw, Options{Schema: []byte(folding + "topics: {out: {}}"), At: at}); !report.Rehearsal.Equal {
			t.Errorf("at %d: %+v", at, report.Rehearsal)
		}
	}
}
