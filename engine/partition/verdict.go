package partition

import (
	"errors"
	"fmt"
	"slices"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/store"
)

// ErrDiverged reports that the replica differs from the majority and must not be read.
var ErrDiverged error = store.ClosedError("the group's copy on this node differs from the others and is not served")

// How a replica was found to differ.
const (
	// ByRunning: it wrote other rows or outcomes than the majority.
	ByRunning = "running"
	// ByContent: its data differs from the majority's, or can't be read.
	ByContent = "content"
	// ByFault: it halted at an entry that the majority has executed.
	ByFault = "fault"
)

// Finding describes how a replica differs from the majority.
type Finding struct {
	Kind    string // ByRunning, ByContent or ByFault
	Own     Digests
	Verdict *entry.Verdict
	// Equal is the last revision at which this replica's digest of that kind is known to
	// have been right; 0: unknown.
	Equal uint64
	// Unreadable is the error of reading the contents, if any.
	Unreadable error
	// Missed means that the replica couldn't be compared with an operator's choice. Own is then unknown.
	Missed bool
	// Outvoted means that the primary lacks what the replica has committed. Verdict has only a revision then.
	Outvoted bool
}

// Compared has the last revisions at which the replica's running digest and content
// digest agreed with a verdict.
type Compared struct{ Running, Content uint64 }

// judge compares the replica's digests with a verdict, right after its entry was
// committed.
func (c *checkpoints) judge(cmd []byte) {
	var r entry.Reader
	if _, err := r.Reset(cmd); err != nil {
		return
	}
	v, err := r.Verdict()
	if err != nil || v.Held() {
		return
	}
	c.mu.Lock()
	k := c.judged(&v)
	if k == nil || k.outdated || c.closed {
		c.mu.Unlock()
		c.missed(&v)
		return // the checkpoint is too old, or from before this replica was opened or a hold ended: a later verdict will do
	}
	if k.digests.Revision != v.Revision || k.digests.Running != v.Running {
		f := Finding{Kind: ByRunning, Own: k.digests, Verdict: &v, Equal: c.equal.Running}
		c.mu.Unlock()
		c.p.diverge(f)
		return
	}
	c.equal.Running = max(c.equal.Running, v.Revision) // the verdict on a scrub arrives late
	at := c.equal
	compare := v.HasContent && k.digests.HasContent
	if compare {
		select {
		case <-k.done:
		default:
			// Only a scrub is compared when it ends. Other content digests are computed
			// on request, and the verdict needs no further one.
			compare = false
			if k.scrub {
				k.awaiting = &v
			}
		}
	}
	c.mu.Unlock()
	c.p.compared(at)
	if compare {
		c.compareContent(k, &v)
	}
	if v.HasContent && (!compare || k.err != nil) {
		c.missed(&v)
	}
}

// judged returns the checkpoint that a verdict is about, or nil. c.mu is held.
func (c *checkpoints) judged(v *entry.Verdict) *checkpoint {
	at := v.Among(len(c.recent), func(i int) entry.Reached {
		k := c.recent[i]
		return entry.Reached{Checkpoint: k.id, Revision: k.digests.Revision, Running: k.digests.Running}
	})
	if at < 0 {
		return nil
	}
	return c.recent[at]
}

// missed handles a verdict that this replica can't compare itself with now. After an operator's choice, a voter
// can't wait for another: as the primary it would spread its data, and those replicas would outvote the chosen one.
func (c *checkpoints) missed(v *entry.Verdict) {
	c.mu.Lock()
	choice := v.Chosen && c.decided == v.Checkpoint && !c.closed
	c.mu.Unlock()
	if !choice || c.p.cfg.Voter == nil {
		return
	}
	if id, votes := c.p.cfg.Voter(); votes && !slices.Contains(v.Agreed, id) {
		f := Finding{Kind: ByRunning, Verdict: v, Missed: true}
		if v.HasContent {
			f.Kind = ByContent
		}
		c.p.diverge(f)
	}
}

// outdateOthers is called when the verdict on a checkpoint ends a hold. Verdicts on the other checkpoints
// so far count replicas that were just found wrong. A contrary one would leave the group without any.
func (c *checkpoints) outdateOthers(decided uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decided = decided
	for _, k := range c.recent {
		k.outdated = k.outdated || k.id != decided
	}
}

