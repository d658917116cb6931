package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node"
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
func newRevival(t *testing.T, payer string, change ...func(*node.Config)) *revival {
	nodes := cluster(t, 3, 0, change...)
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

// reviveCommit lets us abort, and eu commit.
func (v *revival) reviveCommit() {
	v.tell("us", participant.Decide{Attempt: v.record.Attempt}.Operation())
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

	retry := v.commitRetry("us")
	v.recover()
	v.lacksNothing("after the recovery")
	v.searchAsReturningCopy(retry, 0)
	v.lacksNothing("after a copy of the former majority has returned")
	v.isPaidOnce("eu")
}

func (v *revival) tell(group string, decide program.Typed) {
	v.t.Helper()
	g, _ := v.n1.Groups().Find(v.t.Context(), group)
	if _, err := v.n1.Groups().Operate(v.t.Context(), g, decide); err != nil {
		v.t.Fatal(err)
	}
}

// commitRetry prepares a second attempt and commits it in one group. The others abort it, or lose it as eu does.
func (v *revival) commitRetry(committing string, losing ...string) *coordinator.Record {
	losing = append(losing, "eu")
	retry := v.prepareRetry(losing...)
	v.tell(committing, retry.Decision().Operation())
	for _, g := range retry.Groups() {
		if !slices.Contains(losing, g.Name) && g.Name != committing {
			v.tell(g.Name, participant.Decide{Attempt: retry.Attempt}.Operation())
		}
	}
	return retry
}

// prepareRetry returns the commit of a second attempt, which it has prepared in all groups that don't lose it.
func (v *revival) prepareRetry(losing ...string) *coordinator.Record {
	retry := v.record.Clone()
	retry.Attempt = "retry"
	retry.SinceMillis++
	note := retry.Encode()
	for i := range retry.Parts {
		part := &retry.Parts[i]
		if slices.Contains(losing, part.Group.Name) {
			part.PreparedAt += 100 // in the history that is lost
			continue
		}
		vote, err := v.n1.Groups().Prepare(v.t.Context(), part.Group, &driver.Prepare{
			Prepare:  participant.Prepare{Attempt: retry.Attempt, Index: i, ID: retry.ID, Note: note},
			Document: part.Document,
		})
		if err != nil {
			v.t.Fatal(err)
		}
		part.PreparedAt = vote.Outcome.Revision
	}
	retry.Status = coordinator.Committed
	return retry
}

func (v *revival) searchAsReturningCopy(retry *coordinator.Record, part int) {
	shared, last := v.record.Parts[part].PreparedAt, retry.Parts[part].PreparedAt+1
	former := repair.Outvoted{Shared: shared, After: shared, Last: last, Attempts: []string{retry.Attempt}}
	if err := v.n1.SearchOutvoted(v.t.Context(), retry.Parts[part].Group.Name, former); err != nil {
		v.t.Fatal(err)
	}
}

func TestSlowARevivedCommitAndItsOutvotedRetryCountOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "eu")
		v.reviveCommit()
		v.searchAsReturningCopy(v.commitRetry("us"), 0)
		v.lacksNothing("after the outvoted copy has returned")
		v.isPaidOnce("eu")
	})
}

func TestSlowARevivedCommitIsNotRepairedAfterItsRetry(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "eu")
		v.reviveCommit()
		v.commitRetry("us")
		order := fmt.Sprintf(`{"revision": %d}`, v.record.Parts[1].PreparedAt)
		v.n1.refuses("POST", "/v1/groups/us/repair", order, 404, "not_found", "repaired already")
		v.isPaidOnce("eu")
	})
}

func TestSlowARevivedCommitStaysListedWhereItsRetryIsAborted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "asia")
		v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
		v.reviveCommit()
		retry := v.commitRetry("asia")
		v.list(driver.LossOf(retry, driver.PartsIn(v.us, retry)))
		v.recover()
		v.repair("us")
		v.isPaidOnce("asia")
	})
}

func TestSlowARevivedCommitAndItsLostRetryAreOneLoss(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "asia")
		v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
		v.reviveCommit()
		v.searchAsReturningCopy(v.commitRetry("asia", "us"), 1)
		v.repair("us")
		v.isPaidOnce("asia")
	})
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
			v.tell("us", commit.Decision().Operation())
			v.n1.must("POST", inEU+"/a/abort", "")
			v.recover()
			v.repair(payer)
			v.isPaidOnce(payer)
		})
	}
}
