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
	"lockstep/engine/store"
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
		if took := time.Since(began); took > time.Second {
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

func TestTransfersAndDigestsOutlastTheViews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newCounters(t)
		want := l.result(&history{}).content
		l.log(entry.Encode(&entry.Checkpoint{ID: 1, Contents: entry.ContentsAsked}))
		done := l.beginRewrite()
		<-time.After(contentLife - time.Second)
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
