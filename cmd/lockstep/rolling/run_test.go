package rolling

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/client"
)

func turn(node string) string { return "drain " + node + ", restart " + node + ", undrain " + node }

func events(all ...string) string { return strings.Join(all, ", ") }

func onThree(t *testing.T, test func(*testing.T, *fake)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newFake(t, "n1", "n2", "n3")) })
}

func TestNodesRestartOneAtATimeAndADrainedOneStaysDrained(t *testing.T) {
	onThree(t, func(_ *testing.T, f *fake) {
		f.node("n2").drained = true
		for range 2 { // the second run finds processes that have only just started
			f.want(f.run(f.newRun("restart")), "", events(turn("n1"), "restart n2", turn("n3"), "verify bank"))
			f.wantClean("n2")
		}
	})
}

func TestARunContinuesAfterAKillAtAnyStep(t *testing.T) {
	for at, killed := 1, true; killed; at++ {
		onThree(t, func(t *testing.T, f *fake) {
			f.node("n3").drained, f.killAt = true, at
			if killed = f.run(f.newRun("restart")) != nil; !killed {
				if at < 15 {
					t.Errorf("a run has only %d steps", at)
				}
				return
			}
			cli.Pause(t.Context(), time.Until(f.nodes[0].began)) // until the server is back
			if err := f.run(f.newRun("restart")); err != nil {
				t.Errorf("after a kill at step %d: %v", at, err)
			}
			restarts := slices.DeleteFunc(slices.Clone(f.events), func(e string) bool { return !strings.HasPrefix(e, "restart") })
			if events(restarts...) != "restart n1, restart n2, restart n3" || !slices.Contains(f.events, "verify bank") {
				t.Errorf("after a kill at step %d: %v", at, f.events)
			}
			f.wantClean("n3")
		})
	}
}

func TestAProblemStopsTheRunAndACorrectedCommandContinuesIt(t *testing.T) {
	for _, c := range []struct {
		verb, text, more string
		code             int
	}{
		{"nothing", "the command restarted nothing: 1m0s after it, n2 still runs", "", cli.ExitRefused},
		{"fail", "the command for n2 failed: exit status 1", "", cli.ExitRefused},
		{"hang", "running the command for n2 took more than 10m0s (--step-timeout)", "", cli.ExitUnavailable},
		{"break", "waiting for n2 to restart took more than 10m0s (--step-timeout): n2 does not answer", ", restart n2", cli.ExitUnavailable},
	} {
		onThree(t, func(t *testing.T, f *fake) {
			r := f.newRun(c.verb)
			err := f.run(r)
			f.want(err, c.text, turn("n1")+", drain n2"+c.more)
			if left := r.Left(); left != "Restarted: n1. n2 is unfinished, and stays drained." || cli.ExitCode(err) != c.code {
				t.Errorf("%s: exit code %d, left %q", c.verb, cli.ExitCode(err), left)
			}
			r = f.newRun("restart")
			f.want(f.run(r), "--continue skips the nodes that it has restarted", "")
			r.Continue = true
			f.want(f.run(r), "", events("restart n2, undrain n2", turn("n3"), "verify bank"))
			f.wantClean()
		})
	}
}

func TestAnUnfinishedRunCanBeRedoneOrCancelled(t *testing.T) {
	onThree(t, func(t *testing.T, f *fake) {
		f.want(f.run(f.newRun("break")), "n2 does not answer", events(turn("n1"), "drain n2, restart n2"))
		r := f.newRun("break")
		r.Nodes = []string{"n3"}
		f.want(f.run(r), "an earlier restart stopped at n2", "")
		r = f.newRun("restart")
		r.Again = true
		f.want(f.run(r), "", events("restart n2, undrain n2", turn("n1"), turn("n3"), "verify bank"))

		f.want(f.run(f.newRun("fail")), "failed", events(turn("n1"), "drain n2"))
		cli.Pause(t.Context(), markLife)
		f.want(f.run(f.newRun("fail")), "more than a day ago", "")
		f.want(f.newRun("").Cancel(t.Context()), "", "undrain n2")
		f.wantClean()
	})
}

func TestDifferentCopiesFailTheRunWithoutNewRestarts(t *testing.T) {
	onThree(t, func(_ *testing.T, f *fake) {
		f.differ = true
		f.want(f.run(f.newRun("restart")), "the copies of bank differ", events(turn("n1"), turn("n2"), turn("n3"), "verify bank"))
		f.differ = false
		f.want(f.run(f.newRun("restart")), "", "verify bank")
		f.wantClean()
	})
}

func TestNoNodeStopsWhileAnotherIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, "n1", "n2", "n3", "n4", "n5", "n6")
		f.groups = map[string][]string{"bank": {"n1", "n2", "n4"}, "wide": {"n1", "n2", "n3", "n4", "n5"}}
		f.node("n4").dead = true
		r := f.newRun("restart")
		f.want(f.run(r), "n4 is unavailable", "")
		r.Nodes = []string{"n2"}
		f.want(f.run(r), "group bank would stop: its copy on n4 is unavailable", "")
		r.Nodes = []string{"n5"}
		f.want(f.run(r), "", events(turn("n5"), "verify wide"))
		f.groups, f.node("n3").dead, r.Nodes = nil, true, []string{"n2"}
		f.want(f.run(r), "the catalog would lose its majority", "")
		r.Nodes = []string{"n7"}
		f.want(f.run(r), `no node "n7"`, "")
		f.wantClean()
	})
}

