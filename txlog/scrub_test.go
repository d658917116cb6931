package txlog_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble"
	"github.com/lni/vfs"

	"lockstep/txlog"
	"lockstep/txlog/testkit/wait"
	"lockstep/txlog/txlogtest"
)

// erasing is a node whose first group goes on while entries of others are erased.
type erasing struct {
	*txlogtest.Cluster
	t    *testing.T
	node int
	disk vfs.FS
}

// erasedLarge is the size from which on an entry of these tests is large.
const erasedLarge = 100 << 10

// newErasing starts a single node. Alone, it needs no patience with others.
func newErasing(t *testing.T, disk vfs.FS) erasing {
	hasty := txlog.Profile{Name: "hasty", Tick: 2 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1}
	return erasing{t: t, disk: disk, Cluster: txlogtest.Start(t, 1, txlogtest.Options{Profile: hasty, Host: func(_ int, c *txlog.Config) {
		txlog.LargeFrom(c, erasedLarge)
		txlog.KeepOn(c, disk)
	}})}
}

func (e erasing) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e erasing) host() *txlog.Host { return e.Host(e.node) }

func (e erasing) logDir() string { return filepath.Join(e.Dir(e.node), "log") }

func (e erasing) machine(shard uint64) *txlogtest.Machine {
	return txlogtest.NewMachine(filepath.Join(e.Dir(e.node), fmt.Sprint("state", shard)))
}

// start starts a group with one replica, and waits until that has applied its log.
func (e erasing) start(shard uint64, sm txlog.StateMachine) *txlog.Group {
	e.t.Helper()
	g, err := e.host().StartGroup(txlog.GroupConfig{
		Shard: shard, Replica: 1, Members: map[uint64]txlog.NodeID{1: e.ID(e.node)}, StateMachine: sm, LargeApart: func() bool { return true },
	})
	e.must(err)
	e.Eventually("a leader", g.IsLeader)
	_, err = g.ReadIndex(e.Context())
	e.must(err)
	return g
}

// commit commits entries, and returns the index of the last.
func (e erasing) commit(g *txlog.Group, texts ...string) uint64 {
	e.t.Helper()
	results := make(chan txlog.Result, len(texts))
	for _, text := range texts {
		var err error
		wait.Until(e.t, "the log takes an entry", func() (string, bool) {
			err = g.Propose([]byte(text), func(r txlog.Result) { results <- r })
			return fmt.Sprint(err), !errors.Is(err, txlog.ErrBusy)
		})
		e.must(err)
	}
	for range texts {
		if r := wait.For(e.t, "a commit", results); r != txlog.Committed {
			e.t.Fatalf("an entry is %s", r)
		}
	}
	index, _ := g.Progress()
	return index
}

func margin() []string { return slices.Repeat([]string{"margin"}, txlog.DropMargin) }

func large(text string) string { return text + strings.Repeat(".", erasedLarge) }

// expect checks the kinds of files that have a value.
func (e erasing) expect(value string, kinds ...string) {
	e.t.Helper()
	files, err := txlogtest.SearchOn(e.disk, e.logDir(), []byte(value))
	e.must(err)
	for _, kind := range kinds {
		if !slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix(file, kind) }) {
			e.t.Fatalf("%.30s is in %v, but in no %s file", value, files, kind)
		}
	}
	if len(kinds) == 0 && len(files) > 0 {
		e.t.Fatalf("%.30s is still in %v", value, files)
	}
}

func (e erasing) pebble() *pebble.DB {
	e.t.Helper()
	db, err := txlog.PebbleOf(e.host())
	e.must(err)
	return db
}

