package replica

import (
	"time"

	"lockstep/engine"
)

const (
	// paceWindow is how often a change decides on its pauses. It is also how far another copy may be behind without them.
	// A copy that has entries to apply can't take over.
	paceWindow = 300 * time.Millisecond
	// quietRevisions is how many transactions a node may execute in that time and still count as quiet.
	quietRevisions = 2
)

// paceFacts is what the primary sees of its node and a schema change at one moment.
type paceFacts struct {
	at        time.Time
	revisions uint64 // the sum over the node's groups
	// rows is the change's progress here, and slowest that of the last copy that answers.
	rows, slowest uint64
}

// changePace decides whether a schema change may leave out its pauses, because nobody needs them.
type changePace struct {
	last    paceFacts
	hurries bool
}

// update decides anew once in each window. Transactions end the hurry at once.
func (p *changePace) update(now paceFacts) {
	isQuiet := !p.last.at.IsZero() && now.revisions <= p.last.revisions+quietRevisions
	if now.at.Sub(p.last.at) < paceWindow {
		p.hurries = p.hurries && isQuiet
		return
	}
	p.hurries = isQuiet && now.slowest >= p.last.rows
	p.last = now
}

func (rs *Set) paceFacts(c *Replica, change *engine.ChangeStatus) paceFacts {
	facts := paceFacts{at: time.Now(), rows: change.Rows, slowest: change.Rows}
	for _, other := range rs.All() {
		facts.revisions += other.State.Position().Revision
	}
	for _, p := range rs.Catalog.Current().DataReplicas(c.Group) {
		if p.Node == rs.Self.ID || rs.Changes == nil || !rs.Hooks.Reachable(p.Node) {
			continue
		}
		var rows uint64
		if reported := rs.Changes.ReportedChange(p.Node, c.Group); reported != nil && reported.Change == change.ID {
			rows = reported.RowsDone
		}
		facts.slowest = min(facts.slowest, rows)
	}
	return facts
}
