package node_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/across"
)

// These tests speak for the former majority of the recovered group eu, which has kept running.

func TestSlowAFormerMajorityCommitsWithNobody(t *testing.T) {
	simulate(t, testAFormerMajorityCommitsWithNobody)
}

func testAFormerMajorityCommitsWithNobody(t *testing.T) {
	v := newRevival(t, "eu")
	v.n1.must("POST", inEU+"/a/commit", "")
	v.recover()
	v.missing("eu")
	groups := v.n1.Groups()

	late := v.record.Clone()
	late.ID, late.Attempt = entry.ID{Key: "late"}, "late"
	vote, err := groups.Prepare(t.Context(), v.us, &driver.Prepare{
		Prepare:  participant.Prepare{Attempt: late.Attempt, Index: 1, ID: late.ID, Note: late.Encode()},
		Document: late.Parts[1].Document,
	})
	if err != nil || vote.Outcome.Code != participant.CodeDecided {
		t.Errorf("a prepare for the former coordinator gets %+v, %v", vote.Outcome, err)
	}

	at, err := groups.Position(t.Context(), v.us)
	if err != nil {
		t.Fatal(err)
	}
	late.Coordinator, late.Revision, late.Parts = v.us, at.Revision, late.Parts[:1]
	late.Parts[0].PreparedAt += 100 // in the history that eu has lost
	if o, err := groups.Operate(t.Context(), v.us, coordinator.Begin(late)); err != nil || !o.Committed {
		t.Fatalf("the begin gets %+v, %v", o, err)
	}
	if o, err := groups.Operate(t.Context(), v.us, coordinator.Commit(late, 0)); err != nil || o.Code != coordinator.CodeStale {
		t.Errorf("a commit with the former participant gets %+v, %v", o, err)
	}
}

func TestSlowASearchWaitsForWhatAFormerMajorityHolds(t *testing.T) {
	simulate(t, testASearchWaitsForWhatAFormerMajorityHolds)
}

func testASearchWaitsForWhatAFormerMajorityHolds(t *testing.T) {
	v := newRevival(t, "asia")
	v.recover()
	<-time.After(10 * time.Second) // simulated; a search takes far less
	v.n1.answerHas("", "/v1/groups/eu/repair", `"searching"`)

	commit := v.record.Clone()
	commit.Status = coordinator.Committed
	v.tell("us", commit.Decision().Operation())
	v.missing("eu")
	v.isPaidOnce("asia")
}

// Only us will have a receipt, and it is asked before the coordinating group.
func TestSlowASearchFindsWhatCommitsWhileItWaits(t *testing.T) {
	simulate(t, testASearchFindsWhatCommitsWhileItWaits)
}

func testASearchFindsWhatCommitsWhileItWaits(t *testing.T) {
	v := newRevival(t, "eu")
	v.n1.must("POST", inEU+"/a/abort", "")
	v.n1.createBank("west", `"n1"`)
	groups := v.n1.Groups()
	west, _ := groups.Find(t.Context(), "west")
	operate := func(op program.Typed) {
		t.Helper()
		if o, err := groups.Operate(t.Context(), west, op); err != nil || !o.Committed {
			t.Fatalf("%s gets %+v, %v", op.Source, o, err)
		}
	}
	r := v.record.Clone()
	r.Coordinator, r.Attempt = west, "held"
	r.Parts[0].PreparedAt += 100 // in the history that eu loses
	operate(coordinator.Begin(r))
	vote, err := groups.Prepare(t.Context(), v.us, &driver.Prepare{
		Prepare:  participant.Prepare{Attempt: r.Attempt, Index: 1, ID: r.ID, Note: r.Encode()},
		Document: r.Parts[1].Document,
	})
	if err != nil || !vote.Outcome.Committed {
		t.Fatalf("the prepare gets %+v, %v", vote.Outcome, err)
	}
	operate(coordinator.Hold(r, coordinator.MaxHoldMillis))

	v.recover()
	<-time.After(10 * time.Second) // simulated; the search waits now
	r.Status = coordinator.Committed
	operate(coordinator.Commit(r, 0))
	v.tell("us", r.Decision().Operation())
	operate(coordinator.Finish([]*coordinator.Record{r}))
	v.repair("eu")
	v.isPaidOnce("eu")
}

func TestANodeThatHasMissedARecoveryAnswersNoStep(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createBank("eu", `"n1"`)
	eu, _ := m.Groups().Find(t.Context(), "eu")
	for incarnation, want := range []error{nil, api.ErrNoCopy} {
		question := fmt.Appendf(nil, `{"Group": {"Name": "eu", "Shard": %d}, "Incarnation": %d}`, eu.Shard, incarnation)
		if _, err := m.Groups().(*across.Groups).Answer(t.Context(), 0, question); !errors.Is(err, want) {
			t.Errorf("a question for incarnation %d gets %v, want %v", incarnation, err, want)
		}
	}
}

// The catalog can lose a recovery whose search has ended.
func TestSlowABanEndsWithoutItsRecovery(t *testing.T) { simulate(t, testABanEndsWithoutItsRecovery) }

func testABanEndsWithoutItsRecovery(t *testing.T) {
	v := newRevival(t, "eu")
	v.n1.must("POST", inEU+"/a/abort", "")
	v.tell("us", coordinator.Ban{Group: v.record.Coordinator, Incarnation: 1, Revision: 1_000_000}.Operation())
	again := `{"id": "again", "parts": [{"group": "us", "procedure": "deposit", "params": {"id": "a", "amount": 1}}]}`
	banned := time.Now()
	v.n1.must("POST", inEU, again)
	if waited := time.Since(banned); waited < 10*time.Second {
		t.Errorf("the ban has ended after %v", waited)
	}
}
