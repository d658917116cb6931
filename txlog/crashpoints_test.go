package txlog_test

import (
	"flag"
	"math/rand/v2"
	"testing"

	"lockstep/txlog/testkit/ports"
)

var crashPoints = flag.Int("crash.points", 0, "number of consecutive steps at which each process dies in turn; 0: a few random ones")

// steps returns the steps at which a process dies.
func (tr *trial) steps(short, most int) (all []int) {
	for i := range max(*crashPoints, short) {
		if *crashPoints > 0 {
			all = append(all, i+1)
		} else {
			all = append(all, 1+tr.rng.IntN(most))
		}
	}
	return all
}

// die waits until a node dies by itself.
func (n *trialProcess) die() {
	n.trial.t.Helper()
	n.trial.eventually("a node to come to the step at which it dies", func() bool { return over(n.ended) })
	_ = n.process.Wait()
	n.process = nil
}

func newCrashTrial(t *testing.T, nodes int) *trial {
	t.Helper()
	seed := *trialSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-trial.seed %d", seed)
	tr := &trial{t: t, dir: t.TempDir(), rng: rand.New(rand.NewPCG(seed, 1)), next: 2}
	t.Cleanup(tr.close)
	for i := range nodes {
		addr, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		tr.addrs = append(tr.addrs, addr)
		tr.nodes = append(tr.nodes, &trialProcess{trial: tr, node: i, alone: i == 0})
	}
	tr.nodes[0].replica = 1
	return tr
}

// A machine may lose its power at any step of starting, of syncing the state machine and of
// compacting the log. No acknowledged entry is lost.
func TestSlowPowerLostAtEachStepOfCompaction(t *testing.T) {
	t.Parallel()
	tr := newCrashTrial(t, 1)
	n := tr.nodes[0]
	n.start()
	tr.progress(120)
	for _, step := range tr.steps(4, 200) {
		n.kill()
		n.steps = step
		n.start()
		n.die()
		n.steps = 0
		n.start()
		tr.progress(10)
	}
	t.Logf("%d entries acknowledged", tr.check())
}

// The same for a snapshot: the sender or the receiver loses its power at any step. The new replica
// gets everything when both are back.
func TestSlowPowerLostAtEachStepOfASnapshot(t *testing.T) {
	t.Parallel()
	tr := newCrashTrial(t, 2)
	from, to := tr.nodes[0], tr.nodes[1]
	from.start()
	tr.progress(150) // the log keeps only the last of them
	for i, step := range tr.steps(4, 60) {
		to.replica, to.join = tr.take(), true
		tr.eventually("the new copy to be let in", func() bool {
			a, ok := from.ask(trialOrder{Do: "follow", Replica: to.replica, Node: to.node})
			return ok && a.Err == ""
		})
		if i%2 == 0 {
			to.steps = step
			to.start()
			to.die()
			to.steps = 0
			to.start()
		} else {
			from.send(trialOrder{Do: "die", Steps: step})
			to.start()
			from.die()
			from.start()
		}
		tr.progress(10)
		tr.check()
		to.kill()
		tr.eventually("the copy to be removed", func() bool {
			a, ok := from.ask(trialOrder{Do: "remove", Replica: to.replica})
			return ok && a.Err == ""
		})
		to.replica = 0
	}
}
