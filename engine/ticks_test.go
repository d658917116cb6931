package engine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

const quietSchema = `
tables: {notes: {key: [id], columns: {id: {type: string}}}}
topics: {mail: {retain: {age: 1s}}}
procedures:
  add: {params: {id: string}, steps: [{insert: {table: notes, row: {id: params.id}}}]}
  remove: {params: {id: string}, steps: [{delete: {table: notes, key: [params.id]}}]}`

// quietGroup has a primary that logs ticks. Its monotonic clock is right, but its date need not be.
type quietGroup struct {
	*lab
	real            int64 // milliseconds
	reading, readAt int64
	ticks           int
}

// pass lets time go by without transactions.
func (g *quietGroup) pass(millis int64) {
	for end := g.real + millis; g.real < end; {
		at := g.machine.Position()
		if at.TickWaitMillis == 0 {
			g.millis, g.real = g.millis+end-g.real, end
			g.reading, g.readAt = at.ClockMillis, end
			return
		}
		step := min(max(g.readAt+at.TickWaitMillis-g.real, 0), end-g.real)
		g.real, g.millis = g.real+step, g.millis+step
		if g.real-g.readAt >= at.TickWaitMillis {
			g.tick()
		}
	}
}

func (g *quietGroup) tick() {
	tick := entry.Tick{Origin: g.origin(), TimeMillis: g.millis, ClockMillis: g.reading, Millis: g.real - g.readAt}
	before := g.machine.Position()
	g.log(entry.Encode(&tick))
	once := g.machine.Position()
	g.log(entry.Encode(&tick))
	if again := g.machine.Position(); again.ClockMillis != once.ClockMillis {
		g.t.Fatal("a repeated tick moves the clock")
	}
	if once.Revision != before.Revision || once.NowMillis != before.NowMillis || once.Digest != before.Digest {
		g.t.Fatalf("a tick changes %+v to %+v", before, once)
	}
	g.reading, g.readAt = once.ClockMillis, g.real
	g.ticks++
	if op, at, _ := g.view().Topics().Due(); at != 0 && at <= g.millis {
		g.run("", op)
	}
}

// trace is what a row that was added and removed, and a message, leave behind.
type trace struct {
	name     string
	revision uint64 // before it
	at       int64
}

func (g *quietGroup) leave(name string) trace {
	t := trace{name, g.machine.Position().Revision, g.real}
	for _, procedure := range []string{"add", "remove"} {
		typed, _ := program.ParseTransaction(fmt.Appendf(nil, `{"procedure": %q, "params": {"id": "row-%s"}}`, procedure, name), g.machine.Compiled())
		g.must(g.runKeyed(access.Who{Name: "root", Token: tokenOf("root")}, procedure+"-"+name, typed))
	}
	g.must(g.run("root", topic.Append("mail", []topic.Draft{{ID: "message-" + name, Value: []byte("1")}})))
	return t
}

func (g *quietGroup) stores(text string) bool {
	it := g.store.NewIter(nil, nil)
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		if bytes.Contains(it.Key(), []byte(text)) || bytes.Contains(it.Value(), []byte(text)) {
			return true
		}
	}
	return false
}

