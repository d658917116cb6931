package node_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog"
)

var bankAndCatalog = []string{"bank", "system"}

// absence is a cluster of three whose n1 is stopped. Its logs are compacted often.
type absence struct {
	halting
	t          *testing.T
	n1, n2, n3 *member
	late       atomic.Pointer[chan struct{}] // primaries answer only when it is closed
	verifies   bool                          // each of the two histories ends with a verdict
}

func newAbsence(t *testing.T, format uint32, tunes ...func(*node.Config)) *absence {
	a := &absence{t: t}
	nodes := three(t, func(cfg *node.Config) {
		cfg.Overrides.SnapshotEntries, cfg.CheckEvery = 50, time.Hour // no verdict finds the difference
		node.KnowFormat(cfg, format)
		halts := a.of(cfg.Name)
		node.Halt(cfg, func(step string) bool {
			if late := a.late.Load(); late != nil && cfg.Name != "n1" && strings.HasPrefix(step, "vouch for") {
				<-*late
			}
			return halts(step)
		})
		for _, tune := range tunes {
			tune(cfg)
		}
	})
	a.n1, a.n2, a.n3 = nodes[0], nodes[1], nodes[2]
	a.n1.awaitFormat(format)
	a.n1.grant("", "leaver", "reader")
	a.n1.openAccount("kept")
	each(nodes, func(m *member) { m.hasAccount("kept"); m.must("GET", "/v1/audit", "") })
	return a
}

func uncompacted(cfg *node.Config) { cfg.Overrides.SnapshotEntries = 0 }

func (m *member) tryToTakeOver(group string) bool {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
	defer cancel()
	return m.Lead(ctx, group) == nil && m.RecordsItself(group)
}

func (m *member) takeOver(group string) {
	m.t.Helper()
	awaits(m.t, m.cfg.Name+" leads "+group, func() bool { return m.tryToTakeOver(group) })
}

// elect hands a group back and forth until it has reached a term.
func elect(group string, term uint64, between ...*member) {
	t := between[0].t
	t.Helper()
	for reached := uint64(0); reached < term; {
		for _, m := range between {
			awaits(t, m.cfg.Name+" leads "+group, func() bool {
				reached = max(between[0].Term(group), between[1].Term(group))
				return reached >= term || m.tryToTakeOver(group)
			})
		}
	}
}

// outvote lets n2, from an old snapshot of its folder, and n3, which lags, go on without what only n1 has. Their
// terms are ahead of its terms by at least that much, and their logs are longer. So n1 can't win an election.
func (a *absence) outvote(ahead uint64) {
	a.n3.stop()
	a.n2.stop()
	snapshot := a.n2.copyOfFolder()
	a.n2.start()
	for _, group := range bankAndCatalog { // so that the others' first election stays below
		elect(group, a.n1.Term(group)+4, a.n1, a.n2)
	}
	a.write(a.n1, "gone", 3)
	a.n1.openAccount("lost")
	a.n1.must("DELETE", "/v1/auth/tokens/leaver", "")
	a.n1.hasAccount("lost")
	a.endHistory(a.n1)
	a.n2.crash()
	terms := map[string]uint64{"bank": a.n1.Term("bank"), "system": a.n1.Term("system")}
	a.n1.stop()
	a.n2.cfg.Data = snapshot
	each([]*member{a.n2, a.n3}, (*member).start)
	for _, group := range bankAndCatalog {
		elect(group, terms[group]+ahead, a.n2, a.n3)
	}
	a.write(a.n3, "new", 15)
	a.endHistory(a.n3)
}

func (a *absence) endHistory(at *member) {
	if a.verifies {
		awaits(a.t, "a verdict covers the bank", func() bool { return at.IsJudged("bank") })
		at.openAccount("after-the-verdict-of-" + at.cfg.Name)
	}
}

// write adds entries to the logs of the bank and the catalog.
func (a *absence) write(at *member, prefix string, count int) {
	for i := range count {
		at.openAccount(fmt.Sprint(prefix, i))
		awaits(a.t, "the catalog takes a write", func() bool {
			status, _ := at.as("", "PUT", "/v1/groups/bank/settings", fmt.Sprintf(`{"timers_per_second": %d}`, 1000+i))
			return status == 200
		})
	}
}

