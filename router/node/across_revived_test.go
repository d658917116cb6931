package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/repair"
)

// revival is a cluster whose group eu coordinates the held payment a. Its copy on n1 will have a decision that the
// former majority never had. The tests speak for that majority.
type revival struct {
	t      *testing.T
	n1, n3 *member
	us     coordinator.Group
	record *coordinator.Record
}

// newRevival holds a payment from a group to us.
func newRevival(t *testing.T, payer string) *revival {
	nodes := cluster(t, 3, 0)
	v := &revival{t: t, n1: nodes[0], n3: nodes[2]}
	v.n1.createBank("eu", `"n1", "n3"`, "a")
	v.n1.createBank("us", `"n1"`, "a")
	v.n1.createBank("asia", `"n1"`, "a")
	v.n1.expecter("")("POST", inEU, strings.Replace(payment("a", longHold), `"eu"`, `"`+payer+`"`, 1), 202)
	eu, _ := v.n1.Groups().Find(t.Context(), "eu")
	v.us, _ = v.n1.Groups().Find(t.Context(), "us")
	var err error
	if v.record, _, err = v.n1.Groups().Lookup(t.Context(), eu, entry.ID{Key: "a"}); err != nil {
		t.Fatal(err)
	}
	return v
}

func (v *revival) tellUS(decide program.Typed) {
	v.t.Helper()
	if _, err := v.n1.Groups().Operate(v.t.Context(), v.us, decide); err != nil {
		v.t.Fatal(err)
	}
}

// reviveCommit lets us abort, and eu commit.
func (v *revival) reviveCommit() {
	v.tellUS(participant.Decide{Attempt: v.record.Attempt}.Operation())
	v.n1.recordCommit("eu", "a")
	v.n1.answerHas("", "/v1/status", "lockstep group repair us@")
}

func (v *revival) recover() {
	v.n3.crash()
	v.n1.answerHas("", "/v1/groups/eu/recover", `"token"`)
	v.n1.rebuild("eu")
}

// missing waits for the end of eu's search, and returns a group's list.
func (v *revival) missing(group string) []api.MissingPart {
	read := func(group string) (list api.MissingParts) {
		decode(v.t, v.n1.must("GET", "/v1/groups/"+group+"/repair", ""), &list)
		return list
	}
	awaits(v.t, "the search ends", func() bool { return !read("eu").Searching })
	return read(group).Missing
}

func (v *revival) repair(group string) {
	v.t.Helper()
	parts := v.missing(group)
	if len(parts) != 1 {
		v.t.Fatalf("%s lacks %+v", group, parts)
	}
	v.n1.must("POST", "/v1/groups/"+group+"/repair", fmt.Sprintf(`{"revision": %d}`, parts[0].Revision))
}

func (v *revival) isPaidOnce(payer string) {
	v.n1.awaitBalance(payer, "a", 90)
	v.n1.awaitBalance("us", "a", 110)
}

func TestSlowARevivedCommitIsCompleted(t *testing.T) { simulate(t, testARevivedCommitIsCompleted) }

func testARevivedCommitIsCompleted(t *testing.T) {
	v := newRevival(t, "eu")
	v.reviveCommit()
	v.recover()
	v.repair("us")
	v.isPaidOnce("eu")
}

func TestSlowARevivedCommitAndItsRetryCountOnce(t *testing.T) {
	simulate(t, testARevivedCommitAndItsRetryCountOnce)
}

func testARevivedCommitAndItsRetryCountOnce(t *testing.T) {
	v := newRevival(t, "eu")
	v.reviveCommit()

	retry := v.record.Clone()
	retry.Attempt = "retry"
	vote, err := v.n1.Groups().Prepare(t.Context(), v.us, &driver.Prepare{
		Prepare:  participant.Prepare{Attempt: retry.Attempt, Index: 1, ID: retry.ID, Note: retry.Encode()},
		Document: retry.Parts[1].Document,
	})
	if err != nil {
		t.Fatal(err)
	}
	retry.Status = coordinator.Committed
	retry.Parts[0].PreparedAt += 100 // in the history that eu loses
	retry.Parts[1].PreparedAt = vote.Outcome.Revision
	v.tellUS(retry.Decision().Operation())

	v.recover()
	v.lacksNothing("after the recovery")
	shared, last := v.record.Parts[0].PreparedAt, retry.Parts[0].PreparedAt+1
	former := repair.Outvoted{Shared: shared, After: shared, Last: last, Attempts: []string{retry.Attempt}}
	if err := v.n1.SearchOutvoted(t.Context(), "eu", former); err != nil {
		t.Fatal(err)
	}
	v.lacksNothing("after a copy of the former majority has returned")
	v.isPaidOnce("eu")
}

func (v *revival) lacksNothing(when string) {
	for _, group := range []string{"eu", "us"} {
		if parts := v.missing(group); len(parts) > 0 {
			v.t.Errorf("%s, %s lacks %+v", when, group, parts)
		}
	}
}

// The former majority has told only us of its commit.
func TestSlowARevivedAbortGivesWay(t *testing.T) {
	for _, payer := range []string{"eu", "asia"} {
		simulateCase(t, "from "+payer, func(t *testing.T) {
			v := newRevival(t, payer)
			commit := v.record.Clone()
			commit.Status = coordinator.Committed
			v.tellUS(commit.Decision().Operation())
			v.n1.must("POST", inEU+"/a/abort", "")
			v.recover()
			v.repair(payer)
			v.isPaidOnce(payer)
		})
	}
}
