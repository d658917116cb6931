package partition

import (
	"errors"
	"testing"
	"time"
)

func TestAFlushOfTheStoreShortensTheTail(t *testing.T) {
	p := newBench(t, 1000)
	p.tail.add(time.Now().Add(-tailTime))
	p.tail.since.Add(-int64(time.Second)) // a coarse clock may not have moved yet
	if err := p.Flush(); err != nil {
		t.Fatal(err)
	}
	p.apply(p.transfers(1))
	if p.FlushWhenDue(); !p.uncommitted.Load() {
		t.Fatal("one transfer got a flush of its own")
	}
	if !p.tail.due(time.Now().Add(tailAge)) {
		t.Error("that transfer would never be flushed")
	}
	p.tail.add(time.Now().Add(-tailTime))
	if p.FlushWhenDue(); p.uncommitted.Load() {
		t.Error("a long tail was not flushed")
	}
}

func TestAnIdleReplicaReturnsItsRows(t *testing.T) {
	p, limit := newBench(t, 5000), 1<<20
	p.cfg.Memory = func() int { return limit }
	if err := errors.Join(p.Settle(), p.loadMachine()); err != nil {
		t.Fatal(err)
	}
	p.apply(p.transfers(1000))
	if err := p.Settle(); err != nil {
		t.Fatal(err)
	}
	limit = p.TrimRows() / 2
	if got := p.TrimRows(); limit == 0 || got > limit {
		t.Errorf("%d bytes are cached, with a limit of %d", got, limit)
	}
}
