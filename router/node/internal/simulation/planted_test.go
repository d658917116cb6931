package simulation

import (
	"flag"
	"strings"
	"testing"
	"time"

	"lockstep/router/node/internal/planted"
)

// searchTime is the real time in which the simulation must find a planted bug.
const searchTime = 10 * time.Minute

var plantedRuns = flag.Bool("planted", false, "build the test with planted bugs, and expect it to find each")

// plants are bugs that show only after a recovery, a failover, a restore, a drain or an erasure. Each must break its own promise.
var plants = []struct {
	planted.Bug
	finding string
}{
	{planted.Bug{ // A group forgets its ids when its revisions jump.
		Name: "ids", File: "engine/apply.go",
		Was: "o, ok, err := m.outcomes.Find(it.ID, m.revision)",
		Is:  `o, ok, err := m.outcomes.Find(it.ID, m.revision); if planted == "ids" && ok && m.revision > o.Revision+900_000 { ok = false }`,
	}, "twice: "},
	{planted.Bug{ // The status doesn't say that a group has lost its part of a transaction.
		Name: "parts", File: "router/node/repair/missing.go",
		Was: "shown := list.Missing[:min(len(list.Missing), maxReported)]",
		Is:  `if planted == "parts" { list.Missing = nil }; shown := list.Missing[:min(len(list.Missing), maxReported)]`,
	}, "half done: "},
	{planted.Bug{ // A plan promises three revisions more than its copy has.
		Name: "plan", File: "router/node/recovery/plan.go",
		Was: "p.Token = tokenOf(g, p)",
		Is:  `if planted == "plan" && g.Name != catalog.SystemGroup { p.Revision += 3 }; p.Token = tokenOf(g, p)`,
	}, "lost without a word: "},
	{planted.Bug{ // A node deletes set-aside data as soon as the rebuilt group has a second copy.
		Name: "aside", File: "router/node/internal/former/next.go",
		Was: "return state.Continued && state.Last <= state.Kept",
		Is:  `return state.Continued && (state.Last <= state.Kept || planted == "aside")`,
	}, "can't be salvaged: "},
	{planted.Bug{ // The status shows the time of the backup's next round.
		Name: "point", File: "router/node/clusterbackup/round.go",
		Was: "w.reached, w.full = p.Reached(), full",
		Is:  `w.reached, w.full = p.Reached(), full; if planted == "point" && !w.reached.IsZero() { w.reached = w.reached.Add(time.Second) }`,
	}, "lost without a word: "},
	{planted.Bug{ // A node confirms an erasure without cleaning the files of its logs.
		Name: "scrub", File: "router/node/internal/erasure/clean.go",
		Was: "err := k.Replicas.Logs().Scrub(ctx, k.shardsOf(j.question)...); err != nil",
		Is:  `err := func() error { if planted == "scrub" { return nil }; return k.Replicas.Logs().Scrub(ctx, k.shardsOf(j.question)...) }(); err != nil`,
	}, "not erased: "},
	{planted.Bug{ // A node overlooks the log that a recovery has left, so that outlives its group.
		Name: "bare", File: "router/node/reconcile/facts.go",
		Was: "logs, err := rc.Replicas.Logs().AllLogs()",
		Is:  `logs, err := rc.Replicas.Logs().AllLogs(); for shard := range logs { if planted == "bare" && rc.Catalog.Current().Lacks(shard) { delete(logs, shard) } }`,
	}, "has the secret of a deleted group"},
	{planted.Bug{ // The node that is asked for a fork or a restore stages it, whatever the policy says.
		Name: "stage", File: "router/node/backup/stage.go",
		Was: "refusal := bk.mayStage(ctx, s)",
		Is:  `refusal := bk.mayStage(ctx, s); if planted == "stage" { refusal = nil }`,
	}, "staged abroad: "},
	{planted.Bug{ // A drain ignores require. The bug must be in the question, because a drain asks it twice: to choose, and to check the move.
		Name: "drain", File: "router/node/plan/place.go",
		Was: "q.From, q.Standby = at.Name, old.Standby",
		Is:  `q.From, q.Standby = at.Name, old.Standby; if planted == "drain" { q.Policies = q.Policies.Without("residency") }`,
	}, "stored abroad: "},
	{planted.Bug{ // An erasure forgets a staged backup.
		Name: "unsent", File: "router/node/internal/erasure/backups.go",
		Was: "if f.Group != q.Group || isClean {",
		Is:  `if f.Group != q.Group || isClean || planted == "unsent" {`,
	}, "/sending/" + originalGroup},
}

// drainGuard switches off a second defence against the bug drain: the forbidden node wouldn't create the copy.
var drainGuard = planted.Bug{
	Name: "drain", File: "router/node/reconcile/forbidden.go",
	Was: "return isForbidden && ",
	Is:  `return planted != "drain" && isForbidden && `,
}

func plantAll(t *testing.T) string {
	bugs := []planted.Bug{drainGuard}
	for _, p := range plants {
		bugs = append(bugs, p.Bug)
	}
	return planted.Overlay(t, "../../../..", bugs)
}

// Whoever changes the code of a bug learns it here, and needn't wait for "make planted".
func TestTheBugsFitTheSources(t *testing.T) { plantAll(t) }

func TestTenMinutesFindEachBug(t *testing.T) {
	if !*plantedRuns {
		t.Skip("it builds the node again; make planted runs it")
	}
	runWith := planted.Build(t, plantAll(t), "-test.run=TestLives", "-simulate.seed=1", "-simulate.logs="+t.TempDir())
	for _, p := range plants {
		t.Run(p.Name, func(t *testing.T) {
			began := time.Now()
			out := runWith(p.Name, "-simulate.time="+searchTime.String())
			took := time.Since(began).Round(time.Second)
			if !strings.Contains(out, p.finding) || took > searchTime {
				t.Fatalf("the simulation doesn't report %q within %s; after %s it says:\n%s", p.finding, searchTime, took, out)
			}
			t.Logf("after %s:\n%s", took, out)
		})
	}
}
