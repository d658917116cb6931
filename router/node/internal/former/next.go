package former

import (
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
)

// This file has every decision to delete a former copy. What is listed is decided earlier, by Ledger.Follow.
//
// # The invariant
//
// Data that may have a committed entry which its group lacks goes only by an operator's word. That word is a discard of
// listed data, or the deletion of a group whose data isn't listed. Listed data outlives its group.
//
// # Set-aside data
//
// The ledger lists data before anything is moved. Salvage then shows, forks and discards it.
//
//	data                        cause      is listed when                     the node deletes it by itself if
//	--------------------------  ---------  ---------------------------------  -----------------------------------------
//	a group's former shard      Abandoned  the group was rebuilt              it ends at or before the plan's revision,
//	                                                                          has the group's history, and a second
//	                                                                          copy of the group is current
//	a former catalog            Abandoned  the node follows a rebuilt one     likewise, or if it is empty
//	a forgotten group           Abandoned  the catalog went back in time      never
//	a forgotten copy            Forgotten  the catalog went back in time      never
//	a copy that differed or     Diverged   its evidence is written            never, but see exceptions 1 and 2
//	was outvoted while it ran
//	a copy that has left, or    Outvoted   it can't be read, or its log has   never
//	that a snapshot replaced               a verdict against it, or the
//	                                       primary's timeline contradicts
//	                                       its own or is too short to tell
//
// # Data that isn't listed
//
// Any other copy that stops is Doubted. It stays in the folder aside until its group's primary confirms that the group has
// all that the copy had committed. The node deletes a confirmed copy as follows.
//
//	copy                                       is deleted                                       rule
//	-----------------------------------------  -----------------------------------------------  ----------
//	it moved away, or a snapshot replaced it   at once                                          Confirmed
//	a standby on this node succeeds it         when that standby is current                     Superseded
//	a voter on this node succeeds it           when that voter is current, and a later          Superseded
//	                                           predecessor is confirmed too
//	a Spare: a failover to this site chose     when this node's new replica is current; if it   FailedOver
//	another copy as its source                 gets no data, when a copy besides the source is
//	                                           current, or at once if the group is to have none
//
// A deleted group's copy goes unread, unless it is listed (GroupDeleted).
// So do the bare logs of a deleted or forgotten group (NoState).
// A log goes before its state: when that state has executed it (LogApplied), or when the state is quarantined and
// a successor has got entries (LogOfGroup).
// An outvoted state takes the rest of its log before it is quarantined. It stores the entries that it can't execute.
// That log therefore also goes if the group is rebuilt before a successor has entries (LogApplied).
//
// # What is decided elsewhere
//
// A snapshot overwrites the state of a running replica, if package outvote allows it. Package selfcheck begins new logs
// and states when an operator salvages a damaged folder. An erasure removes the log that a recovery has left on its
// source, unless that is listed. All other removals are of files that are unfinished or duplicates.
//
// # The exceptions
//
//  1. Unreadable: a copy that wrote what the majority wrote, and then became unreadable, is deleted.
//  2. Samples: a copy that a majority has rejected is deleted if maxSamples others of its shard are kept.
//     In both cases a copy stays if its timeline contradicts the group's, or if a recovery has kept less than it has.
//  3. Unknown commits: a Doubted copy is judged by what it knew to be committed, because any log may end in entries that
//     never were. It may not have learned of its last commits. Package outvote says how long that lasts.
//  4. Early formats: before format 8, a primary's silence counts as agreement, because an earlier release never answers.
//  5. Bare logs: a log whose state is gone is deleted unread, unless it is that of a listed copy whose state
//     hasn't taken it.
//  6. Later losses: a group's word holds when it is given. If the group loses entries later, the copy may be gone.

// Rule is a reason to delete something. Every step that removes data names one.
type Rule string

// The rules. The first two are an operator's word, except for what a Review drops.
const (
	GroupDeleted Rule = "its group was deleted"
	Dropped      Rule = "it was discarded, or the cluster has all of it"
	Confirmed    Rule = "its group has all that it had committed"
	Superseded   Rule = "its group had confirmed it, and its successor is current"
	FailedOver   Rule = "the failover has kept all of it"
	LogApplied   Rule = "its state has taken what the log had committed"
	LogOfGroup   Rule = "its state was quarantined, and the rest of its log is the group's"
	NoState      Rule = "its state has moved, or it had none"
)