func TestScrubRemovesDroppedEntriesFromAllFilesWhileOthersCommit(t *testing.T) {
	e := newErasing(t, vfs.Default)
	m := e.machine(2)
	g := e.start(2, m)
	flushed, big, recent, kept := rand.Text(), rand.Text(), rand.Text(), rand.Text()
	long := strings.Repeat(rand.Text(), 2000) // it has several chunks in a journal
	e.commit(g, long, flushed, large(big))
	e.must(e.pebble().Flush())
	e.must(e.pebble().Flush()) // the new journal is the first one again
	index := e.commit(g, recent)
	e.commit(g, margin()...)
	e.commit(g, kept, large(kept))
	e.expect(flushed, ".sst", ".log")
	e.expect(long[len(long)/4:], ".sst", ".log")
	e.expect(big, ".large")
	e.expect(recent, ".log")

	e.must(g.DropThrough(e.Context(), index))
	if first, err := g.FirstEntry(); err != nil || first <= index || m.Syncs() == 0 {
		t.Fatalf("after %d, the log begins at %d, with %d syncs of the state: %v", index, first, m.Syncs(), err)
	}
	ctx, done := e.Context(), make(chan struct{})
	go func() {
		defer close(done)
		var scrubs sync.WaitGroup
		for range 2 {
			scrubs.Go(func() {
				if err := e.host().Scrub(ctx); err != nil {
					t.Error(err)
				}
			})
		}
		scrubs.Wait()
	}()
	for !over(done) {
		e.Propose("meanwhile")
	}
	for _, value := range []string{flushed, long[:52], big, recent} {
		e.expect(value)
	}
	e.expect(kept, ".sst", ".large")
	e.must(e.pebble().Flush())
	e.Eventually("journals to be reused again", func() bool {
		return e.pebble().Flush() == nil && e.pebble().Metrics().WAL.ObsoleteFiles > 0
	})

	e.commit(g, "after the last sync")
	other := e.Machine(0).Entries()
	e.Stop(0)
	e.Restart(0)
	again := e.machine(2)
	e.must(e.start(2, again).DropThrough(e.Context(), index))
	e.Same(len(other))
	if !slices.Equal(again.Entries(), m.Entries()) || !slices.Equal(e.Machine(0).Entries(), other) {
		t.Error("the restart has changed the entries")
	}
}

// The library refuses a second snapshot, and only a snapshot makes it shorten the log.
func TestAnIdleGroupDropsEntriesAfterItsLastSnapshot(t *testing.T) {
	e := newErasing(t, vfs.Default)
	g := e.start(2, e.machine(2))
	secret := rand.Text()
	index := e.commit(g, secret, large(secret))
	e.commit(g, margin()...)
	e.must(g.DropStart(e.Context()))
	e.must(e.host().Scrub(e.Context()))
	e.expect(secret, ".sst", ".large")
	for range 2 {
		e.must(errors.Join(g.DropThrough(e.Context(), index), e.host().Scrub(e.Context())))
		e.expect(secret)
	}
	e.commit(g, "it goes on")
}

func TestDroppingThroughTheHighestIndexDoesNotClaimSuccess(t *testing.T) {
	e := newErasing(t, vfs.Default)
	g := e.start(2, e.machine(2))
	e.commit(g, "it stays")
	if err := g.DropThrough(briefly(t), math.MaxUint64); err == nil {
		t.Error("nothing was dropped, and there is no error")
	}
}

func TestScrubRewritesABottomTableWithAnEntryAndItsDeletion(t *testing.T) {
	e := newErasing(t, vfs.Default)
	g := e.start(2, e.machine(2))
	secret := rand.Text()
	index := e.commit(g, secret)
	e.commit(g, margin()...)
	e.commit(g, slices.Repeat([]string{strings.Repeat(".", 1000)}, 500)...) // the store sees no gain in a rewrite
	keepsBoth := e.pebble().NewSnapshot()
	e.must(g.DropThrough(e.Context(), index))
	e.must(e.pebble().Compact([]byte{0}, []byte{0xff}, false))
	e.must(keepsBoth.Close())
	e.expect(secret, ".sst")
	e.must(e.host().Scrub(e.Context()))
	e.expect(secret)
}