// Outdated reports whether a hold has ended since a checkpoint, so that no verdict on it counts.
func (p *Partition) Outdated(checkpoint uint64) bool {
	c := &p.checkpoints
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.lookup(checkpoint)
	return k != nil && k.outdated
}

// IsDamage reports whether a content digest has failed because the replica's data is wrong.
func IsDamage(err error) bool {
	return errors.Is(err, store.ErrCorrupt) || errors.Is(err, file.ErrDamaged)
}

// compareContent compares a content digest with the verdict.
func (c *checkpoints) compareContent(k *checkpoint, v *entry.Verdict) {
	if k.err != nil && !IsDamage(k.err) {
		return // cancelled, which says nothing about the data
	}
	c.mu.Lock()
	f := Finding{Kind: ByContent, Own: k.digests, Verdict: v, Equal: c.equal.Content, Unreadable: k.err}
	equal := k.err == nil && k.digests.Content == v.Content
	if equal {
		c.equal.Content = v.Revision
	}
	at, closed := c.equal, c.closed
	c.mu.Unlock()
	switch {
	case equal:
		c.p.compared(at)
	case !closed: // errors of a closing replica are ignored
		c.p.diverge(f)
	}
}

func (p *Partition) compared(at Compared) {
	if p.cfg.Compared != nil {
		p.cfg.Compared(at)
	}
}

// diverge stops serving immediately and reports the finding. Nothing more is applied,
// because the state of a wrong replica can only get worse.
func (p *Partition) diverge(f Finding) {
	if p.tolerated != nil {
		p.tolerated(f)
		return
	}
	if !p.diverged.CompareAndSwap(false, true) {
		return
	}
	p.waiters.close()
	p.checkpoints.wake()
	if p.cfg.Diverged != nil {
		p.cfg.Diverged(f)
	}
	close(p.condemned)
}

// TolerateVerdicts lets a salvaged state take all of its log, and be read, despite verdicts against it.
// The state then never diverges, so no running log may have it. Call this before any entry is applied.
// note is called for each such verdict, possibly from another goroutine.
func (p *Partition) TolerateVerdicts(note func(Finding)) { p.tolerated = note }

// Reject makes the replica diverge because of a comparison that has no verdict in the log.
func (p *Partition) Reject(f Finding) { p.diverge(f) }

// Outvote marks the replica as diverged, because its group goes on with another history. Both have the
// revisions up to shared.
func (p *Partition) Outvote(shared uint64) {
	at := p.Position()
	p.diverge(Finding{Kind: ByRunning, Outvoted: true, Own: Digests{Revision: at.Revision, Running: at.Digest}, Equal: shared, Verdict: &entry.Verdict{Revision: at.Revision}})
}

// Judged returns the last verdicts in the replica's log.
func (p *Partition) Judged() engine.Judged { return p.published.Load().judged }

// String describes the finding for people.
func (f *Finding) String() string {
	since := "no earlier checkpoint of this kind is known to have been equal"
	if f.Equal > 0 {
		since = fmt.Sprintf("at revision %d they were equal", f.Equal)
	}
	right := fmt.Sprintf("%d others agree on", len(f.Verdict.Agreed))
	if f.Verdict.Chosen {
		right = "the chosen copy has"
	}
	switch {
	case f.Outvoted:
		return fmt.Sprintf("the primary lacks what it has committed up to revision %d, probably because another node was started from an old snapshot of its folder", f.Verdict.Revision)
	case f.Missed:
		return fmt.Sprintf("it was not compared with the copy that an operator chose at revision %d", f.Verdict.Revision)
	case f.Kind == ByFault:
		return fmt.Sprintf("it can't execute the transaction of revision %d, which %d others have executed; %s", f.Verdict.Revision, len(f.Verdict.Agreed), since)
	case f.Unreadable != nil && f.Verdict.Checkpoint == 0:
		return fmt.Sprintf("the data that it has reused can't be read (%v)", f.Unreadable)
	case f.Unreadable != nil:
		return fmt.Sprintf("its content can't be read (%v), which %s at revision %d; %s", f.Unreadable, right, f.Verdict.Revision, since)
	case f.Kind == ByContent:
		return fmt.Sprintf("its content at revision %d is not what %s; %s", f.Verdict.Revision, right, since)
	}
	return fmt.Sprintf("what it wrote up to revision %d is not what %s; %s", f.Verdict.Revision, right, since)
}
