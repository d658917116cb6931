package txlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lni/dragonboat/v4"
)

// Member is one replica of a group.
type Member struct {
	Replica uint64
	Node    NodeID
	// Voting members count for majorities; the others only follow.
	Voting bool
	// Witness members vote and have no data. See Group.AddWitness.
	Witness bool
}

// Membership has the members of a group.
type Membership struct {
	// Version changes with every change of members.
	Version uint64
	// Members is sorted by replica.
	Members []Member
	// Removed is sorted. Its replicas can't come back.
	Removed []uint64
}

// Find returns a member by its replica.
func (m *Membership) Find(replica uint64) (Member, bool) {
	for _, member := range m.Members {
		if member.Replica == replica {
			return member, true
		}
	}
	return Member{}, false
}

// Members returns the group's members, after a read-index round to the leader.
func (g *Group) Members(ctx context.Context) (Membership, error) {
	if _, err := g.ReadIndex(ctx); err != nil {
		return Membership{}, fmt.Errorf("members: %w", err)
	}
	// The library makes a round of its own. A change of leader may drop it, and then it only times out.
	for wait := g.host.readRound(); ; wait = min(2*wait, 100*g.host.readRound()) {
		round, cancel := context.WithTimeout(ctx, wait)
		m, err := g.host.nh.SyncGetShardMembership(round, g.id)
		cancel()
		if err == nil {
			return membership(m), nil
		}
		at, changed := g.leaders.wait()
		if !retryable(err) {
			return Membership{}, fmt.Errorf("members of group %d: %w", g.id, libraryError(err))
		}
		if !g.pause(ctx, changed, g.host.ticks(1)) {
			return Membership{}, fmt.Errorf("members: %w", g.readError(ctx, at))
		}
	}
}

func membership(m *dragonboat.Membership) Membership {
	answer := Membership{Version: m.ConfigChangeID}
	add := func(targets map[uint64]string, voting, witness bool) {
		for replica, target := range targets {
			node, _ := parseTarget(target)
			answer.Members = append(answer.Members, Member{Replica: replica, Node: node, Voting: voting, Witness: witness})
		}
	}
	add(m.Nodes, true, false)
	add(m.NonVotings, false, false)
	add(m.Witnesses, true, true)
	slices.SortFunc(answer.Members, func(a, b Member) int {
		if a.Replica < b.Replica {
			return -1
		}
		return 1
	})
	for replica := range m.Removed {
		answer.Removed = append(answer.Removed, replica)
	}
	slices.Sort(answer.Removed)
	return answer
}

// AddNonVoting adds a replica that follows without a vote. Its node can then start it with Join and
// NonVoting. If it is already a member, nothing changes.
func (g *Group) AddNonVoting(ctx context.Context, replica uint64, node NodeID) error {
	return g.change(ctx, "adding", replica, func(m *Membership) (bool, error) {
		return m.mayAdd(replica, node, false)
	}, func(ctx context.Context, version uint64) error {
		return g.host.nh.SyncRequestAddNonVoting(ctx, g.id, replica, node.target(), version)
	})
}

// mayAdd reports whether a replica is already a member, or why it can't become one.
func (m *Membership) mayAdd(replica uint64, node NodeID, witness bool) (there bool, err error) {
	have, ok := m.Find(replica)
	switch {
	case ok && have.Witness != witness:
		return false, fmt.Errorf("replica %d is a member of another kind, which cannot be changed: take a new id", replica)
	case ok && have.Node == node:
		return true, nil
	case ok:
		return false, fmt.Errorf("replica %d is on node %s", replica, have.Node)
	case slices.Contains(m.Removed, replica):
		return false, fmt.Errorf("replica %d was removed: take a new id", replica)
	}
	for _, other := range m.Members {
		if other.Node == node {
			return false, fmt.Errorf("node %s has replica %d already", node, other.Replica)
		}
	}
	return false, nil
}

// Promote makes a non-voting replica a voter. If it is one already, nothing changes. The replica
// should have caught up before, because it then counts for majorities.
func (g *Group) Promote(ctx context.Context, replica uint64, node NodeID) error {
	return g.change(ctx, "promoting", replica, func(m *Membership) (bool, error) {
		have, ok := m.Find(replica)
		switch {
		case !ok:
			return false, fmt.Errorf("replica %d is not a member", replica)
		case have.Node != node:
			return false, fmt.Errorf("replica %d is on node %s", replica, have.Node)
		case have.Witness:
			return false, fmt.Errorf("replica %d is a witness: it has no data and can never get any under this id", replica)
		}
		return have.Voting, nil
	}, func(ctx context.Context, version uint64) error {
		return g.host.nh.SyncRequestAddReplica(ctx, g.id, replica, node.target(), version)
	})
}

// Remove permanently removes a replica from the group. If it was removed already, nothing changes.
func (g *Group) Remove(ctx context.Context, replica uint64) error {
	return g.change(ctx, "removing", replica, func(m *Membership) (bool, error) {
		have, ok := m.Find(replica)
		switch {
		case slices.Contains(m.Removed, replica):
			return true, nil
		case !ok:
			return false, fmt.Errorf("replica %d is not a member", replica)
		case have.Voting && voters(m) == 1:
			return false, fmt.Errorf("replica %d is the last voter", replica)
		case have.Voting && !have.Witness && voters(m)-witnesses(m) == 1:
			return false, fmt.Errorf("replica %d is the last voter with data: the others are witnesses", replica)
		}
		return false, nil
	}, func(ctx context.Context, version uint64) error {
		return g.host.nh.SyncRequestDeleteReplica(ctx, g.id, replica, version)
	})
}

func witnesses(m *Membership) int {
	n := 0
	for _, member := range m.Members {
		if member.Witness {
			n++
		}
	}
	return n
}

func voters(m *Membership) int {
	n := 0
	for _, member := range m.Members {
		if member.Voting {
			n++
		}
	}
	return n
}

// change makes one change of members. It reads the members, checks whether the change is done or
// impossible, and requests it on the condition that nobody else changed them since. Then it starts
// again, which also finds out whether a request without an answer succeeded.
func (g *Group) change(ctx context.Context, doing string, replica uint64,
	judge func(*Membership) (done bool, err error), request func(ctx context.Context, version uint64) error) error {
	fail := func(err error) error {
		return fmt.Errorf("%s replica %d of group %d: %w", doing, replica, g.id, err)
	}
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	for range changeAttempts {
		m, err := g.Members(ctx)
		if err != nil {
			return fail(err)
		}
		done, err := judge(&m)
		if err != nil {
			return fail(fmt.Errorf("%w: %w", ErrRefused, err))
		}
		if done {
			return nil
		}
		attempt, stop := context.WithTimeout(ctx, 10*g.host.election())
		err = request(attempt, m.Version)
		stop()
		if err != nil && !retryable(err) && !errors.Is(err, dragonboat.ErrRejected) {
			return fail(libraryError(err))
		}
		at, changed := g.leaders.wait()
		if err != nil && !g.pause(ctx, changed, g.host.readRound()) {
			return fail(g.readError(ctx, at))
		}
	}
	return fail(fmt.Errorf("%w: others keep changing the members", ErrBusy))
}
