package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/internal/erase"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

func TestAReadyErasureLeavesNoDeletedValue(t *testing.T) {
	for _, keptMillis := range []int64{10 * eraseMinute, 24 * eraseHour} {
		c := newClinic(t)
		c.keepIDsFor(keptMillis)
		c.plantEverywhere()
		c.wantAllFound()
		rows := fmt.Sprint(c.scan("patients")[1:])
		e := c.begin()
		for c.erasures().Ready.Mark == 0 && c.millis <= e.DueMillis {
			c.do(`{"update": {"table": "patients", "key": ["'changes'"], "set": {"name": "tx.id"}}}`)
			c.serve()
			c.wait(0)
			if c.millis < e.BeganMillis+keptMillis-eraseMinute && !(c.stores(c.planted["outcome"]) && c.stores(c.planted["message id"])) {
				t.Fatalf("an id has ended after %d ms", c.millis-e.BeganMillis)
			}
		}
		ready := c.serveUntilReady(e)
		if left := c.found(); left != nil {
			t.Errorf("these are left: %q", left)
		}
		if left := orFail(c.view().ErasureLeftovers(ready, nil)); left != nil {
			t.Errorf("the leftovers are %+v", left)
		}
		if after := fmt.Sprint(c.scan("patients")[1:]); after != rows {
			t.Errorf("the rows %s became %s", rows, after)
		}
		for _, want := range []string{"the change feed", "the dropped column patients.note", "the dropped table old"} {
			if !c.waited[want] {
				t.Errorf("it never waited for %s, but for %v", want, c.waited)
			}
		}
		c.wantIn(c.runOver("queue", "look", fmt.Sprintf(`"tag": %q`, c.planted["params of a run"]), 1, 9), `"called":1,"done":true`)
		c.wantIn(c.runOver("queue", "look", `"tag": "other"`, 1, 9), "other params")

		c.do(`{"upsert": {"table": "seats", "row": {"id": "'late'", "until": "tx.now - duration('9000h')"}}}`)
		c.wantIn(string(c.must(c.run("", timer.Expire("seats", 100)))), "1")
	}
}

// Time alone doesn't end these. So the test above needs the sweep.
func TestSweepAllClearsWhatTimeDoesNot(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.plantEverywhere()
	for range 26 * 12 {
		c.serve()
		c.wait(0)
	}
	want := []string{
		"column of an abandoned change", "converted column", "cursor of a run", "dropped column", "dropped column in later events",
		"error of a consumer", "error of a schedule", "floor of expiries", "floor of the queue", "last key of a schedule",
		"mark of a restarted run", "params of a run", "spared row", "violation",
	}
	if got := c.found(); !slices.Equal(got, want) {
		t.Errorf("after a day, these are left:\n%q, want\n%q", got, want)
	}
	if err := engine.SweepAll(c.machine); err != nil {
		t.Fatal(err)
	}
	if left := c.found(); left != nil {
		t.Errorf("these are left: %q", left)
	}
}

