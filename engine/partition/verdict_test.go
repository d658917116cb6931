package partition

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/txlog/testkit/wait"
)

// judged is a replica after a history and a checkpoint, with its findings.
type judged struct {
	*testCopy
	index    uint64
	own      Digests
	findings chan Finding
}

const checkpointID = 4711

func newJudged(t *testing.T, contents entry.Contents) *judged {
	h := newHistory(t, 11)
	h.generate(30)
	j := &judged{testCopy: openTest(t, newDisk()), findings: make(chan Finding, 2)}
	j.cfg.Diverged = func(f Finding) { j.findings <- f }
	j.apply(h.entries)
	j.index = h.index
	j.log(entry.Encode(&entry.Checkpoint{ID: checkpointID, Contents: contents}))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	own, err := j.Digests(ctx, checkpointID)
	if err != nil {
		t.Fatal(err)
	}
	j.own = own
	return j
}

func (j *judged) log(cmd []byte) {
	j.index++
	j.apply([]entry.Raw{{Index: j.index, Cmd: cmd}})
}

func (j *judged) verdict(change func(*entry.Verdict)) {
	v := entry.Verdict{
		Checkpoint: checkpointID, Revision: j.own.Revision, Running: j.own.Running,
		HasContent: j.own.HasContent, Content: j.own.Content, Agreed: []uint64{1, 2},
	}
	change(&v)
	j.log(entry.Encode(&v))
}

// A verdict changes neither rows nor digests.
func TestVerdictChangesNothing(t *testing.T) {
	j := newJudged(t, entry.ContentsScrubbed)
	defer j.close()
	before := j.Position()
	j.verdict(func(*entry.Verdict) {})
	j.verdict(func(v *entry.Verdict) { v.Agreed, v.Differed = nil, []uint64{1, 2} })
	after := j.Position()
	if after.Index = before.Index; after != before {
		t.Errorf("the position was %+v and is %+v", before, after)
	}
	j.log(entry.Encode(&entry.Checkpoint{ID: 2, Contents: entry.ContentsAsked}))
	if again, err := j.Digests(context.Background(), 2); err != nil || again != j.own {
		t.Errorf("the digests were %+v and are %+v (%v)", j.own, again, err)
	}
	if len(j.findings) != 0 {
		t.Errorf("a correct replica reports %v", <-j.findings)
	}
}

// A checkpoint may be in the log twice. A replica that has started in between knows only the second.
func TestAVerdictOnTheOtherOfTwoEqualCheckpointsCondemnsNobody(t *testing.T) {
	j := newJudged(t, entry.ContentsNone)
	defer j.close()
	earlier := func(v *entry.Verdict) { v.Revision-- }
	j.verdict(earlier)
	j.checkpoints.mu.Lock()
	j.checkpoints.recent = append(j.checkpoints.recent, &checkpoint{id: checkpointID, digests: Digests{Revision: j.own.Revision + 1, Running: j.own.Running}})
	j.checkpoints.mu.Unlock()
	if j.verdict(func(v *entry.Verdict) { v.Revision++ }); len(j.findings) != 0 {
		t.Fatalf("a correct replica reports %v", <-j.findings)
	}
	for id := uint64(1); id <= 4; id++ { // a repetition comes within so many
		j.log(entry.Encode(&entry.Checkpoint{ID: id}))
		j.verdict(func(v *entry.Verdict) { v.Checkpoint = id; earlier(v) })
	}
	if len(j.findings) != 1 {
		t.Error("a replica that stays ahead isn't found")
	}
}

// A replica in the minority stops serving: it can't be read or streamed and applies
// nothing more.
func TestCopyInTheMinorityServesNothing(t *testing.T) {
	for kind, change := range map[string]func(*entry.Verdict){
		ByRunning: func(v *entry.Verdict) { v.Running[0]++ },
		ByContent: func(v *entry.Verdict) { v.Content[0]++ },
	} {
		j := newJudged(t, entry.ContentsScrubbed)
		j.verdict(func(*entry.Verdict) {})
		prepared, err := j.PrepareSnapshot()
		if err != nil {
			t.Fatal(err)
		}
		j.verdict(change)
		f := <-j.findings
		if f.Kind != kind || f.Own != j.own || f.Equal != j.own.Revision || f.Verdict.Checkpoint != checkpointID {
			t.Errorf("%s: found %+v", kind, f)
		}
		if _, err := j.View(); !errors.Is(err, ErrDiverged) {
			t.Errorf("%s: a view was opened: %v", kind, err)
		}
		if err := j.SaveSnapshot(prepared, discard{}, nil); !errors.Is(err, ErrDiverged) {
			t.Errorf("%s: the replica was streamed: %v", kind, err)
		}
		at := j.Position()
		j.verdict(func(*entry.Verdict) {})
		if j.Position() != at {
			t.Errorf("%s: entries are still applied", kind)
		}
		j.close()
	}
}