func TestDowntimeMustBeAllowed(t *testing.T) {
	for _, members := range [][]string{{"n3"}, {"n2", "n3"}, {"n1*", "n2*", "n3"}} {
		onThree(t, func(_ *testing.T, f *fake) {
			f.groups["small"] = members
			r := f.newRun("restart")
			f.want(f.run(r), "no updates are accepted by group small", "")
			r.AllowDowntime, f.refusal = true, &client.Problem{Status: 409, Code: "last_copy"}
			f.want(f.run(r), "", "restart n1, restart n2, restart n3, verify bank, verify small")
			f.wantClean()
		})
	}
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, "n1", "n2")
		f.groups = nil
		f.want(f.run(f.newRun("restart")), "no updates are accepted by the catalog", "")
	})
	onThree(t, func(_ *testing.T, f *fake) {
		f.groups["bank"] = []string{"n1", "n2", "n3*"}
		f.want(f.run(f.newRun("restart")), "", events(turn("n1"), turn("n2"), turn("n3"), "verify bank"))
	})
}

func TestARefusalEndsTheRunAtOnceAndLeavesNothing(t *testing.T) {
	onThree(t, func(t *testing.T, f *fake) {
		f.denial, f.refusal = &client.Problem{Status: 403, Code: "forbidden"}, &client.Problem{Status: 409, Code: "last_copy"}
		for _, text := range []string{"noting the progress of n1: forbidden", "draining n1: last_copy"} {
			r, began := f.newRun("restart"), time.Now()
			if f.want(f.run(r), text, ""); time.Since(began) > 0 || r.Left() != "" {
				t.Errorf("%s: it waited for %v, and left %q", text, time.Since(began), r.Left())
			}
			f.wantClean()
			f.denial = nil
		}
	})
}

func TestTheNextNodeWaitsForTheHoldersOfATask(t *testing.T) {
	onThree(t, func(_ *testing.T, f *fake) {
		f.warmUp = time.Minute
		f.want(f.run(f.newRun("restart")), "", events(turn("n1"), turn("n2"), turn("n3"), "verify bank"))

		f.warmUp = time.Hour
		f.want(f.run(f.newRun("restart")), "healthy holders of task web: 2, and 3 before", turn("n1"))
		f.warmUp = time.Minute
		f.want(f.run(f.newRun("restart")), "", events("web starts on n1", turn("n2"), "web starts on n1", turn("n3"), "verify bank"))
	})
}

func TestACancelStopsARunThatIsUnderWay(t *testing.T) {
	onThree(t, func(t *testing.T, f *fake) {
		r := f.newRun("restart")
		r.Exec = func(ctx context.Context, call Call) error {
			if call.Words[1] == "n2" {
				f.want(f.newRun("").Cancel(ctx), "", events(turn("n1"), "drain n2, undrain n2"))
			}
			return f.exec(ctx, call)
		}
		f.want(f.run(r), "this restart was cancelled", "restart n2")
		f.wantClean()
	})
}

func TestARunStopsWhenAnotherHasBegun(t *testing.T) {
	onThree(t, func(t *testing.T, f *fake) {
		first := f.newRun("restart")
		first.Exec = func(ctx context.Context, call Call) error {
			if call.Words[1] == "n2" {
				second := f.newRun("fail")
				second.Continue = true
				f.want(f.run(second), "failed", events(turn("n1"), "drain n2"))
			}
			return f.exec(ctx, call)
		}
		err := f.run(first)
		if f.want(err, "has reached n2", "restart n2"); !errors.Is(err, ErrTakenOver) {
			t.Errorf("got %v", err)
		}
	})
}

func TestWhatAGroupSaysOfItselfCounts(t *testing.T) {
	none := 0
	for want, change := range map[string]func(*group){
		"tolerates no failure":                 func(g *group) { g.Tolerates = &none },
		"has the status held":                  func(g *group) { g.Status = "held" },
		"its copy on n2 is 30000 revisions":    func(g *group) { g.Partitions[1].Lag = 30000 },
		"its copy on n2 is not ready: stalled": func(g *group) { g.Partitions[1].Reason = "stalled" },
		"on n1 is still joining":               func(g *group) { g.Partitions[0].Votes = false },
	} {
		g := group{Name: "bank", Status: "available"}
		for _, node := range []string{"n1", "n2", "n3"} {
			g.Partitions = append(g.Partitions, api.PartitionStatus{Node: node, Status: "available", Votes: true})
		}
		if err := g.obstacle("n1", true); err != nil {
			t.Fatal(err)
		}
		change(&g)
		if err := g.obstacle("n1", true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