// plantState writes the file of a received state into a snapshot's folder of replica 1.
func (e erasing) plantState(shard, index uint64, suffix string) (folder string) {
	e.t.Helper()
	replicas, err := filepath.Glob(filepath.Join(txlog.StoreFolder(e.host()), "*", fmt.Sprintf("snapshot-%d-1", shard)))
	e.must(err)
	name := fmt.Sprintf("snapshot-%016X", index)
	folder = filepath.Join(replicas[0], name+suffix)
	e.must(errors.Join(os.Mkdir(folder, 0o700), os.WriteFile(filepath.Join(folder, name+".gbsnap"), make([]byte, 2000), 0o600)))
	if _, err := txlogtest.Search(e.logDir(), []byte("any")); !errors.Is(err, txlogtest.ErrNotShrunk) {
		e.t.Fatalf("a search beside a state: %v", err)
	}
	return folder
}

func TestScrubRemovesWipedReplicas(t *testing.T) {
	for name, wipe := range map[string]func(erasing) error{
		"completely":   func(e erasing) error { return e.host().RemoveData(e.Context(), 2, 1) },
		"with a crash": func(e erasing) error { return txlog.InterruptWipe(e.host(), 2, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			e := newErasing(t, vfs.Default)
			secret := rand.Text()
			e.commit(e.start(2, e.machine(2)), secret, large(secret))
			e.must(e.pebble().Flush())
			e.expect(secret, ".sst", ".log", ".large")
			e.plantState(2, 1000, "-2.receiving")
			e.must(errors.Join(e.host().StopGroup(e.Context(), 2), wipe(e)))
			e.Stop(0)
			e.Restart(0)
			e.must(e.host().Scrub(e.Context()))
			e.expect(secret)
		})
	}
}

func TestAScrubForOneGroupWaitsForTheStatesOfADeletedOne(t *testing.T) {
	e := newErasing(t, vfs.Default)
	e.commit(e.start(2, e.machine(2)), "first")
	state := e.plantState(2, 1000, "-2.receiving")
	e.must(errors.Join(e.host().StopGroup(e.Context(), 2), txlog.InterruptWipe(e.host(), 2, 1)))
	release := txlog.BlockRemovalOfStates(e.host())
	err := e.host().Scrub(briefly(t), 3)
	release()
	if err == nil {
		t.Error("the scrub has succeeded, although it couldn't remove the state")
	}
	e.must(e.host().Scrub(e.Context(), 3))
	if _, err := os.Stat(state); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the state is still there: %v", err)
	}
}

// briefly returns a context for a call that can't succeed.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestScrubRemovesRefusedStatesAndNamesWhatMustStay(t *testing.T) {
	e := newErasing(t, vfs.Default)
	g := e.start(2, e.machine(2))
	index := e.commit(g, "first")
	last := e.commit(g, margin()...)
	e.plantState(2, last, "") // where the replica's own snapshot belongs
	e.must(g.DropThrough(e.Context(), index))
	refused := e.plantState(2, index, "")
	e.must(e.host().Scrub(e.Context()))
	if _, err := os.Stat(refused); err == nil {
		t.Error("a refused state stays")
	}

	names := func(want ...string) {
		t.Helper()
		wait.Until(t, "an error that names the folders", func() (error, bool) {
			err := e.host().Scrub(briefly(t))
			var left *txlog.NotScrubbedError
			return err, errors.As(err, &left) && slices.Equal(slices.Sorted(slices.Values(left.Files)), want)
		})
		for _, folder := range want {
			_, err := os.Stat(folder)
			e.must(errors.Join(err, os.RemoveAll(folder)))
		}
	}
	arriving := []string{e.plantState(2, last+1, ""), e.plantState(2, last+2, "-2.receiving")}
	e.must(e.host().Scrub(e.Context(), 3)) // they are another group's
	if e.host().Scrub(briefly(t), 2) == nil {
		t.Error("a scrub for the group passes over its states")
	}
	names(arriving...)
	old := filepath.Join(e.logDir(), "former-name", "1")
	e.must(os.MkdirAll(filepath.Join(old, "logdb-0"), 0o700))
	names(old)

	e.must(os.WriteFile(filepath.Join(e.logDir(), "stray"), nil, 0o600))
	if _, err := txlogtest.Search(e.logDir(), []byte("any")); err == nil || !strings.Contains(err.Error(), "stray") {
		t.Errorf("a search beside an unknown file: %v", err)
	}
}