// compact writes until no log reaches back to where n1 is.
func (a *absence) compact() {
	both, round := []*member{a.n2, a.n3}, 0
	last := map[string]uint64{"bank": a.n3.Follows("bank").Index, "system": a.n3.Follows("system").Index}
	a.write(a.n3, "before-restart", 10)
	a.n2.hasAccount("before-restart9")
	a.n2.must("GET", "/v1/audit", "")
	each(both, (*member).stop) // or else a leader keeps for a minute what it has sent to a follower that lagged
	each(both, (*member).start)
	each(both, (*member).awaitReady)
	for _, group := range bankAndCatalog {
		awaitsAll(a.t, both, "the log of "+group+" is compacted", func(m *member) bool {
			round++
			a.write(a.n3, fmt.Sprint("more", round, "-"), 5)
			first, err := m.FirstEntry(group)
			return err == nil && first > last[group]
		})
	}
}

func (a *absence) forgetPrimaries() {
	for _, group := range bankAndCatalog {
		a.forgetPrimariesOf(group)
	}
	a.compact()
}

// forgetPrimariesOf hands a group back and forth until it remembers no present primary. Not each term leaves a record.
func (a *absence) forgetPrimariesOf(group string) {
	// An outvoted copy may have reached later epochs than the group, because its tasks have used some too.
	const outvotedLead = 10
	present := a.n3.Reigns(group)
	for a.n3.Reigns(group)[0].Epoch <= present[len(present)-1].Epoch+outvotedLead {
		a.n2.takeOver(group)
		a.n3.takeOver(group)
	}
}

func (a *absence) removeCopies() {
	a.n3.must("DELETE", bankCopies+"/n1?wait=false", "")
	a.n3.until("n1 has no copy", func(g api.GroupStatus) bool { return len(g.Partitions) == 2 })
	a.renumberCatalog()
}

func (a *absence) renumberCatalog() {
	before, _ := a.n3.Catalog().NodeNamed("n1")
	eventually(a.t, func() error {
		ctx, cancel := context.WithTimeout(a.t.Context(), time.Second)
		defer cancel()
		return a.n3.TakeOutOfCatalog(ctx, before.Replica)
	})
	awaitsAll(a.t, []*member{a.n2, a.n3}, "n1 has a new replica id", func(m *member) bool {
		row, _ := m.Catalog().NodeNamed("n1")
		return row.Replica != before.Replica
	})
}

func (a *absence) replaceCopies() {
	eventually(a.t, func() error { return a.n3.ReplaceCopy(a.t.Context(), "bank", "n1") })
	a.renumberCatalog()
}

// recover keeps more revisions than n1 has.
func (a *absence) recover() {
	for _, group := range bankAndCatalog { // before format 8, n2 is kept if it misses an election
		a.n3.takeOver(group)
	}
	a.n3.hasAccount("new0")
	a.n2.stop()
	a.n3.recoverCatalog()
	a.n3.rebuild("bank")
	a.n2.start()
	awaits(a.t, "n2 has left the former catalog, and so can't go on with n1", func() bool { return a.n2.Catalog().Incarnation > 0 })
}

// returnUnanswered lets the primaries refuse n1's questions.
func (a *absence) returnUnanswered() {
	a.compact()
	a.at("vouch for")
	defer a.at("")
	a.takeSnapshots()
}

// returnAnsweredLate lets the primaries answer questions about states that n1 no longer has.
func (a *absence) returnAnsweredLate() {
	a.compact()
	late := make(chan struct{})
	a.late.Store(&late)
	defer close(late)
	a.takeSnapshots()
}

// takeSnapshots starts n1, and waits until it has installed the primaries' snapshots.
func (a *absence) takeSnapshots() {
	a.n1.start()
	a.n1.awaitReady()
	for _, group := range bankAndCatalog {
		sent := a.n3.Follows(group).Revision
		awaits(a.t, "n1 has the state of "+group, func() bool { return a.n1.Follows(group).Revision >= sent })
	}
}

// followAtOnce lets n1 take its primaries' entries before it looks at its logs. With equal terms, Raft appends them.
func (a *absence) followAtOnce() {
	followed := make(chan struct{}, 1)
	last := a.n3.Follows("bank").Index
	a.n1.cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != "bank" {
			return sm
		}
		return reaching{sm, last, followed}
	}
	node.Halt(&a.n1.cfg, func(step string) bool {
		if step == "opened bank" {
			select {
			case <-followed:
			case <-time.After(2 * time.Second): // a spare election has made the terms differ, or this is the successor
			}
		}
		return false
	})
}

// reaching tells when a state has reached an index.
type reaching struct {
	txlog.StateMachine
	index   uint64
	reached chan<- struct{}
}

func (r reaching) Apply(entries []entry.Raw) error {
	if n := len(entries); n > 0 && entries[n-1].Index >= r.index {
		select {
		case r.reached <- struct{}{}:
		default:
		}
	}
	return r.StateMachine.Apply(entries)
}
