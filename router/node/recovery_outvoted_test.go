package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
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
	present := a.n3.Reigns(group)
	for a.n3.Reigns(group)[0].Epoch <= present[len(present)-1].Epoch+1 {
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

func TestSlowAnOutvotedCopyIsKept(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		format, ahead, copies int
		meanwhile             func(*absence)
	}{
		"from the log":                 {8, 1, 3, func(*absence) {}},
		"with equal terms":             {8, 0, 3, (*absence).followAtOnce},
		"from a snapshot":              {8, 1, 3, (*absence).compact},
		"after many elections":         {8, 1, 3, (*absence).forgetPrimaries},
		"without an answer":            {8, 1, 3, (*absence).returnUnanswered},
		"with a late answer":           {8, 1, 3, (*absence).returnAnsweredLate},
		"removed":                      {8, 1, 2, (*absence).removeCopies},
		"replaced":                     {8, 1, 3, (*absence).replaceCopies},
		"after a recovery":             {8, 1, 3, (*absence).recover},
		"after a recovery in format 7": {7, 1, 3, (*absence).recover},
		"removed after a recovery":     {8, 1, 2, func(a *absence) { a.recover(); a.removeCopies() }},
	} {
		simulateCase(t, name, func(t *testing.T) {
			a := newAbsence(t, uint32(test.format))
			n1, n3 := a.n1, a.n3
			a.outvote(uint64(test.ahead))
			n1.remove("runs.json") // or else it would stop n2 as an old copy
			if test.meanwhile(a); n1.Node == nil {
				n1.start()
			}
			n3.awaitAside("bank on n1")
			n3.untilStatus("data is set aside", advisesSalvage)
			n3.untilStatus("the former catalog is compared", warnsOfRevocations)
			n3.equalCopies(test.copies)
			n3.answerHas("", "/v1/salvage/bank", "open-lost")
			page := n3.salvage("POST", "bank?as=found")
			n3.must("GET", "/v1/groups/found/tables/accounts/rows?key=lost", "")
			if page.From.Kept > 0 && strings.Contains(lostIDs(page), "open-kept") {
				t.Errorf("the answer is %+v", page)
			}
			if strings.Contains(lostIDs(page), "open-new") {
				t.Errorf("it lists what the group has: %s", lostIDs(page))
			}
			n3.answerHas("", "/v1/audit", "of leaver is revoked again")
			for _, group := range bankAndCatalog {
				n3.must("DELETE", "/v1/salvage/"+group, "")
			}
			awaits(t, "it is discarded", func() bool { return n1.aside() == nil })
		})
	}
}

// The copy last agreed with a majority that was outvoted with it. So that verdict doesn't tell what the group has.
func TestSlowAnOutvotedCopyThatAVerdictFindsListsAllThatIsLost(t *testing.T) {
	simulate(t, testAnOutvotedCopyThatAVerdictFindsListsAllThatIsLost)
}

func testAnOutvotedCopyThatAVerdictFindsListsAllThatIsLost(t *testing.T) {
	a := newAbsence(t, engine.NewestFormat, uncompacted, func(cfg *node.Config) { cfg.CheckEvery = time.Second })
	a.verifies = true
	a.outvote(0)
	a.n1.remove("runs.json") // or else it would stop n2 as an old copy
	a.followAtOnce()
	a.n1.start()
	a.n3.awaitAside("bank on n1")
	a.n3.equalCopies(3)
	a.n3.answerHas("", "/v1/salvage", `"cause":"divergence","failover":0,"kept_revision":2,`) // without a request for that copy

	a.n1.stop()
	a.forgetPrimariesOf("bank")
	a.n1.start()
	a.n3.awaitAside("bank on n1")
	page := a.n3.salvage("GET", "bank") // the timelines no longer tell
	if page.From.Kept != 2 || !strings.Contains(lostIDs(page), "open-lost") {
		t.Errorf("the answer is %+v", page)
	}
}

func TestSlowAHealthyCopyThatWasAwayIsNotKept(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*absence){
		"removed":           (*absence).removeCopies,
		"without an answer": (*absence).returnUnanswered,
	} {
		for _, format := range []uint32{7, 8} {
			simulateCase(t, fmt.Sprint(name, " in format ", format), func(t *testing.T) {
				a := newAbsence(t, format)
				a.n1.crash()
				a.write(a.n3, "new", 1)
				if format < engine.FormatUpkeep { // as a primary of an earlier version
					a.at("vouch for")
				}
				if meanwhile(a); a.n1.Node == nil {
					a.n1.start()
				}
				a.n1.awaitReady()
				awaits(t, "n1 has only its present copies", func() bool {
					inPlace, _ := filepath.Glob(filepath.Join(a.n1.cfg.Data, "groups", "*"))
					return (name != "removed" || len(inPlace) == 1) && a.n1.aside() == nil
				})
			})
		}
	}
}

// Its timeline ends where it halts, and so says nothing about the rest of its log.
func TestSlowAFormerCopyThatHaltsIsKept(t *testing.T) { simulate(t, testAFormerCopyThatHaltsIsKept) }

func testAFormerCopyThatHaltsIsKept(t *testing.T) {
	a := newAbsence(t, engine.FormatUpkeep, uncompacted)
	a.haltWithin(func() {
		a.write(a.n1, "logged", 3)
		a.n1.hasAccount("logged2")
		a.n1.stop()
	})
	a.removeCopies()
	a.n1.start()
	a.n3.awaitAside("bank on n1")
}