func TestEachKindOfReplicaDropsAndScrubs(t *testing.T) {
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	e := erasing{Cluster: c, t: t, disk: vfs.Default}
	secret := rand.Text()
	c.Propose(secret)
	c.Same(1)
	index, _ := c.Group(c.Leader()).Progress()
	away := (c.Leader() + 1) % 3
	c.Stop(away)
	if err := c.Group(c.Leader()).DropThrough(briefly(t), index); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "must go beyond") {
		t.Fatalf("without the margin: %v", err)
	}
	for _, text := range margin() {
		c.Propose(text)
	}
	leader := c.Group(c.Leader())
	txlog.Retain(leader, index)
	if err := leader.DropThrough(briefly(t), index); err == nil || !strings.Contains(err.Error(), "catching up") {
		t.Fatalf("while the entries are kept for another replica: %v", err)
	}
	txlog.ExpireRetentions(leader)
	for node := range 3 {
		if node != away {
			e.must(c.Group(node).DropThrough(c.Context(), index))
		}
	}
	c.Restart(away) // it is sent the state, and still has its old entries
	replica, id := c.Next()
	e.must(c.Group(c.Leader()).AddNonVoting(c.Context(), replica, id))
	nonVoter := c.Join()
	replica, id = c.Next()
	e.must(c.Group(c.Leader()).AddWitness(c.Context(), replica, id))
	witness := c.JoinWitness()
	for e.node = range witness + 1 {
		e.must(errors.Join(c.Group(e.node).DropThrough(c.Context(), index), e.host().Scrub(c.Context())))
		if e.node == away || e.node == nonVoter {
			if c.Machine(e.node).Recoveries() == 0 {
				t.Errorf("node %d has not loaded a state", e.node)
			}
		}
		e.expect(secret)
	}
	c.Propose("it goes on")
	c.Same(txlog.DropMargin + 2)
}

// Journals fill and are reused, and the log is compacted as usual, while the same group is scrubbed again and again.
func TestSlowScrubsOfABusyGroup(t *testing.T) {
	c := txlogtest.Start(t, 1, txlogtest.Options{Host: func(_ int, c *txlog.Config) { c.SnapshotEntries = 150 }})
	e := erasing{Cluster: c, t: t, disk: vfs.Default}
	g, filler := c.Group(c.Leader()), slices.Repeat([]string{"filler|" + strings.Repeat(".", 40<<10)}, 10)
	var secrets []string
	for range 5 {
		secret := rand.Text()
		secrets = append(secrets, secret)
		index := e.commit(g, secret)
		e.expect(secret, ".log")
		ctx, done := c.Context(), make(chan struct{})
		go func() {
			defer close(done)
			if err := errors.Join(g.DropThrough(ctx, index), e.host().Scrub(ctx)); err != nil {
				t.Error(err)
			}
		}()
		for !over(done) {
			e.commit(g, filler...)
		}
		e.expect(secret)
	}
	c.Stop(0)
	c.Restart(0)
	c.Same(len(secrets) + 1)
	if got := slices.Delete(c.Machine(0).Entries(), 1, 2); !slices.Equal(got, secrets) { // the filler counts once
		t.Errorf("the state has %.30q, want %q", got, secrets)
	}
}
