package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node"
)

const inEU, inUS = "/v1/groups/eu/transactions", "/v1/groups/us/transactions"

// outvoting is a cluster whose group us will outvote its copy on n1. The group eu is only on n1, so it keeps everything.
type outvoting struct {
	t          *testing.T
	nodes      []*member
	n1, n2, n3 *member
	snapshot   string // of n2's folder
}

func newOutvoting(t *testing.T, size int, accounts ...string) *outvoting {
	nodes := cluster(t, size, 0, func(cfg *node.Config) { cfg.CheckEvery = time.Hour }) // no verdict finds the difference
	o := &outvoting{t: t, nodes: nodes, n1: nodes[0], n2: nodes[1], n3: nodes[2]}
	o.n1.createBank("eu", `"n1"`, accounts...)
	o.n1.createBank("us", `"n1", "n2", "n3"`, accounts...)
	o.n3.awaitBalance("us", accounts[len(accounts)-1], 100)
	return o
}

// part begins the history that us will lose.
func (o *outvoting) part() {
	o.n3.stop()
	o.n2.stop()
	o.snapshot = o.n2.copyOfFolder()
	o.n2.start()
	o.n1.takeOver("us")
}

// outvote lets n2 and n3 go on without that history. n1 stays away.
func (o *outvoting) outvote() {
	o.n2.crash()
	lastTerm := o.n1.Term("us")
	o.n1.stop()
	o.n2.cfg.Data = o.snapshot
	o.n1.remove("runs.json") // or else it would stop n2 as an old copy
	each([]*member{o.n2, o.n3}, (*member).start)
	elect("us", lastTerm+2, o.n2, o.n3)
}

// repair discards the outvoted copy, which waits for the search. It then applies the parts that a group lacks.
func (o *outvoting) repair(group string, want ...string) {
	o.t.Helper()
	path := "/v1/groups/" + group + "/repair"
	o.n3.answerHas("", "/v1/status", "lockstep group repair "+group+"@")
	o.n3.awaitAside("us on n1")
	if page := o.n3.must("GET", "/v1/salvage/us", ""); strings.Contains(page, lateSearch) {
		o.t.Errorf("the search was in time, but the page is %s", page)
	}
	awaits(o.t, "the copy is discarded", func() bool {
		status, _ := o.n3.as("", "DELETE", "/v1/salvage/us", "")
		return status == 200
	})
	var list api.MissingParts
	if err := json.Unmarshal([]byte(o.n3.must("GET", path, "")), &list); err != nil {
		o.t.Fatal(err)
	}
	if !slices.EqualFunc(list.Missing, want, func(m api.MissingPart, id string) bool { return m.ID == id }) {
		o.t.Fatalf("missing are %+v, want %v", list, want)
	}
	for _, m := range list.Missing {
		o.n3.must("POST", path, fmt.Sprintf(`{"revision": %d}`, m.Revision))
	}
}

func TestSlowAnOutvotedCopyNamesItsLostParts(t *testing.T) {
	for name, meanwhile := range map[string]func(*outvoting){
		"its node gets a new copy":    func(*outvoting) {},
		"its node has left the group": func(o *outvoting) { o.n3.must("DELETE", "/v1/groups/us/partitions/n1", "") },
	} {
		simulateCase(t, name, func(t *testing.T) {
			ids := []string{"part", "all", "before", "after"}
			o := newOutvoting(t, 3, ids...)
			o.n1.must("POST", inEU, payment("before", ""))
			o.n3.awaitBalance("us", "before", 110)
			o.part()
			o.n1.must("POST", inEU, payment("part", ""))
			o.n1.must("POST", inUS, payment("all", ""))
			o.outvote()
			meanwhile(o)
			o.n1.start()
			o.n3.awaitAside("us on n1")
			o.n3.must("POST", inEU, payment("after", ""))

			o.repair("us", "part", "all")
			o.n3.expecter("")("POST", inUS, payment("all", ""), 200, "committed") // must not run again
			for _, id := range ids {
				o.n3.awaitBalance("eu", id, 90)
				o.n3.awaitBalance("us", id, 110)
			}
		})
	}
}

// The recovery's own search begins after its revision, and the lost part is before that.
func TestSlowARecoveryHidesNoOutvotedPart(t *testing.T) {
	simulate(t, testARecoveryHidesNoOutvotedPart)
}

func testARecoveryHidesNoOutvotedPart(t *testing.T) {
	o := newOutvoting(t, 3, "part")
	o.part()
	o.n1.must("POST", inEU, payment("part", ""))
	for range 60 { // so that the copy isn't taken for a spare
		o.n1.must("POST", inUS, `{"steps": []}`)
	}
	o.outvote()
	for range 20 {
		o.n3.must("POST", inUS, `{"steps": []}`)
	}
	o.n2.crash()
	o.n3.answerHas("", "/v1/groups/system/recover", `"token"`)
	o.n3.rebuild("system")
	o.n3.answerHas("", "/v1/groups/us/recover", `"token"`)
	o.n3.rebuild("us")
	o.n1.start()

	o.repair("us", "part")
	o.n3.awaitBalance("us", "part", 110)
}

