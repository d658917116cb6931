package partition

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/engine/value"
)

// With several cores, commits run in the background. The history also has schema changes.
func TestRewritesDoNotShow(t *testing.T) {
	for seed := range uint64(3) {
		h := newHistory(t, seed)
		h.generate(150)
		twin := openOn(t, newDisk(), 1)
		twin.apply(h.entries)
		want := twin.result(h)
		twin.close()

		c := openOn(t, newDisk(), 1+int(seed))
		rng := rand.New(rand.NewPCG(seed, 2))
		for part := range slices.Chunk(h.entries, 15) {
			var rewriting sync.WaitGroup
			rewriting.Go(func() {
				if err := c.Rewrite(nil, nil); err != nil {
					t.Error(err)
				}
			})
			for i := range part {
				c.apply(part[i : i+1])
				switch rng.IntN(4) {
				case 0:
					c.result(h)
				case 1:
					if err := c.Sync(); err != nil {
						t.Error(err)
					}
				}
			}
			rewriting.Wait()
		}
		if got := c.result(h); got != want || c.fatal != nil {
			t.Errorf("seed %d: %s; fatal: %v", seed, difference(got, want), c.fatal)
		}
		c.close()
	}
}

func (l *timeline) folders() []string {
	names, err := l.disk.List("copy")
	l.check(err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "v1-") })
}

// beginRewrite returns when the rewrite has ended, or waits for readers.
func (l *timeline) beginRewrite() <-chan error {
	done := make(chan error, 1)
	go func() { done <- l.Rewrite(nil, nil) }()
	synctest.Wait()
	return done
}

func newCounters(t *testing.T) (l *timeline, earlier uint64) {
	l = newTimeline(t, engine.NewestFormat)
	l.setSchema(counterSchema)
	l.setCounters(5)
	earlier = l.Position().Revision
	l.setCounters(8)
	return l, earlier
}

func TestARewriteSoonGivesUpADigestThatNobodyAsksFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		l.log(entry.Encode(&entry.Checkpoint{ID: 7, Contents: entry.ContentsAsked}))
		began := time.Now()
		l.check(l.Rewrite(nil, nil))
		if took := time.Since(began); took > lifeAfterRewrite+time.Second {
			t.Errorf("it waited %v", took)
		}
	})
}

func TestARewriteDropsLayersPinsAndRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, earlier := newCounters(t)
		v, err := l.PinnedView(earlier, keepGoing)
		l.check(err)
		l.describe(v)
		cached := l.cached.Load()
		if len(l.folders()) != 2 || len(l.pins.byRevision) != 1 {
			t.Fatalf("there is nothing to drop: %v", l.folders())
		}
		began := time.Now()
		l.check(l.Rewrite(nil, nil))
		if took := time.Since(began); took > pinIdleTime+time.Second {
			t.Errorf("it waited %v without readers", took)
		}
		if len(l.folders()) != 1 || len(l.pins.byRevision) != 0 || l.cached.Load() > cached/4 {
			t.Errorf("left are %v, %d pins and %d bytes of rows", l.folders(), len(l.pins.byRevision), l.cached.Load())
		}
	})
}

func TestReadsOfThePastGoOnAcrossARewrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, earlier := newCounters(t)
		first, old := l.view(), l.view()
		l.check(first.Rewind(earlier, keepGoing))
		want := l.describe(first)
		done := l.beginRewrite()
		l.setCounters(3)
		l.expect(l.view(), earlier, want)
		if len(done) > 0 {
			t.Fatal("the rewrite did not wait for a view")
		}
		l.expect(old, earlier, want)
		l.check(<-done)
		if slices.Contains(l.folders(), "v1-temporary") {
			t.Errorf("the earlier layers are left: %v", l.folders())
		}
		l.expect(l.view(), earlier, want)
	})
}

func TestTransfersAndDigestsOutlastTheSwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		want := l.result(&history{}).content
		l.log(entry.Encode(&entry.Checkpoint{ID: 1, Contents: entry.ContentsAsked}))
		done := l.beginRewrite()
		<-time.After(lifeAfterRewrite - time.Second)
		d, err := l.Digests(context.Background(), 1)
		l.check(errors.Join(err, <-done))
		if d.Content != want {
			t.Error("the digest differs")
		}

		prepared, err := l.PrepareSnapshot()
		l.check(err)
		done = l.beginRewrite()
		<-time.After(30 * time.Minute)
		var stream bytes.Buffer
		l.check(l.SaveSnapshot(prepared, &stream, nil))
		l.check(<-done)
		l.check(l.RecoverFromSnapshot(&stream, nil))
	})
}