// haltWithin leaves the bank's entries of a period only in n1's log, and gives n1 a program that can't execute them.
// The period must end with n1 stopped.
func (a *absence) haltWithin(period func()) {
	n1, state := a.n1, a.n1.CopyFolder("bank")
	n1.stop()
	flushed := filepath.Join(n1.copyOfFolder(), "groups", filepath.Base(state))
	n1.start()
	period()
	if err := errors.Join(os.RemoveAll(state), os.CopyFS(state, os.DirFS(flushed))); err != nil {
		a.t.Fatal(err)
	}
	n1.cfg.Overrides.Trace = func(name string) func(*program.Trace) {
		return func(*program.Trace) {
			if name == "bank" || name == filepath.Base(state) {
				panic("a defect")
			}
		}
	}
}

func TestSlowAnOutvotedCopyThatHaltsLosesNothing(t *testing.T) {
	simulate(t, testAnOutvotedCopyThatHaltsLosesNothing)
}

func testAnOutvotedCopyThatHaltsLosesNothing(t *testing.T) {
	a := newAbsence(t, engine.FormatUpkeep, uncompacted)
	n1, n3 := a.n1, a.n3
	a.haltWithin(func() { a.outvote(1) })
	n1.remove("runs.json") // or else it would stop n2 as an old copy
	n1.start()
	n3.awaitAside("bank on n1")
	n3.answerHas("", "/v1/salvage/bank", "upgrade the node before you discard it")
	<-time.After(time.Minute) // for the node to delete whatever it takes for needless

	n1.stop()
	n1.cfg.Overrides.Trace = nil
	n1.start()
	n3.equalCopies(3)
	n3.answerHas("", "/v1/salvage/bank", "open-lost")
}

// An operator may wipe the disk once a removal is done.
func TestSlowARemovalWaitsUntilTheCopyIsCompared(t *testing.T) {
	simulate(t, testARemovalWaitsUntilTheCopyIsCompared)
}

func testARemovalWaitsUntilTheCopyIsCompared(t *testing.T) {
	a := newAbsence(t, engine.FormatUpkeep)
	a.at("vouch for")
	a.n1.must("DELETE", bankCopies+"/n3?wait=false", "")
	awaits(t, "n3 has set its copy aside", func() bool { return a.n3.aside() != nil })
	a.n3.until("n3 has no copy", func(g api.GroupStatus) bool { return len(g.Partitions) == 2 })
	eventually(t, func() error {
		if _, text := a.n3.as("", "DELETE", bankCopies+"/n3?timeout=1s", ""); !strings.Contains(text, "not all copies are gone yet") {
			return errors.New(text)
		}
		return nil
	})
	a.at("")
	awaits(t, "n3 has deleted it", func() bool { return a.n3.aside() == nil })
}

// n1 remembers later runs of n2, and so stops it. Each of the two others then has something of its own.
func TestSlowAWitnessStopsTheOldFolderThatHasOutvotedIt(t *testing.T) {
	simulate(t, testAWitnessStopsTheOldFolderThatHasOutvotedIt)
}

func testAWitnessStopsTheOldFolderThatHasOutvotedIt(t *testing.T) {
	a := newAbsence(t, engine.FormatUpkeep, uncompacted) // no snapshot comes first
	n1, n2, n3 := a.n1, a.n2, a.n3
	folder := filepath.Base(n1.CopyFolder("bank"))
	a.outvote(1)
	for _, group := range bankAndCatalog { // its heartbeats are then answered, although nothing can be committed
		n3.takeOver(group)
	}
	n3.hasAccount("new11")
	n3.must("GET", "/v1/audit", "")
	var log logBuffer
	n1.cfg.Log = log.logger()
	a.at("vouch for") // or else n2 may help to replace n1 before it ends
	n1.start()
	wantFinal(t, n2.ends(), "is an old copy", "n1 remembers")
	a.at("")
	for _, group := range []string{"system", "bank"} {
		found := map[string]string{"system": "the catalog's leader lacks", "bank": "the primary lacks"}[group]
		awaits(t, "n1 says that "+found, func() bool { return strings.Contains(log.String(), found) })
		for _, m := range []*member{n1, n3} {
			m.answerHas("", "/v1/status", "lockstep group recover "+group)
		}
		n3.answerHas("", "/v1/groups/"+group+"/recover", `"token"`)
		n3.rebuild(group)
	}
	n3.answerHas("", "/v1/salvage/bank?id="+folder, "open-lost") // its log may be listed too
	n3.answerHas("", "/v1/audit", "of leaver is revoked again")
	n1.answerHas("", "/v1/groups/bank/tables/accounts/rows?key=new11", `"balance"`)
}

// Its state may mix two histories, and after a restart no leader is left to tell it that again.
func TestSlowAnOutvotedCatalogIsNoSourceAfterARestart(t *testing.T) {
	simulate(t, testAnOutvotedCatalogIsNoSourceAfterARestart)
}

func testAnOutvotedCatalogIsNoSourceAfterARestart(t *testing.T) {
	a := newAbsence(t, engine.FormatUpkeep, uncompacted)
	n1, n2, n3 := a.n1, a.n2, a.n3
	a.outvote(1) // with equal terms, it could confirm its own replacement
	n3.takeOver("system")
	var log logBuffer
	n1.cfg.Log = log.logger()
	a.at("vouch for") // or else n2 may help to replace n1 before it ends
	n1.start()
	wantFinal(t, n2.ends(), "is an old copy", "n1 remembers")
	a.at("")
	awaits(t, "n1 says that it is outvoted", func() bool { return strings.Contains(log.String(), "the catalog's leader lacks") })
	n3.crash()
	n1.crash()

	n1.start()
	n1.answerHas("", "/v1/groups/system/recover", "the copy on n1 was outvoted")
	n3.start()
	n1.answerHas("", "/v1/groups/system/recover", "so it is not used")
	n1.answerHas("", "/v1/groups/system/recover", `"node":"n3","revision"`)
}