// recordCommit decides a held transaction without asking its groups first, as if they had just answered.
func (m *member) recordCommit(group, id string) {
	m.t.Helper()
	ctx := m.t.Context()
	home, err := m.Groups().Find(ctx, group)
	if err != nil {
		m.t.Fatal(err)
	}
	r, at, err := m.Groups().Lookup(ctx, home, entry.ID{Key: id})
	if err != nil {
		m.t.Fatal(err)
	}
	if o, err := m.Groups().Operate(ctx, home, coordinator.Commit(r, at.Incarnation)); err != nil || !o.Committed {
		m.t.Fatalf("the commit gets %+v, %v", o, err)
	}
}

// The coordinator us has lost its commit, so it tells asia to abort what eu has applied.
func TestSlowAnOutvotedCoordinatorAbortsNoPartUnnoticed(t *testing.T) {
	for name, then := range map[string]func(*outvoting){
		"it goes on":      func(*outvoting) {},
		"it is recovered": (*outvoting).recoverFromN3,
	} {
		simulateCase(t, name, func(t *testing.T) {
			o := abortInAsia(t)
			then(o)
			o.n1.start()
			o.repair("asia", "a")
			o.n3.awaitBalance("asia", "a", 110)
		})
	}
}

func (o *outvoting) recoverFromN3() {
	n4 := o.nodes[3]
	o.n2.crash()
	n4.stop() // it may have got the vote of a node that was away, and would then be a majority with n3
	o.n3.answerHas("", "/v1/groups/system/recover", `"token"`)
	o.n3.rebuild("system")
	n4.start()
	o.n3.answerHas("", "/v1/groups/us/recover", `"token"`)
	o.n3.rebuild("us")
}

func abortInAsia(t *testing.T) *outvoting {
	o := newOutvoting(t, 4, "a")
	n4 := o.nodes[3]
	o.n1.createBank("asia", `"n4"`, "a")
	o.part()
	o.n1.expecter("")("POST", inUS, strings.Replace(payment("a", longHold), `"us"`, `"asia"`, 1), 202)
	n4.stop()
	o.n1.recordCommit("us", "a")
	o.n1.awaitBalance("eu", "a", 90)
	for range 60 { // so that the copy isn't taken for a spare
		o.n1.must("POST", inUS, `{"steps": []}`)
	}
	o.outvote()
	n4.remove("runs.json")
	n4.start()
	awaits(t, "asia has aborted its part", func() bool {
		status, _ := n4.as("", "POST", "/v1/groups/asia/transactions", `{"steps": [{"get": {"table": "accounts", "key": ["'a'"], "as": "a"}}]}`)
		return status == 200
	})
	return o
}

func TestSlowALateSearchForOutvotedPartsSaysSo(t *testing.T) {
	for _, forgetful := range []string{"us", "eu"} {
		simulateCase(t, forgetful+" has forgotten", func(t *testing.T) {
			o := newOutvoting(t, 3, "part")
			o.n1.must("PUT", "/v1/groups/"+forgetful+"/settings", `{"key_retention": "1m"}`)
			o.part()
			o.n1.must("POST", inEU, payment("part", ""))
			if forgetful == "eu" { // it is only on n1
				o.n1.forgetIDs("eu")
			}
			o.outvote()
			if forgetful == "us" {
				o.n3.forgetIDs("us")
			}
			o.n1.start()
			o.n3.answerHas("", "/v1/salvage/us", lateSearch)
			if list := o.n3.must("GET", "/v1/groups/us/repair", ""); strings.Contains(list, `"part"`) {
				t.Errorf("nothing proves this part lost: %s", list)
			}
		})
	}
}

const lateSearch = "the groups don't remember all its transactions across groups"

// forgetIDs writes to a group until it has dropped all its present outcomes.
func (m *member) forgetIDs(group string) {
	path := "/v1/groups/" + group + "/transactions"
	m.must("POST", path, `{"id": "oldest", "steps": []}`)
	for status := 200; status == 200; status, _ = m.as("", "GET", path+"/oldest", "") {
		<-time.After(time.Second) // only entries move the clock of retention
		m.must("POST", path, emptyTransaction)
	}
}

// Only the recovery's own search can find the part then.
func TestSlowARecoveryFindsAPartThatWasAbortedByMistake(t *testing.T) {
	simulate(t, testARecoveryFindsAPartThatWasAbortedByMistake)
}

func testARecoveryFindsAPartThatWasAbortedByMistake(t *testing.T) {
	o := abortInAsia(t)
	o.recoverFromN3()
	node.Halt(&o.n1.cfg, func(step string) bool { return strings.HasPrefix(step, "set aside") }) // so nobody reads its copy
	o.n1.start()
	o.n3.answerHas("", "/v1/groups/asia/repair", `"id":"a"`)
}