func TestThePastOfAQuietGroupEndsAtItsStatedTime(t *testing.T) {
	const minute, hour = 60_000, 3_600_000
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := &quietGroup{lab: newLab(t, engine.FormatTenants, quietSchema)}
		kept := []int64{10 * minute, 2 * hour, 24 * hour}[seed%3]
		g.log(entry.Encode(&entry.Settings{Origin: g.origin(), TimeMillis: g.millis, Version: 1, KeyRetentionMillis: kept}))
		g.pass(1)
		var traces []trace
		check := func() {
			view := g.view()
			for _, tr := range traces {
				age := g.real - tr.at
				_, hasOutcome, _ := view.Outcome(entry.ID{Key: "remove-" + tr.name, Caller: "root"})
				hasEvents := view.Events(tr.revision, func(*feed.Event) bool { return false }) == nil
				if age < kept && !(hasOutcome && g.stores("message-"+tr.name)) || age < hour && !hasEvents {
					t.Fatalf("seed %d: something has ended after %d ms", seed, age)
				}
				if age > kept+kept/8+20*minute && hasOutcome || age > hour+15*minute && hasEvents {
					t.Fatalf("seed %d: after %d ms, outcome %t, events %t", seed, age, hasOutcome, hasEvents)
				}
			}
		}
		for i := range 30 {
			traces = append(traces, g.leave(fmt.Sprint(i, ".")))
			if r.IntN(5) == 0 {
				g.millis += r.Int64N(100*hour) - 10*hour
			}
			for range 3 {
				g.pass(1 + r.Int64N([]int64{3000, minute, 10 * minute, hour}[r.IntN(4)]))
				check()
			}
			if r.IntN(5) == 0 {
				g.reopen(g.backup())
			}
		}
		for range 60 {
			g.pass(hour)
			check()
		}
		if at := g.machine.Position(); at.TickWaitMillis != 0 {
			t.Errorf("seed %d: the ticks don't end", seed)
		} else if _, err := g.view().At(at.Revision, nil, g.env); err != nil {
			t.Errorf("seed %d: reading the last revision: %v", seed, err)
		}
		for _, text := range []string{"row-", "remove-", "message-"} {
			if g.stores(text) {
				t.Errorf("seed %d: the state still has %q", seed, text)
			}
		}
		traces = []trace{g.leave("last")}
		check()
	}
}

func TestAnIdleGroupNeedsFewTicks(t *testing.T) {
	g := &quietGroup{lab: newLab(t, engine.FormatTenants, quietSchema)}
	g.must(g.send("root", `{"procedure": "add", "params": {"id": "a"}}`))
	if g.pass(30 * 24 * 3_600_000); g.ticks < 100 || g.ticks > 150 {
		t.Errorf("%d ticks in a month", g.ticks)
	}
}

func TestATickEndsNoLease(t *testing.T) {
	g := &quietGroup{lab: newLab(t, engine.FormatTenants, quietSchema)}
	ref := topic.Ref{Topic: "mail", Consumer: "sender"}
	g.must(g.run("root", topic.PutConsumer(ref, topic.Config{}, topic.From{})))
	g.must(g.run("root", topic.Append("mail", []topic.Draft{{Value: []byte("1")}})))
	if got, _ := g.receive(ref); len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	g.log(entry.Encode(&entry.Tick{Origin: g.origin(), ClockMillis: g.machine.Position().ClockMillis, Millis: 20 * 60_000}))
	if got, _ := g.receive(ref); len(got) != 0 {
		t.Errorf("received %v again", got)
	}
}

func TestOlderFormatsHaveNoTicks(t *testing.T) {
	g := &quietGroup{lab: newLab(t, engine.FormatUpkeep, quietSchema)}
	g.must(g.send("root", `{"procedure": "add", "params": {"id": "a"}}`))
	before := g.machine.Position()
	g.log(entry.Encode(&entry.Tick{Origin: g.origin(), ClockMillis: before.ClockMillis, Millis: 60_000}))
	if after := g.machine.Position(); before.TickWaitMillis != 0 || after.ClockMillis != before.ClockMillis {
		t.Errorf("%+v becomes %+v", before, after)
	}
}

// schemas.md: dropped data doesn't expire in a primary's first hour, or while timers are paused. Only the primary knows of the former.
func TestTicksLeaveTheEndOfADropToThePrimary(t *testing.T) {
	const day = 24 * 3_600_000
	g := &quietGroup{lab: newLab(t, engine.FormatTenants, "tables: {notes: {key: [id], columns: {id: {type: string}, text: {type: string}}}}")}
	g.mustChange("tables: {notes: {key: [id], columns: {id: {type: string}}}}")
	g.must(g.run("root", timer.Pause("")))
	g.pass(2 * day)
	g.must(g.run("root", timer.Tick()))
	if drops := orFail(g.view().Drops()); len(drops) != 1 || drops[0].AgeMillis < day {
		t.Errorf("after two quiet days, the drops are %+v", drops)
	}
}
