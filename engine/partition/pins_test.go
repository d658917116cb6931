package partition

import (
	"errors"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/txlog/testkit/wait"
)

func TestPinsOutlastTheFeed(t *testing.T) {
	l := newTimeline(t, engine.FormatHistory)
	l.setSchema("tables: {a: {columns: {id: {type: int}, v: {type: int}}, key: [id]}}")
	write := func() {
		l.transact(fmt.Sprintf(`{"steps": [{"upsert": {"table": "a", "row": {"id": 1, "v": %d}}}]}`, l.counter))
	}
	pinned := func(revision uint64) *View {
		v, err := l.PinnedView(revision, keepGoing)
		l.check(err)
		return v
	}
	write()
	revision, want := l.Position().Revision, l.describe(l.view())
	write()
	first := pinned(revision)
	for range maxIdlePins + 5 {
		for range 120 {
			l.tick()
		}
		write()
		pinned(0).Close()
	}
	if got := len(l.pins.byRevision); got != maxIdlePins+1 {
		t.Errorf("%d snapshots are kept", got)
	}
	first.Close()
	if _, compacted := errors.AsType[*engine.CompactedError](l.refusal(revision)); !compacted {
		t.Fatal("other reads still get the revision")
	}
	if got := l.describe(pinned(revision)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	p := l.pins.byRevision[revision]
	p.expiry.Reset(0)
	wait.Works(t, func() error {
		if p.shared.users.Load() != 0 {
			return errors.New("the snapshot is still open")
		}
		return nil
	})
	if _, err := l.PinnedView(revision, keepGoing); err == nil {
		t.Error("the revision is available after its pin expired")
	}
}