// Next returns the next step for a shard. It returns false if nothing can be done in this stage now.
func Next(l Ledger, f Facts) (Step, bool) {
	for _, r := range f.Replicas {
		if r.Failed {
			continue
		}
		if step := nextForReplica(l, f, r); step.Do != wait {
			return step, true
		}
	}
	if slices.ContainsFunc(f.Replicas, func(r Replica) bool { return r.Failed }) {
		return none, false
	}
	step := nextForShard(l, f)
	return step, step.Do != wait
}

func nextForReplica(l Ledger, f Facts, r Replica) Step {
	switch f.Stage {
	case Stopping:
		return stop(l, f, r)
	case Clearing:
		return clearAway(l, f, r)
	case Judging:
		return judge(l, f, r)
	case Pruning:
		return prune(l, f, r)
	case Completing:
		return complete(l, f, r)
	}
	return none
}

func nextForShard(l Ledger, f Facts) Step {
	switch f.Stage {
	case Pruning:
		return pruneSpare(l, f)
	case Discarding:
		return discard(l, f)
	}
	return none
}

// MustLeave reports whether a replica has something in its place that no longer belongs there.
func MustLeave(l Ledger, f Facts, r Replica) bool {
	wiped := !r.Unwiped || r.Took(RemovePlace)
	if wiped || r.Seed || f.Assigns(r.ID) {
		return false
	}
	onlyEvidence := r.Place == Missing && !r.HasLog
	if onlyEvidence && l.quarantines(r.ID) {
		return false
	}
	g, lives := f.Catalog.Continuing(f.Shard)
	if !r.Diverged || !lives {
		return true
	}
	if g.Shard != f.Shard {
		return !onlyEvidence // evidence outlives a recovery, but its log doesn't
	}
	// While the node is in the group, package replica replaces a diverged replica, which may have to vote until then.
	_, mine := f.ownReplica(g.Name)
	return !mine
}

// stop stops a replica that must leave.
func stop(l Ledger, f Facts, r Replica) Step {
	switch {
	case !MustLeave(l, f, r) || r.Took(Stop):
		return none
	case !f.CaughtUp:
		return r.step(CatchUp) // after a restart, the catalog may be older than the replicas on disk
	case !f.KnowsNode():
		return none
	}
	return r.step(Stop)
}

// clearAway empties the place of a replica that must leave. Its steps come in the order of the cases.
func clearAway(l Ledger, f Facts, r Replica) Step {
	hasState := r.Place != Missing || r.Quarantined
	differs := r.Diverged && !catalog.IsSystem(f.Shard) // a catalog is never quarantined
	leaves := MustLeave(l, f, r)
	switch {
	case !f.KnowsNode():
		return none
	case r.ID == l.OutvotedCatalog:
		return none // Follow lists it first
	case differs && hasState && !l.quarantines(r.ID):
		return r.step(RecordEvidence)
	case leaves && !r.Took(Stop):
		return stop(l, f, r)
	case leaves && !r.Took(HandDown):
		return r.step(HandDown)
	case leaves && differs && r.Place != Missing:
		return r.step(Quarantine)
	case leaves && l.ListsAside(r.ID):
		return clearListed(l, r)
	case leaves:
		return clearUnlisted(l, f, r)
	}
	return clearDeleted(l, f, r)
}

// clearDeleted deletes what a deleted group has left in aside, unless that is listed.
func clearDeleted(l Ledger, f Facts, r Replica) Step {
	switch {
	case !r.Aside || l.ListsAside(r.ID) || !f.isDeleted():
		return none
	case !f.CaughtUp:
		return r.step(CatchUp)
	}
	return r.remove(RemoveAside, GroupDeleted)
}

// clearListed sets a listed replica aside. It keeps a log that no state has taken, because that may have
// transactions that exist nowhere else.
func clearListed(l Ledger, r Replica) Step {
	bareLog := r.HasLog && !r.Aside
	switch {
	case r.Place == Filled:
		return r.step(SetAside)
	case bareLog && r.LogTaken:
		return r.remove(RemoveLog, LogApplied) // the quarantined state has an entry of its own
	case bareLog && l.ListsLogOf(r.ID):
		return r.step(AdoptLog)
	case bareLog:
		return r.remove(RemoveLog, NoState)
	}
	return removePlace(l, r, NoState)
}

