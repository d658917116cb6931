package replay

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/lang"
)

func (n *node) upload(by, path, content string) entry.Item {
	n.counter++
	t := (&file.Write{Path: path, Key: "k", Data: []byte(content), Step: file.Step{Begin: true, Finish: true}}).Operation()
	return entry.Item{
		ID: entry.ID{Key: fmt.Sprint(n.counter), Caller: by}, Token: by,
		Fingerprint: t.Fingerprint(), Proc: int32(t.Proc), Source: t.Source, Params: t.Params,
	}
}

// Below format 7, a rule for topics voids a role in an early language. A schema with topics is
// rehearsed in a later one, so uploads that were refused succeed.
func TestFilesThatDifferAreReported(t *testing.T) {
	n := newNode(t)
	n.record(false)
	n.schema(bank)
	n.raise(engine.FormatFiles)
	callers := access.Table{
		On:      true,
		Callers: []access.Caller{{ID: "ann", Name: "ann", Roles: []string{"clerk"}}, {ID: "root", Name: "root", Roles: []string{access.Admin}}},
		Roles:   []string{`{"role":"clerk","append":["out"],"files":{"write":["docs/"]}}`},
	}
	n.apply(entry.Encode(&entry.Access{TimeMillis: n.now, Version: 1, Table: callers.Append(nil)}))
	n.batch(n.upload("root", "docs/replaced", "old"), n.upload("root", "docs/same", "text"))
	n.batch(n.upload("ann", "docs/added", "text"), n.upload("ann", "docs/replaced", "newer"))
	n.apply(entry.Encode(&entry.Language{TimeMillis: n.now, Version: lang.ServicesVersion}))
	raw := n.done()

	if r := replayOf(t, raw, Options{Schema: []byte(bank)}).Rehearsal; !r.Equal {
		t.Errorf("the same schema: %+v", r)
	}
	r, got := replayOf(t, raw, Options{Schema: []byte(bank + "topics: {out: {}}\n")}).Rehearsal, ""
	for _, d := range r.Others {
		got += fmt.Sprintf("%s: %d gone, %d new, %d changed;", d.What, d.OnlyBefore, d.OnlyAfter, d.Changed)
		for _, e := range d.Examples {
			got += " " + string(e.Key)
		}
	}
	if want := `files: 0 gone, 1 new, 1 changed; "docs/added" "docs/replaced"`; got != want {
		t.Errorf("got %s, want %s, in %+v", got, want, r)
	}
}