func TestWhatOutlastsARewriteFailsHarmlessly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		l.setCounters(1000)
		l.cfg.Pacer = NewPacer(1) // the scrub would take days
		at := l.Position()
		l.log(entry.Encode(&entry.Checkpoint{ID: 1, Contents: entry.ContentsScrubbed}))
		l.log(entry.Encode(&entry.Verdict{Checkpoint: 1, Revision: at.Revision, Running: at.Digest, HasContent: true, Agreed: []uint64{2, 3}}))
		prepared, err := l.PrepareSnapshot()
		l.check(err)
		frozen, err := l.Freeze()
		l.check(err)
		defer frozen.Close()
		l.check(l.Rewrite(nil, nil))

		_, scrubErr := l.Digests(context.Background(), 1)
		for _, err := range []error{scrubErr, l.SaveSnapshot(prepared, io.Discard, nil), frozen.Save(io.Discard, nil)} {
			if !errors.Is(err, store.ErrReplaced) {
				t.Errorf("the error is %v", err)
			}
		}
		synctest.Wait()
		l.setCounters(1)
		if l.fatal != nil || l.diverged.Load() {
			t.Errorf("fatal: %v; diverged: %v", l.fatal, l.diverged.Load())
		}
	})
}

func TestOnlyAServingCopyIsRewritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		defer l.view().Close()
		done := l.beginRewrite()
		l.close()
		for _, err := range []error{<-done, l.Rewrite(nil, nil)} {
			if _, closed := errors.AsType[store.ClosedError](err); !closed {
				t.Errorf("the error of a closed copy is %v", err)
			}
		}
		l, _ = newCounters(t)
		l.Outvote(1)
		if err := l.Rewrite(nil, nil); !errors.Is(err, ErrDiverged) {
			t.Errorf("the error of a diverged copy is %v", err)
		}
	})
}

// An export opens a view for each table, and the feed may no longer reach its revision.
func TestAnExportGoesOnAcrossARewrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTimeline(t, engine.FormatHistory)
		l.setSchema(counterSchema)
		l.setCounters(5)
		revision, want := l.Position().Revision, l.describe(l.view())
		table, err := l.PinnedView(0, keepGoing)
		l.check(err)
		for range 40 {
			for range 120 {
				l.tick()
			}
			l.setCounters(9)
		}
		if _, compacted := errors.AsType[*engine.CompactedError](l.refusal(revision)); !compacted {
			t.Fatal("the feed still has the revision")
		}
		table.Close() // it is between two tables at the switch
		done := l.beginRewrite()
		<-time.After(pinIdleTime / 2)
		table, err = l.PinnedView(revision, keepGoing)
		l.check(err)
		for range 3 {
			<-time.After(15 * time.Minute)
			if got := l.describe(table); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			<-time.After(pinIdleTime / 2)
			table, err = l.PinnedView(revision, keepGoing)
			l.check(err)
		}
		table.Close()
		ended := time.Now()
		l.check(<-done)
		if took := time.Since(ended); took > 2*pinIdleTime || len(l.pins.byRevision) != 0 {
			t.Errorf("it waited %v after the export, and left %d pins", took, len(l.pins.byRevision))
		}
	})
}

func TestAnExportThatOutlastsARewriteIsToldWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, earlier := newCounters(t)
		v, err := l.PinnedView(earlier, keepGoing)
		l.check(err)
		defer v.Close()
		counters := v.Compiled().Table("counters")
		scan := func() error { return v.Scan(counters, &program.Span{}, func(value.Value) bool { return true }) }
		l.check(scan())
		began := time.Now()
		l.check(l.Rewrite(nil, nil))
		if took := time.Since(began); took < time.Hour || took > 62*time.Minute {
			t.Errorf("it waited %v", took)
		}
		_, getErr := v.Get(counters, []value.Value{value.OfInt(1)})
		for _, err := range []error{scan(), getErr} {
			if err == nil || !strings.Contains(err.Error(), "rewritten") {
				t.Errorf("the error is %v", err)
			}
		}
		if len(l.folders()) != 1 || len(l.pins.byRevision) != 0 {
			t.Errorf("left are %v and %d pins", l.folders(), len(l.pins.byRevision))
		}
	})
}

func TestALaterExportOfTheSameRevisionDoesNotDelayARewrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		first, err := l.PinnedView(0, keepGoing)
		l.check(err)
		done := l.beginRewrite()
		later, err := l.PinnedView(0, keepGoing)
		l.check(err)
		defer later.Close()
		first.Close()
		began := time.Now()
		l.check(<-done)
		if took := time.Since(began); took > time.Second || len(l.pins.byRevision) != 1 {
			t.Errorf("it waited %v, and left %d pins", took, len(l.pins.byRevision))
		}
	})
}
