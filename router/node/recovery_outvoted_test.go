package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node"
)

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
