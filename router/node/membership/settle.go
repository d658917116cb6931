package membership

import (
	"context"
	"sync"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// appliedWait limits the wait for replicas to apply a membership change. They are polled every
	// appliedPoll.
	appliedWait = time.Second
	appliedPoll = 5 * time.Millisecond
)

// A replica uses a membership change only after applying it. If the primary were lost before that,
// the replica would ask the former members for votes and never get a majority. So a change is
// complete, and reported, only when the other replicas have applied it.

// alter changes a group's members and waits until the change is applied. It announces the change
// first, so that status doesn't compute the tolerated failures from the old members.
func (mem *Membership) alter(ctx context.Context, c *replica.Replica, change func() error) error {
	mem.altering(c, true)
	mem.Monitor.Broadcast(ctx)
	if err := change(); err != nil {
		return err // the change may have committed; the next round settles it
	}
	_, err := mem.settleMembers(ctx, c)
	return err
}

// settleMembers reads and stores the members of a group that this node leads. If they have changed,
// it first waits for the other replicas to apply the change.
func (mem *Membership) settleMembers(ctx context.Context, c *replica.Replica) (txlog.Membership, error) {
	members, err := c.Log.Members(ctx)
	if err != nil {
		return members, err
	}
	s := mem.rosterOf(c)
	if members.Version != s.sealed {
		// A new leader reports the voters at once, because other nodes need them.
		if s.members.Version == 0 {
			mem.noteMembers(c, &members, 0)
		}
		if err := c.Seal(ctx); err != nil {
			return members, err
		}
		mem.awaitApplied(ctx, c, &members)
	}
	mem.noteMembers(c, &members, members.Version)
	return members, nil
}

// awaitApplied waits until the voting replicas have applied the last membership change. The wait is
// short, because the change may be meant to replace an unreachable or slow replica.
func (mem *Membership) awaitApplied(ctx context.Context, c *replica.Replica, members *txlog.Membership) {
	ctx, cancel := context.WithTimeout(ctx, appliedWait)
	defer cancel()
	var waiting sync.WaitGroup
	for _, m := range members.Members {
		if !m.Voting || m.Witness || m.Node == mem.Self.ID {
			continue
		}
		waiting.Go(func() {
			for mem.Monitor.Reachable(m.Node) && ctx.Err() == nil {
				mem.Monitor.AskStatus(m.Node)
				r, ok := mem.Monitor.PeerReport(m.Node)
				if at := r.Groups[c.Group]; ok && at.Replica == m.Replica && at.KnownAt >= members.Version {
					return
				}
				process.Sleep(ctx, appliedPoll)
			}
		})
	}
	waiting.Wait()
	if ctx.Err() != nil {
		mem.Self.Log.Info("not all copies have applied a change of their group's members yet", "group", c.Group)
	}
}

// roster is the primary's view of a group's members.
type roster struct {
	members txlog.Membership
	voters  []uint64
	// sealed is the membership version that the reachable replicas have applied.
	sealed uint64
	// altering is set from the start of a change until the replicas have applied it.
	altering bool
}

// rosterOf returns a snapshot of the group's roster.
func (mem *Membership) rosterOf(c *replica.Replica) roster {
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.roster(c); s != nil {
		return *s
	}
	return roster{}
}

// roster returns the group's roster, or nil before the first Reconcile. The caller holds mem.mu.
func (mem *Membership) roster(c *replica.Replica) *roster {
	if c.Group == catalog.SystemGroup {
		return &mem.catalogRoster
	}
	if g := mem.led[c.Group]; g != nil {
		return &g.roster
	}
	return nil
}

func (mem *Membership) altering(c *replica.Replica, is bool) {
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.roster(c); s != nil {
		s.altering = is
	}
}

// noteMembers stores the members. sealed is their version if the change is complete, and 0
// otherwise.
func (mem *Membership) noteMembers(c *replica.Replica, members *txlog.Membership, sealed uint64) {
	voters := []uint64{}
	for _, m := range members.Members {
		if m.Voting {
			voters = append(voters, m.Replica)
		}
	}
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.roster(c); s != nil {
		*s = roster{members: *members, voters: voters, sealed: sealed, altering: sealed == 0}
	}
}

// AddToReport adds the group's voters to the primary's report.
func (mem *Membership) AddToReport(c *replica.Replica, r *monitor.ReplicaReport) {
	s := mem.rosterOf(c)
	r.Voters, r.VotersAt, r.Altering = s.voters, s.members.Version, s.altering || s.members.Version == 0
	for _, m := range s.members.Members {
		if !m.Voting {
			r.NonVoters = append(r.NonVoters, m.Replica)
		}
	}
	r.KeepingUp = c.Log.KeepingUp(&s.members)
}
