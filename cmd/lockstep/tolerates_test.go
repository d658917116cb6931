package main

import (
	"context"
	"flag"
	"math/rand/v2"
	"sync"
	"testing"

	"lockstep/router/client"
)

var toleratesRounds = flag.Int("tolerates.rounds", 2, "how often a replica is killed as soon as status says that the group tolerates it")

// TOLERATES promises that any member may fail right now without stopping updates. After a witness
// replaces a lost replica, the test kills another replica as soon as a node reports that this is
// safe. Any earlier, the group could stall: the last replica might not know the witness yet, or
// lack entries that it confirmed.
func TestToleratedFailureIsSafeAtOnce(t *testing.T) {
	seed := *lastCopySeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-lastcopy.seed %d", seed)
	k := newKillCluster(t, seed)
	k.make()
	ctx, end := context.WithCancel(context.Background())
	var work sync.WaitGroup
	for w := range 2 {
		work.Go(func() { k.load(ctx, w) })
	}
	whole := func(at string) {
		k.untilGroup(at, "all replicas, any of which may fail", func(g client.GroupStatus) bool {
			return len(g.Partitions) == 3 && g.Durability == "" && *g.Tolerates == 1
		})
	}
	whole("n1")
	for range *toleratesRounds {
		data := []string{"n1", "n2", "n3"}
		k.rng.Shuffle(3, func(i, j int) { data[i], data[j] = data[j], data[i] })
		first, second, last := data[0], data[1], data[2]
		k.kill(first)
		at := []string{second, last, "n4", "n5"}[k.rng.IntN(4)]
		k.untilGroup(at, "a witness in its place, and any member may fail", func(g client.GroupStatus) bool {
			return witnesses(g) == 1 && *g.Tolerates == 1
		})
		k.kill(second)
		k.progress(second + " is killed as soon as " + at + " reports that it is safe")
		k.start(second)
		k.start(first)
		whole(last)
	}
	end()
	work.Wait()
	k.check()
}