// clearUnlisted sets a state aside in doubt, because it may have been outvoted. Only a deleted group's state goes at once.
func clearUnlisted(l Ledger, f Facts, r Replica) Step {
	_, lives := f.Group()
	switch {
	case r.Place != Filled:
		return removeLogAndPlace(l, r, NoState)
	case !lives:
		return removeLogAndPlace(l, r, GroupDeleted) // Follow has listed the shard if the catalog may only have forgotten it
	case !l.Doubts(r.ID):
		return r.step(RecordDoubt)
	case r.HasLog && !r.Took(ApplyUncommitted):
		return r.step(ApplyUncommitted) // a recovery may start from this state
	case r.HasLog:
		return r.remove(RemoveLog, LogApplied)
	}
	return r.step(SetAside)
}

func removeLogAndPlace(l Ledger, r Replica, by Rule) Step {
	if r.HasLog {
		return r.remove(RemoveLog, by)
	}
	return removePlace(l, r, by)
}

func removePlace(l Ledger, r Replica, by Rule) Step {
	if l.quarantines(r.ID) {
		return none // its data and its evidence are among the check files
	}
	return r.remove(RemovePlace, by)
}

// judge ends a doubt when the group's primary has answered.
func judge(l Ledger, f Facts, r Replica) Step {
	doubt, doubted := l.find(func(c Copy) bool { return c.State == Doubted && c.Of == r.ID })
	g, lives := f.Group()
	switch {
	case !doubted || r.Place != Missing:
		return none
	case !r.Aside || l.ListsAside(r.ID):
		return doubt.step(Forget) // the data is gone, or is listed anyway
	case !lives:
		return none
	case f.Primary == nil:
		return r.step(AskPrimary)
	}

	verdict, equal := compare(l, f, doubt)
	isPredecessor := r.ID.Replica < DuplicateIDs && f.staysInGroup(g.Name)
	switch {
	case verdict == outvote.Undecided:
		return none
	case verdict == outvote.Keep && g.Name == catalog.SystemGroup:
		return none // it becomes Ledger.OutvotedCatalog, so that the groups which only it knew are listed with it
	case verdict == outvote.Keep:
		return Unconfirmed(g.Name, r.ID, equal).step(Record)
	case isPredecessor || g.Shard != f.Shard:
		return doubt.step(Forget) // a recovery may need the data until Pruning finds a current successor
	}
	return r.remove(RemoveAside, Confirmed)
}

// compare tells whether a group has all that a Doubted copy has committed, and up to which revision they are equal.
func compare(l Ledger, f Facts, doubt Copy) (verdict outvote.Verdict, equal uint64) {
	verdict = doubt.Committed.Judge(*f.Primary)
	equal = doubt.Committed.Shares(*f.Primary)
	g, _ := f.Group()
	if g.Shard == f.Shard {
		return verdict, equal
	}

	// A timeline doesn't show where a rebuild has cut a reign short. The plan has a lower bound for that.
	kept, _ := f.Catalog.KeptAtLeast(g, f.Shard)
	final := true
	spare, isSpare := l.SpareOf(f.Shard)
	if isSpare && spare.Of == doubt.Of && g.Follows(f.Shard) {
		// A member of a failover is often beyond that bound. The source tells later how much it had in its log.
		var most uint64
		most, final = f.Catalog.KeptAtMost[f.Shard]
		kept = max(kept, most)
	}
	equal = min(equal, kept)
	switch {
	case verdict != outvote.Spare || doubt.Committed.Revision <= kept:
		return verdict, equal
	case final:
		return outvote.Keep, equal
	}
	return outvote.Undecided, equal
}

// prune deletes what a replica's successor makes needless. Otherwise each replacement would add a copy on disk.
func prune(l Ledger, f Facts, r Replica) Step {
	group := f.Catalog.GroupOf(f.Shard)
	if group == "" {
		return none
	}
	// A successor gets entries only after the group has removed its predecessor, whose votes then no longer count.
	replaced := f.Successor != 0 && f.Successor != r.ID.Replica
	bareLog := r.HasLog && r.Place == Missing && !r.Aside
	if r.Diverged && replaced && bareLog {
		return r.remove(RemoveLog, LogOfGroup)
	}

	// A state enters aside only as listed or Doubted. If it is neither now, its group has confirmed it.
	isConfirmed := func(r Replica) bool { return r.Aside && !l.ListsAside(r.ID) && !l.Doubts(r.ID) }
	isLater := func(other Replica) bool { return isConfirmed(other) && other.ID.Replica > r.ID.Replica }
	own, _ := f.ownReplica(group)
	switch {
	case !isConfirmed(r):
		return none
	case own.Kind != catalog.KindStandby && !slices.ContainsFunc(f.Replicas, isLater):
		return none // a voter keeps its last predecessor as a source for a recovery
	case f.Current == nil:
		return r.step(AskIfCurrent)
	case !*f.Current:
		return none
	}
	return r.remove(RemoveAside, Superseded)
}

