package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/internal/erase"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

const seatsSchema = `
tables:
  seats:
    columns: {id: {type: int}, n: {type: int}, until: {type: timestamp}}
    key: [id]
    indexes: {by_n: {columns: [n]}}
    expires: until
topics: {notes: {}}
procedures:
  book:
    params: {id: int, n: int}
    steps: [{upsert: {table: seats, key: [params.id], set: {n: params.n, until: "tx.now + duration(string(params.n) + 's')"}}}]
schedules: {hourly: {every: 1h, call: book, params: {id: 9, n: 1}}}
`

func newBoxOffice(t *testing.T, format uint32) *partGroup {
	p := &partGroup{courier{primary: newPrimary(t, 1, 0)}}
	t.Cleanup(p.close)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: format}))
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	p.schema(seatsSchema, nil)
	return p
}

func TestABarrierHoldsEverySubject(t *testing.T) {
	ref := topic.Ref{Topic: "notes", Consumer: "worker"}
	upload := file.Write{Path: "a", Key: "k", Step: file.Step{Begin: true, Finish: true}, Data: []byte("text")}
	operations := []program.Typed{
		topic.Append("notes", []topic.Draft{{Value: []byte("1")}}), topic.PutConsumer(ref, topic.Config{}, topic.From{}),
		topic.Receive(ref, 1, 0), topic.Ack(ref, nil), program.NewOperation("topic.housekeep", []string{"notes"}).Own(),
		upload.Operation(), file.Remove("a", file.Condition{}), file.Housekeep(),
		timer.Pause("hourly"), timer.Expire("seats", 1),
	}
	for format, during := range map[uint32]string{engine.FormatFiles: passes, engine.FormatGuards: isHeld, engine.FormatTenants: isHeld} {
		p, operations := newBoxOffice(t, format), operations
		if format >= engine.FormatGuards {
			operations = append(operations, topic.AckAndReceive(ref, nil, 1, 0), upload.Operation(), file.Prune("a", "b", 0))
		}
		if format >= engine.FormatTenants {
			operations = append(operations, engine.BeginErasure(""), erase.Step(), erase.Ready(), engine.FinishErasure(1))
		}
		p.expect(p.operate(participant.Prepare{Attempt: "cut", Program: participant.Barrier()}.Operation()), passes)
		for _, op := range operations {
			p.expect(p.operate(op), during)
		}
		p.move()
		p.decide("cut", true)
		for _, op := range operations {
			p.expect(p.operate(op), passes)
		}
	}
}

// seats counts the living seats at a revision. All ways to read them must agree.
func (p *partGroup) seats(revision uint64) int {
	p.t.Helper()
	v, err := p.View()
	p.must(err)
	defer v.Close()
	p.must(v.Rewind(revision, func() error { return nil }))
	t, ways := v.Compiled().Tables[0], map[string]int{}
	for id := range 3 {
		row, err := v.Row("seats", []string{fmt.Sprint(id)})
		if p.must(err); !row.IsNull() {
			ways["get"]++
		}
	}
	rows := v.Rows(t)
	for rows.Next() {
		ways["rows"]++
	}
	p.must(rows.Close())
	for name, span := range map[string]*program.Span{"key": {}, "index": {Index: t.Index("by_n")}} {
		p.must(v.Scan(t, span, func(value.Value) bool { ways["scan by "+name]++; return true }))
		c := v.Cursor(t, span.Index, nil, func() error { return nil })
		for p.must(c.Start(&engine.Range{}, false)); c.Valid(); p.must(c.Next()) {
			ways["cursor by "+name]++
		}
		p.must(c.Close())
	}
	for _, n := range ways {
		if n != ways["get"] || len(ways) != 6 {
			p.t.Fatalf("at revision %d, reads disagree: %v", revision, ways)
		}
	}
	return ways["get"]
}

// afterSeconds lets time pass, sweeps, and returns the revision.
func (p *partGroup) afterSeconds(n int64) uint64 {
	p.now += n * 1000
	return p.expect(p.operate(timer.Expire("seats", 10)), passes).Revision
}

func TestAHeldRowDoesNotExpireAndComeBack(t *testing.T) {
	for _, format := range []uint32{engine.FormatFiles, engine.FormatGuards} {
		for end, want := range map[string]int{"commit": 2, "abort": 0, "fork": 0} {
			p := newBoxOffice(t, format)
			for id, seconds := range []int{1, 5, 5} {
				p.expect(p.run(cell("book", id, seconds)), passes)
			}
			p.now += 2000
			p.expect(p.prepare("a", cell("book", 0, 100)), passes) // a new row, because the old one has ended
			p.expect(p.prepare("a", cell("book", 1, 100)), passes)
			p.expect(p.prepare("a", cell("book", 2, 1)), passes)
			during := p.afterSeconds(10)
			p.move()
			if n := p.seats(during); n != 1 {
				t.Fatalf("format %d: %d seats during the hold", format, n)
			}
			if end == "fork" {
				p.must(p.MoveTo(engine.Home{Fork: true}))
				p.move()
			} else {
				p.decide("a", end == "commit")
			}
			if n := p.seats(p.afterSeconds(1)); n != want {
				t.Errorf("format %d: %d seats after the %s", format, n, end)
			}
			if format == engine.FormatGuards && end != "fork" && p.seats(during) != 1 {
				t.Errorf("the %s has changed an earlier revision", end)
			}
		}
	}
}

func TestTheFeedShowsASparedRowAsUpdated(t *testing.T) {
	p := newBoxOffice(t, engine.FormatGuards)
	p.expect(p.run(cell("book", 1, 5)), passes)
	p.expect(p.prepare("a", cell("book", 1, 100)), passes)
	during := p.afterSeconds(10)
	p.decide("a", true)
	v, err := p.View()
	p.must(err)
	defer v.Close()
	ops := ""
	p.must(v.Events(during, func(e *feed.Event) bool {
		for _, c := range e.Changes {
			ops += c.Op()
		}
		return true
	}))
	if ops != "update" {
		t.Errorf("the feed has %q", ops)
	}
}