func TestAnErasureWaitsForWorkThatIsUnderWay(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"upsert": {"table": "seats", "row": {"id": "'%s'", "until": "tx.now"}}}`, c.plant("expired row"))
	attempt, _ := c.hold("root", stepsOf(`{"upsert": {"table": "old", "row": {"id": "'%s'"}}}`, c.plant("prepared row")))
	c.must(c.conclude("root", fmt.Sprintf(`{"steps": [], "return": "'%s'"}`, c.plant("open record"))))
	c.put("queue", c.plant("cursor of a change"))
	c.put("queue", "z")
	c.propose(strings.Replace(c.document, "queue: {", "queue: {checks: [{expr: \"row.id != ''\", code: empty}], ", 1))
	c.advanceChange(1)
	c.remove("queue", c.planted["cursor of a change"])
	e := c.begin()
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups the removal of expired rows of seats]")
	for range 24 {
		c.serve()
	}
	manifest := coordinator.Record{ID: entry.ID{Key: c.plant("manifest")}, Coordinator: coordinator.Group{Name: "billing"}}
	c.must(c.run("", participant.Decide{Attempt: attempt, Manifest: manifest.Encode()}.Operation()))
	decidedIn := c.index
	if names, complete, err := c.view().SharingGroups(nil); fmt.Sprint(names, complete, err) != "[billing] true <nil>" {
		t.Errorf("the groups are %v, %t, %v", names, complete, err)
	}
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups]")
	c.must(c.run("", coordinator.Finish(c.machine.Coordinated())))
	c.wantIn(fmt.Sprint(c.step()), "[the schema change in progress]")
	for c.machine.Change() != nil {
		c.advanceChange(0)
	}
	e.DueMillis += 2 * eraseHour
	if ready := c.serveUntilReady(e); ready.Index <= decidedIn || c.found() != nil {
		t.Errorf("%+v leaves %q; the decision was entry %d", ready, c.found(), decidedIn)
	}
}

// Each group that commits a part keeps the manifest, and that has the params and results of all parts.
func TestAnErasureNamesEveryGroupThatHasTheManifest(t *testing.T) {
	c := newClinic(t)
	attempt, _ := c.hold("root", stepsOf(`{"upsert": {"table": "old", "row": {"id": "'a'"}}}`))
	manifest := coordinator.Record{ID: entry.ID{Key: attempt}, Attempt: attempt, Coordinator: coordinator.Group{Name: "clinic"}, Parts: []coordinator.Part{
		{Group: coordinator.Group{Name: "clinic"}},
		{Group: coordinator.Group{Name: "billing"}, Result: []byte(c.plant("result of another group"))},
	}}
	c.must(c.run("", participant.Decide{Attempt: attempt, Commit: true, Manifest: manifest.Encode()}.Operation()))
	c.wantAllFound()
	if names, complete, err := c.view().SharingGroups(nil); fmt.Sprint(names, complete, err) != "[billing clinic] true <nil>" {
		t.Errorf("the groups are %v, %t, %v", names, complete, err)
	}
}

func TestAPreparedPartDoesNotBringBackADeadColumn(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"insert": {"table": "patients", "row": {"id": "'a'", "note": "'%s'"}}}`, c.plant("dropped column"))
	c.dropNotes()
	e := c.begin()
	for range 24 {
		c.serve()
	}
	attempt, _ := c.hold("root", stepsOf(`{"update": {"table": "patients", "key": ["'a'"], "set": {"name": "'b'"}}}`))
	c.purge(orFail(c.view().Drops())[0])
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups]")
	c.decide(attempt, true)
	if c.serveUntilReady(e); c.found() != nil {
		t.Errorf("these are left: %q", c.found())
	}
}