type discard struct{}

func (discard) Write(b []byte) (int, error) { return len(b), nil }

// If no majority agrees, the replica remembers that, even after crashes, until a majority
// agrees by digests of the same kind.
func TestHeldUntilAMajorityAgrees(t *testing.T) {
	j := newJudged(t, entry.ContentsScrubbed)
	none := func(v *entry.Verdict) { v.Agreed, v.Differed = nil, []uint64{1, 2, 3} }
	running := func(v *entry.Verdict) { v.HasContent = false }
	whole := func(*entry.Verdict) {}
	for _, step := range []struct {
		change func(*entry.Verdict)
		held   bool
	}{
		{whole, false}, {none, true}, {running, true}, {whole, false},
		{func(v *entry.Verdict) { none(v); running(v) }, true}, {running, false}, {none, true},
	} {
		j.verdict(step.change)
		if held := j.Judged().Held != nil; held != step.held {
			t.Fatalf("held: %t, want %t", held, step.held)
		}
	}
	if err := j.Sync(); err != nil {
		t.Fatal(err)
	}
	j.close()
	again := openTest(t, j.disk)
	defer again.close()
	is := again.Judged()
	if is.Held == nil || is.Last == nil || !is.Last.Held() || is.Content == nil || is.Content.Content != j.own.Content {
		t.Errorf("after a restart the verdicts are %+v", is)
	}
	moved := again.moved()
	defer moved.close()
	if moved.Judged().Held == nil {
		t.Error("a streamed replica does not know that the group is held")
	}
}

// Two decisions about one difference may overlap, such as an operator's choice and a majority that
// returns. If the second counted too, no replica would be left.
func TestTheFirstVerdictThatEndsAHoldStands(t *testing.T) {
	j := newJudged(t, entry.ContentsNone)
	defer j.close()
	j.verdict(func(v *entry.Verdict) { v.Agreed, v.Differed = nil, []uint64{1, 2, 3} })
	j.log(entry.Encode(&entry.Checkpoint{ID: 1}))
	j.log(entry.Encode(&entry.Checkpoint{ID: 2}))
	j.verdict(func(v *entry.Verdict) { v.Checkpoint = 1 })
	j.verdict(func(v *entry.Verdict) { v.Checkpoint, v.Chosen = 2, true; v.Running[0]++ })
	if len(j.findings) != 0 {
		t.Fatalf("the replica that was found right reports %v", <-j.findings)
	}
	j.log(entry.Encode(&entry.Checkpoint{ID: 3}))
	j.verdict(func(v *entry.Verdict) { v.Checkpoint = 3; v.Running[0]++ })
	if len(j.findings) != 1 {
		t.Error("a verdict on a later checkpoint is ignored")
	}
}

// A verdict that arrives during a scrub is compared when the scrub ends.
func TestScrubIsComparedWhenItEnds(t *testing.T) {
	h := newHistory(t, 12)
	h.generate(200)
	c := openTest(t, newDisk())
	defer c.close()
	findings := make(chan Finding, 1)
	c.cfg.Diverged = func(f Finding) { findings <- f }
	c.cfg.Pacer = NewPacer(1 << 20)
	c.apply(h.entries)
	pos := c.Position()
	c.apply([]entry.Raw{{Index: h.index + 1, Cmd: entry.Encode(&entry.Checkpoint{ID: 1, Contents: entry.ContentsScrubbed})}})
	v := entry.Verdict{Checkpoint: 1, Revision: pos.Revision, Running: pos.Digest, HasContent: true, Content: [32]byte{1}, Agreed: []uint64{2, 3}}
	c.apply([]entry.Raw{{Index: h.index + 2, Cmd: entry.Encode(&v)}})
	if f := wait.For(t, "the scrub is compared with the verdict", findings); f.Kind != ByContent {
		t.Errorf("found %+v", f)
	}
}

// endsLate is a context that ends right after its first check, before the caller has
// begun to wait.
type endsLate struct {
	context.Context
	end  context.CancelFunc
	once sync.Once
}

func (e *endsLate) Err() error {
	err := e.Context.Err()
	e.once.Do(func() {
		e.end()
		for range 1000 { // let the woken goroutines run
			runtime.Gosched()
		}
	})
	return err
}

