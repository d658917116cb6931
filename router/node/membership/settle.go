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

// A change of a group's members counts for each copy from when that copy has applied it.
// Were the primary lost before, a copy that has not would ask the former members for their
// votes, and never get a majority. So a change is complete, and told of, only when the other
// copies have applied it.

// alter makes a change of a group's members and settles it. That the members change is said
// before, so that nobody relies on what was said of them (tolerates).
func (mem *Membership) alter(ctx context.Context, c *replica.Replica, change func() error) error {
	mem.altering(c, true)
	mem.Monitor.Broadcast(ctx)
	if err := change(); err != nil {
		return err // it may have come about: the next round settles it
	}
	_, err := mem.settleMembers(ctx, c)
	return err
}

// settleMembers reads the members of a group that this node leads. Where they have changed,
// it waits until the other copies have applied that, and notes them then.
func (mem *Membership) settleMembers(ctx context.Context, c *replica.Replica) (txlog.Membership, error) {
	members, err := c.Log.Members(ctx)
	if err != nil {
		return members, err
	}
	s := mem.seatsOf(c)
	if members.Version != s.sealed {
		// One that has just been elected says at once who votes: others need to know.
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

// awaitApplied waits until the copies that vote have applied the last change of members.
// One that is away, or far behind, is not waited for long: it may be what the change is to
// replace.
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
				process.Sleep(ctx, appliedLook)
			}
		})
	}
	waiting.Wait()
	if ctx.Err() != nil {
		mem.Self.Log.Info("not all copies have applied a change of their group's members yet", "group", c.Group)
	}
}

// seats are the members of a group as its primary has them.
type seats struct {
	members txlog.Membership
	voters  []uint64
	// sealed is the version of the members that the other copies have applied, as far as
	// they answered.
	sealed uint64
	// altering is set while a change is made that not all have applied.
	altering bool
}

// seatsOf is what this node has noted of a group that it leads.
func (mem *Membership) seatsOf(c *replica.Replica) seats {
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.seats(c); s != nil {
		return *s
	}
	return seats{}
}

// seats is where the members of a group are noted; nil before this node has looked after
// it. n.mu is held.
func (mem *Membership) seats(c *replica.Replica) *seats {
	if c.Group == catalog.SystemGroup {
		return &mem.catalogSeats
	}
	if g := mem.led[c.Group]; g != nil {
		return &g.seats
	}
	return nil
}

func (mem *Membership) altering(c *replica.Replica, is bool) {
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.seats(c); s != nil {
		s.altering = is
	}
}

// noteMembers notes the members that were read; sealed is their version where that is
// settled, else 0.
func (mem *Membership) noteMembers(c *replica.Replica, members *txlog.Membership, sealed uint64) {
	voters := []uint64{}
	for _, m := range members.Members {
		if m.Voting {
			voters = append(voters, m.Replica)
		}
	}
	mem.mu.Lock()
	defer mem.mu.Unlock()
	if s := mem.seats(c); s != nil {
		*s = seats{members: *members, voters: voters, sealed: sealed, altering: sealed == 0}
	}
}

// AddToReport adds what a primary says of its group's members.
func (mem *Membership) AddToReport(c *replica.Replica, r *monitor.ReplicaReport) {
	s := mem.seatsOf(c)
	r.Voters, r.VotersAt, r.Altering = s.voters, s.members.Version, s.altering || s.members.Version == 0
	r.KeepingUp = c.Log.KeepingUp(&s.members)
}

const (
	// appliedWait bounds how long copies are waited for that have not applied a change of
	// members; appliedLook lies between two questions.
	appliedWait = time.Second
	appliedLook = 5 * time.Millisecond
)
