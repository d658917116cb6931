package trial

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

// This is FIG. 7 of the patent, with four real processes under load. The primary fails, and another
// node takes over its duty. The failed node is repaired, rejoins and is brought up to date, but
// doesn't take the duty back. Meanwhile a fourth node joins. The wan profile has longer timeouts,
// which prevent unwanted elections on a busy machine.
func TestSlowFIG7(t *testing.T) {
	ctx := benchtest.Context(t)
	c, err := cluster.Open(ctx, cluster.Config{
		Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "fig7", Schema: trialSchema, Nodes: 4, Copies: 3, Profile: "wan",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(false); err != nil {
			t.Error(err)
		}
	}()
	trial, err := newTrial(ctx, c, 6, 100, 1, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer trial.close()
	if err := trial.during(ctx, func(ctx context.Context) error { return fig7(ctx, t, trial) }); err != nil {
		t.Fatal(err)
	}
	checks, err := trial.check(ctx, load.MaxResend)
	if err == nil {
		err = checks.Failure()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func fig7(ctx context.Context, t *testing.T, trial *trial) error {
	c := trial.cluster
	group := &day{DayConfig: &DayConfig{}, trial: trial}
	failed, err := c.PrimaryNode(ctx)
	if err != nil {
		return err
	}
	if err := trial.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
		return err
	}

	// The policy prefers the primary and one other node equally, and the third one less. So
	// whichever of the two is the primary stays it.
	have, err := group.copies(ctx, c.Group)
	if err != nil {
		return err
	}
	next := have[0]
	if next == failed.Name {
		next = have[1]
	}
	if err := group.prefer(ctx, "fig7", "primary", failed.Name, next); err != nil {
		return err
	}

	// The primary fails, and the other preferred node takes over. Transactions commit.
	c.Kill(failed)
	group.away = []*cluster.Node{failed}
	if err := follow(ctx, c, next, failed.Name); err != nil {
		return err
	}
	if err := trial.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
		return fmt.Errorf("after %s failed and %s took over: %w", failed.Name, next, err)
	}

	// A fourth node joins, and follows too.
	fourth, err := group.nodeWithoutCopy(ctx)
	if err != nil {
		return err
	}
	if _, err := c.Request(ctx, "POST", cluster.PartitionsPath(c.Group), map[string]string{"node": fourth}); err != nil {
		return fmt.Errorf("after %s joined: %w", fourth, err)
	}
	if err := follow(ctx, c, next, failed.Name); err != nil {
		return err
	}

	// The failed node returns, is brought up to date, and follows like the others.
	what, err := restartKilled(ctx, group)
	if err != nil {
		return err
	}
	if err := follow(ctx, c, next, ""); err != nil {
		return err
	}
	v, err := c.Client().Verify(ctx, c.Group, cluster.StartTime)
	if err != nil {
		return err
	}
	if check := cluster.CheckDigests(v); !check.OK || len(v.Partitions) != 4 {
		t.Errorf("the copies differ: %+v", check)
	}
	now, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	if now != next {
		t.Errorf("%s took over from %s; after that returned, the primary is %s", next, failed.Name, now)
	}
	t.Logf("%s failed, %s took over, %s joined; %s", failed.Name, next, fourth, what)
	return nil
}

// follow waits until a node is the primary and all other copies, except for one on a failed node,
// are available and up to date.
func follow(ctx context.Context, c *cluster.Cluster, primary, away string) error {
	return harness.AwaitGroup(ctx, c, load.RecoveryTime, "the others follow "+primary, func(g client.GroupStatus) error {
		var amiss []string
		for _, p := range g.Partitions {
			role := "subscriber"
			if p.Node == primary {
				role = "primary"
			}
			if p.Node != away && (p.Role != role || p.Status != "available") {
				amiss = append(amiss, fmt.Sprintf("%s is %s, %s", p.Node, p.Role, p.Status))
			}
		}
		if away != "" && !slices.ContainsFunc(g.Partitions, func(p client.PartitionStatus) bool {
			return p.Node == away && p.Status == "unavailable"
		}) {
			amiss = append(amiss, away+" is not reported as unavailable")
		}
		if len(amiss) > 0 {
			return fmt.Errorf("the status says that %s", strings.Join(amiss, "; "))
		}
		return nil
	})
}
