package txlog_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// demoted is a group of three whose follower was removed, and whose node has a new member without a vote.
type demoted struct {
	*txlogtest.Cluster
	t            *testing.T
	leader, node int
	old, applied uint64
}

const heir = 4

func demote(t *testing.T, entries int) *demoted {
	c := txlogtest.Start(t, 3, txlogtest.Options{Host: snapshotOften})
	for range entries {
		c.Propose("before")
	}
	c.Same(entries)
	d := &demoted{Cluster: c, t: t, leader: c.Leader()}
	d.node = (d.leader + 1) % 3
	d.old = uint64(d.node + 1)
	d.check(c.Host(d.node).StopGroup(c.Context(), txlogtest.Shard))
	c.Group(d.leader).KeepLogFor(d.old)
	d.check(c.Group(d.leader).Remove(c.Context(), d.old))
	d.check(c.Group(d.leader).AddNonVoting(c.Context(), heir, c.ID(d.node)))
	var err error
	d.applied, err = d.state().Open(nil)
	d.check(err)
	return d
}

func (d *demoted) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *demoted) state() *txlogtest.Machine {
	return txlogtest.NewMachine(filepath.Join(d.Dir(d.node), "state"))
}

func (d *demoted) inherit(ctx context.Context, applied uint64) error {
	return d.Host(d.node).Inherit(ctx, txlogtest.Shard, d.old, heir, applied)
}

// join starts the heir, and waits until it has the leader's entries and members.
func (d *demoted) join(m *txlogtest.Machine) *txlog.Group {
	d.t.Helper()
	g, err := d.Host(d.node).StartGroup(txlog.GroupConfig{Shard: txlogtest.Shard, Replica: heir, Join: true, NonVoting: true, StateMachine: m})
	d.check(err)
	own, err := g.Members(d.Context())
	d.check(err)
	want, err := d.Group(d.leader).Members(d.Context())
	d.check(err)
	if own.Version != want.Version || !slices.Equal(own.Members, want.Members) || !slices.Equal(own.Removed, want.Removed) {
		d.t.Errorf("the heir has the members %+v, want %+v", own, want)
	}
	if got, want := m.Entries(), d.Machine(d.leader).Entries(); !slices.Equal(got, want) {
		d.t.Errorf("the heir has %d entries that differ from the leader's %d", len(got), len(want))
	}
	return g
}

func (d *demoted) write(entries int) {
	for range entries {
		d.Propose("after")
	}
}

// The leader keeps ten entries, unless it is asked for more. The heir then gets a vote, and leads.
func TestAnHeirIsSentOnlyEntries(t *testing.T) {
	t.Parallel()
	for name, entries := range map[string]int{"without a snapshot": 5, "after a snapshot": 70} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := demote(t, entries)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if err := d.inherit(ended, d.applied); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			for range 2 {
				d.check(d.inherit(d.Context(), d.applied))
			}
			d.check(d.Host(d.node).RemoveData(d.Context(), txlogtest.Shard, d.old))
			d.write(120)
			m := d.state()
			d.join(m)
			d.check(d.Host(d.node).StopGroup(d.Context(), txlogtest.Shard))
			again := d.state()
			g := d.join(again)
			if n := m.Recoveries() + again.Recoveries(); n > 0 {
				t.Errorf("the heir was sent %d states", n)
			}
			d.check(d.Group(d.leader).Promote(d.Context(), heir, d.ID(d.node)))
			d.Eventually("the heir to lead", func() bool { return g.Transfer(d.Context(), d.ID(d.node)) == nil })
		})
	}
}

func TestAnHeirIsSentTheStateIfTheLogHasMovedOn(t *testing.T) {
	t.Parallel()
	d := demote(t, 70)
	d.check(d.inherit(d.Context(), d.applied))
	last, _, err := d.Host(d.node).LogEnd(txlogtest.Shard, heir)
	d.check(err)
	d.Eventually("the leader to compact its log", func() bool {
		txlog.ExpireRetentions(d.Group(d.leader))
		d.write(10)
		first, _ := d.Group(d.leader).FirstEntry()
		return first > last+1
	})
	m := d.state()
	if d.join(m); m.Recoveries() != 1 {
		t.Errorf("the heir was sent %d states", m.Recoveries())
	}
}

func TestAStateThatItsLogDoesNotContinueIsNotInherited(t *testing.T) {
	t.Parallel()
	d := demote(t, 70)
	last, _, err := d.Host(d.node).LogEnd(txlogtest.Shard, d.old)
	d.check(err)
	needed, err := d.Host(d.node).StateNeeded(txlogtest.Shard, d.old)
	d.check(err)
	refused := []uint64{last + 1}
	if needed > 0 { // on a busy machine the snapshot may be late
		refused = append(refused, needed-1)
	}
	for _, applied := range refused {
		if err := d.inherit(d.Context(), applied); err == nil || d.Host(d.node).HasData(txlogtest.Shard, heir) {
			t.Errorf("a state at entry %d, with a log from %d to %d: %v", applied, needed, last, err)
		}
	}
	d.check(d.inherit(d.Context(), d.applied))
	d.check(d.Host(d.node).Disinherit(txlogtest.Shard, heir))
	d.join(txlogtest.NewMachine(t.TempDir()))
}

// Another replica may have acknowledged such an entry, and may be lost next.
func TestAnHeirKeepsEntriesThatAreNotKnownToBeCommitted(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	c.Propose("before")
	const old = 1
	host := c.Host(0)
	applied, _ := c.Group(0).Progress()
	check(t, host.StopGroup(c.Context(), txlogtest.Shard))
	inDoubt, err := txlog.AppendInDoubt(host, txlogtest.Shard, old)
	check(t, err, host.Inherit(c.Context(), txlogtest.Shard, old, heir, applied))
	if last, _, err := host.LogEnd(txlogtest.Shard, heir); err != nil || last != inDoubt {
		t.Errorf("the heir's log ends at %d, want %d: %v", last, inDoubt, err)
	}
	if err := host.Inherit(c.Context(), txlogtest.Shard, heir, heir+1, inDoubt); err == nil {
		t.Error("the heir takes the entry for committed")
	}
}
