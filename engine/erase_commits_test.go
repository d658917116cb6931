package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/internal/erase"
	"lockstep/engine/program"
)

// together returns an entry with several programs.
func (l *lab) together(all ...program.Typed) []byte {
	b := entry.Batch{Origin: l.origin(), TimeMillis: l.millis, SchemaVersion: l.machine.Compiled().Version}
	for _, t := range all {
		l.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Key: fmt.Sprint("k", l.counter), Caller: "root"}, Token: tokenOf("root"), Proc: int32(t.Proc), Source: t.Source, Params: t.Params})
	}
	return entry.AppendBatch(nil, &b)
}

// wantOneState applies entries with a commit after each, with a restart after each, and with one commit at the end.
func (c *clinic) wantOneState(entries ...[]byte) {
	c.t.Helper()
	saved, states := c.backup(), map[string]bool{}
	commit := func() { orFail(c.machine.Commit()) }
	restart := func() {
		commit()
		c.reopen(c.backup())
	}
	for _, afterEach := range []func(){commit, restart, func() {}} {
		c.reopen(saved)
		for _, cmd := range entries {
			c.index++
			if err := c.machine.Apply(entry.Raw{Index: c.index, Cmd: cmd}); err != nil {
				c.t.Fatal(err)
			}
			afterEach()
		}
		commit()
		states[fmt.Sprint(orFail(engine.ContentDigest(nil, testStore{c.store})), c.machine.Position().Digest)] = true
	}
	if len(states) != 1 {
		c.t.Errorf("the same entries give %d states", len(states))
	}
}

// beforeTheSweep returns a group whose erasure can sweep the dead notes of three patients.
func beforeTheSweep(t *testing.T) *clinic {
	c := newClinic(t)
	for _, id := range []string{"a", "b", "c"} {
		c.do(`{"insert": {"table": "patients", "row": {"id": "'%s'", "name": "'old'", "note": "'%s'"}}}`, id, c.plant(id))
	}
	c.dropNotes()
	c.purge(orFail(c.view().Drops())[0])
	c.begin()
	c.pass(2 * eraseHour)
	return c
}

func TestASweepDoesNotDependOnCommits(t *testing.T) {
	c := beforeTheSweep(t)
	c.edit(`code: {type: string, default: "''"}`, `code: {type: int, default: 0, from: "size(old.code)"}`) // the feed now has whole old rows
	rename := func(id string) program.Typed {
		return c.typed("%s", stepsOf(`{"update": {"table": "patients", "key": ["'%s'"], "set": {"name": "'new'"}}}`, id))
	}
	read := c.typed("%s", stepsOf(`{"get": {"table": "patients", "key": ["'b'"], "as": "b"}}`))
	c.wantOneState(c.together(rename("a"), read), c.together(read, erase.Step(), read, rename("c")), c.together(read, read))
	if got := c.found(); fmt.Sprint(got) != "[a]" { // its event is older than the sweep
		t.Errorf("these are left: %q", got)
	}
	c.wantIn(fmt.Sprint(c.scan("patients")), "id:a name:new")
	c.wantIn(fmt.Sprint(c.scan("patients")), "id:b name:old")
}

func TestASweepDoesNotBringBackTheRowsOfAPurgedTable(t *testing.T) {
	c := beforeTheSweep(t)
	table := c.machine.Compiled().Table("patients").ID
	c.edit(c.document[strings.Index(c.document, "  patients:"):strings.Index(c.document, "  old:")], "")
	c.purge(orFail(c.view().Drops())[0])
	entries := [][]byte{c.together(erase.Step())}
	for i := range int64(8) { // they end the earlier schema, and with it the table
		entries = append(entries, entry.Encode(&entry.Tick{Origin: c.origin(), TimeMillis: c.millis, ClockMillis: c.machine.Position().ClockMillis + i*20*eraseMinute, Millis: 20*eraseMinute + 1000}))
	}
	c.wantOneState(entries...)
	if orFail(engine.CountRows(testStore{c.store}, []uint32{table}, nil)) != 0 {
		t.Error("rows are left")
	}
}

func TestASweepSparesTheColumnsOfARunningChange(t *testing.T) {
	c := beforeTheSweep(t)
	c.propose(strings.Replace(c.document, "code: {", `whole: {type: string, from: "old.name + old.id"}, code: {`, 1))
	c.advanceChange(2)
	running := c.machine.Change()
	c.wantOneState(
		c.together(erase.Step()),
		c.together(c.typed("%s", stepsOf(`{"update": {"table": "patients", "key": ["'b'"], "set": {"name": "'new'"}}}`))),
	)
	if left := c.found(); left != nil || c.machine.Change().Rows != running.Rows {
		t.Errorf("these are left: %q, and the change is %+v", left, c.machine.Change())
	}
	for c.machine.Change() != nil {
		c.advanceChange(0)
	}
	for _, want := range []string{"whole:olda", "whole:newb", "whole:oldc"} {
		c.wantIn(fmt.Sprint(c.scan("patients")), want)
	}
}