// pruneSpare deletes what the new site had before a failover. Each of its states has been judged by then.
func pruneSpare(l Ledger, f Facts) Step {
	spare, isSpare := l.SpareOf(f.Shard)
	inDoubt := l.has(func(c Copy) bool { return c.State == Doubted && c.Of.Shard == f.Shard })
	if !isSpare || !f.Cleared || inDoubt {
		return none
	}
	g, lives := f.Group()
	own, mine := f.ownReplica(g.Name)
	getsData := mine && own.Kind != catalog.KindWitness
	awaitsSecondCopy := !getsData && !f.SecondCopy && len(secondCopies(f.Catalog, g)) > 0
	data := f.asideOf(l, spare)
	switch {
	case getsData && f.Current == nil:
		return spare.step(AskIfCurrent)
	case getsData && !*f.Current:
		return none
	case len(data) == 0:
		return spare.step(Forget)
	case !lives:
		return none // Clearing deletes the data of a deleted group
	case !g.Follows(f.Shard):
		spare.State = Lost // a later recovery may have kept less
		return spare.step(Record)
	case awaitsSecondCopy:
		return none // the source may still be lost
	}
	return data[0].remove(RemoveAside, FailedOver)
}

// complete deletes a listed replica's log when its state has all of it.
func complete(l Ledger, f Facts, r Replica) Step {
	switch {
	case r.ID != f.Incomplete || !r.HasLog || !l.ListsAside(r.ID):
		return none
	case !r.Took(Complete):
		return r.step(Complete)
	}
	return r.remove(RemoveLog, LogApplied)
}

// discard deletes a copy that is Dropping. Only an operator's discard or a Review leads to that state.
func discard(l Ledger, f Facts) Step {
	c, listed := l.Listed(f.Discard)
	if !listed || c.State != Dropping {
		return none
	}
	data := f.asideOf(l, c)
	for _, r := range data {
		if r.HasLog {
			return r.remove(RemoveLog, Dropped)
		}
	}
	if len(data) > 0 {
		return data[0].remove(RemoveAside, Dropped)
	}
	for _, r := range f.Replicas {
		if c.IsQuarantined() && c.Of == r.ID && r.Quarantined {
			return r.remove(RemoveQuarantined, Dropped)
		}
	}
	return c.step(Forget)
}

// Review is what salvage has found out about a listed copy.
type Review struct {
	// NoData means that nothing is left to offer: it was a witness or the source of the rebuild, or it is Dropping.
	NoData bool
	// Needless means that Copy.IsNeedless holds for each of its states.
	Needless bool
	// Copied means that the group would survive the loss of the source that it was rebuilt from.
	Copied bool
	// SameHistory means that the group's timeline has the copy's transactions, and not others under the same revisions.
	SameHistory bool
}

// AllowsDrop reports whether a listed copy is deleted without an operator's word.
func (r Review) AllowsDrop() bool {
	if r.NoData {
		return true
	}
	return r.Needless && r.Copied && r.SameHistory
}

// Contents describes one state of a listed copy.
type Contents struct {
	// Whole means that the state can be read, and has executed all of its log. Last is its revision then.
	Whole bool
	Last  uint64
	// Continued means that a group goes on from its history. That group has at least the revisions up to Kept.
	Continued bool
	Kept      uint64
}

// IsNeedless reports whether a state of a listed copy has no revision that is worth keeping.
func (c Copy) IsNeedless(state Contents) bool {
	switch {
	case c.Cause == Redundant:
		return true
	case !state.Whole:
		return false // nobody knows how far it reaches
	case c.Group == catalog.SystemGroup && state.Last == 0:
		return true // the catalog is empty
	case c.Cause != Abandoned:
		return false // its rows may differ at any revision
	}
	return state.Continued && state.Last <= state.Kept
}

// maxSamples limits the copies of a shard that stay after a majority's verdict. A bad build or disk makes each
// successor differ too, although it has executed only the group's log.
const maxSamples = 3

// isRedundant reports whether a diverged replica falls under exception 1 or 2.
func isRedundant(l Ledger, e *datadir.Evidence) bool {
	if e.HasNothingOfItsOwn() {
		return true
	}
	if e.Outvoted || e.Chosen {
		return false // no majority has rejected it
	}
	samples := l.filter(func(c Copy) bool { return c.State == Lost && c.Cause == Diverged && c.Of.Shard == e.Shard })
	return len(samples) >= maxSamples
}