// Waiting for a checkpoint ends with the context, whenever that happens.
func TestWaitForACheckpointEnds(t *testing.T) {
	c := openTest(t, newDisk())
	defer c.close()
	ctx, end := context.WithCancel(context.Background())
	defer end()
	done := make(chan error, 1)
	go func() {
		_, err := c.Digests(&endsLate{Context: ctx, end: end}, 1)
		done <- err
	}()
	select {
	case err := <-done:
		if !errors.Is(err, ErrNoCheckpoint) {
			t.Errorf("it ended with %v", err)
		}
	case <-time.After(10 * time.Second):
		c.checkpoints.wake()
		t.Fatal("it still waits although its context has ended")
	}
}

// Until it is certain that a diverged replica is never opened again, the log must not
// learn that the replica has applied the entries that it skips.
func TestLogStandsStillUntilTheFindingIsKept(t *testing.T) {
	j := newJudged(t, entry.ContentsScrubbed)
	defer j.close()
	found, kept := make(chan struct{}), make(chan struct{})
	j.cfg.Diverged = func(Finding) { close(found); <-kept }
	go j.diverge(Finding{}) // like the end of a scrub, concurrently with Apply
	<-found
	over := make(chan error, 1)
	at := j.index + 1
	go func() {
		err := j.Apply([]entry.Raw{{Index: at, Cmd: entry.Encode(&entry.Checkpoint{ID: 2})}})
		over <- errors.Join(err, j.Sync())
	}()
	for range 1000 {
		runtime.Gosched()
	}
	if len(over) > 0 {
		t.Error("the replica claims to have applied and synced skipped entries")
	}
	close(kept)
	if err := <-over; err != nil {
		t.Error(err)
	}
}

// The checkpoint of a scrub is remembered however many others follow before the scrub
// ends.
func TestScrubIsNotForgotten(t *testing.T) {
	j := newJudged(t, entry.ContentsScrubbed)
	defer j.close()
	for i := range uint64(2 * checkpointsKept) {
		j.log(entry.Encode(&entry.Checkpoint{ID: i + 1}))
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if d, _, done, err := j.DigestsSoon(ctx, checkpointID); err != nil || !done || d != j.own {
		t.Errorf("the scrub has %+v, %t, %v", d, done, err)
	}
	if _, _, _, err := j.DigestsSoon(ctx, 1); !errors.Is(err, ErrNoCheckpoint) || len(j.checkpoints.recent) != checkpointsKept {
		t.Errorf("%d checkpoints are remembered: %v", len(j.checkpoints.recent), err)
	}
}

func TestOnlyAVoterThatMissesAChoiceLoses(t *testing.T) {
	for _, c := range []struct {
		id                  uint64
		votes, chosen, lost bool
	}{{3, true, true, true}, {1, true, true, false}, {3, false, true, false}, {3, true, false, false}} {
		for _, checkpoint := range []uint64{1, 2} { // unknown, and known without the content
			j := newJudged(t, entry.ContentsScrubbed)
			j.cfg.Voter = func() (uint64, bool) { return c.id, c.votes }
			j.verdict(func(v *entry.Verdict) { v.Agreed, v.Differed = nil, []uint64{1, 2} })
			j.log(entry.Encode(&entry.Checkpoint{ID: 2}))
			j.verdict(func(v *entry.Verdict) { v.Checkpoint, v.Chosen = checkpoint, c.chosen })
			if lost := len(j.findings) > 0 && (<-j.findings).Missed; lost != c.lost {
				t.Errorf("%+v, checkpoint %d: it has lost: %v", c, checkpoint, lost)
			}
			j.close()
		}
	}
}

// The digest of a large state takes longer than a snapshot waits for its request.
func TestADigestThatHasBegunIsFinished(t *testing.T) {
	j := newJudged(t, entry.ContentsAsked)
	defer j.close()
	j.log(entry.Encode(&entry.Checkpoint{ID: 1, Contents: entry.ContentsAsked}))
	j.checkpoints.work.Lock()
	k, err := j.checkpoints.find(t.Context(), 1)
	if err == nil {
		j.checkpoints.forget(k)
	}
	j.checkpoints.work.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-k.stop:
		t.Error("the digest was stopped")
	default:
	}
	if d, err := j.Digests(t.Context(), 1); err != nil || d != j.own {
		t.Errorf("the digests are %+v, %v", d, err)
	}
	if j.checkpoints.forget(k); slices.Contains(j.checkpoints.contents, k) {
		t.Error("it is kept after its end")
	}
}