func TestASweepSparesWhatWasDroppedAfterTheMark(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"insert": {"table": "patients", "row": {"id": "'a'", "name": "'Ann'", "code": "'c'", "note": "'%s'"}}}`, c.plant("dropped column"))
	c.dropNotes()
	c.purge(orFail(c.view().Drops())[0])
	e := c.begin()
	c.edit(`name: {type: string, default: "''"}, `, "")
	start := strings.Index(c.document, "  patients:")
	c.edit(c.document[start:strings.Index(c.document, "  old:")], "")
	if c.serveUntilReady(e); c.found() != nil {
		t.Errorf("these are left: %q", c.found())
	}
	c.restoreAs("patients", "")
	c.restoreAs("patients.name", "")
	c.wantIn(fmt.Sprint(c.scan("patients")), "code:c id:a name:Ann")
}

func TestAnErasureListsWhatItNeverDeletes(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	worker := topic.Ref{Topic: "mail", Consumer: "worker"}
	c.must(c.run("root", topic.PutConsumer(worker, topic.Config{Attempts: 1}, topic.From{})))
	fill := func(name string) {
		message := []topic.Draft{{Value: fmt.Appendf(nil, "%q", name)}}
		c.must(c.run("root", topic.Append("archive", message)))
		c.must(c.run("root", topic.Append("mail", message)))
		got, _ := c.receive(worker)
		c.must(c.run("root", topic.Retry(worker, []string{got[0].Receipt}, 1, "busy")))
		c.do(`{"later": {"id": "'delayed %s'", "in": "3d", "call": "fail", "params": {"id": "''"}}}`, name)
		c.do(`{"later": {"id": "'failed %s'", "in": "0s", "call": "fail", "params": {"id": "''"}}}`, name)
		c.must(c.run("", timer.MakeCall("failed "+name)))
		c.reportLoss(name, c.machine.Position().Revision)
	}
	fill("older")
	c.put("waiting", "a")
	c.put("waiting", "b")
	c.runOver("waiting", "look", `"tag": "t"`, 1, 1)
	e := c.begin()
	fill("newer")
	ready := c.serveUntilReady(e)
	c.wait(0)
	list := func() string {
		var lines []string
		for _, l := range orFail(c.view().ErasureLeftovers(ready, nil)) {
			lines = append(lines, fmt.Sprintf("%d %s %s, %dh", l.Count, l.Kind, l.Name, max(l.UntilMillis-e.BeganMillis+eraseMinute, 0)/eraseHour))
		}
		return strings.Join(lines, "; ")
	}
	const others = "1 messages archive, 168h; 1 dead messages mail/worker, 0h; 1 delayed calls , 72h; 1 failed calls , 0h; 1 lost parts , 0h; "
	c.wantIn(list(), others+"1 unfinished runs look over waiting, 0h")
	c.runOver("waiting", "look", `"tag": "t"`, 1, 9)
	c.wantIn(list(), others+"1 finished runs look over waiting, 0h")
	c.must(c.run("root", topic.Redrive(worker, 0)))
	c.wantIn(list(), "1 redriven messages mail/worker")
}

func TestRepeatedErasuresKeepTheirDeadlinesAndStayCheap(t *testing.T) {
	c := newClinic(t)
	for batch := range 10 {
		var rows []string
		for i := range 500 {
			rows = append(rows, fmt.Sprintf(`{"id": "%d.%d", "note": "n"}`, batch, i))
		}
		c.must(c.send("root", `{"import": {"table": "patients", "rows": [`+strings.Join(rows, ",")+`]}}`))
	}
	c.dropNotes()
	c.purge(orFail(c.view().Drops())[0])
	for hour := range 32 {
		before := c.steps
		c.begin()
		for range 12 {
			c.serve()
		}
		all := c.erasures()
		if all.Waiting[0].DueMillis < c.millis || len(all.Waiting) > 28 {
			t.Fatalf("%d wait, and the first is %+v", len(all.Waiting), all.Waiting[0])
		}
		if steps := c.steps - before; hour > 1 && steps > 2 || hour == 1 && c.steps < 3 {
			t.Fatalf("hour %d has %d steps", hour, steps)
		}
		if hour == 28 {
			defer func() {
				for _, mark := range []uint64{all.Ready.Mark, all.Ready.Mark, 1, c.machine.Position().Revision} {
					c.must(c.run("", engine.FinishErasure(mark)))
					if now := c.erasures(); now.Done.Mark != all.Ready.Mark || now.Ready.Mark <= now.Done.Mark {
						t.Errorf("after %d was confirmed: %+v and %+v", mark, now.Ready, now.Done)
					}
				}
			}()
		}
	}
}

func TestErasuresAreLimitedAndEndWithAFork(t *testing.T) {
	c := newClinic(t)
	first, last := c.begin(), engine.Erasure{}
	for range 2 * erase.MaxListed {
		last = c.begin()
	}
	saved := c.backup()
	c.recoverFrom(saved)
	if all := c.erasures().Waiting; len(all) != erase.MaxListed || all[0] != first || all[len(all)-1] != last {
		t.Errorf("these wait: %+v", all)
	}
	c.serveUntilReady(last)
	c.restore(saved, false)
	if all := c.erasures(); all.Waiting != nil || all.Ready.Mark != 0 {
		t.Errorf("a fork has %+v", all)
	}
}
