package main

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

// group recover shows what may be lost and rebuilds from the best surviving replica, even if that
// replica's node is killed repeatedly during the recovery.
func TestSlowAGroupIsRecoveredWhileItsLastCopyIsKilled(t *testing.T) {
	t.Parallel()
	k := newKillCluster(t)
	c := connect(t, k.all)
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	defer cancel()
	if _, err := c.CreateGroup(ctx, client.Group{Name: "orders", Nodes: []string{"n1", "n2", "n3"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.PutSchema(ctx, "orders", []byte(bank.Schema), client.SchemaOptions{}); err != nil {
		t.Fatal(err)
	}
	open := func(id string) {
		t.Helper()
		doc := fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "O", "balance": 1}}`, id)
		if o, err := c.Transact(ctx, "orders", []byte(doc), ""); err != nil || !o.Committed() {
			t.Fatalf("%v %+v", err, o)
		}
		k.ids = append(k.ids, id)
	}
	for i := range 50 {
		open(fmt.Sprintf("before-%d", i))
	}
	k.untilGroup("n1", "n1 has caught up", func(g client.GroupStatus) bool {
		return g.Partitions[0].Node == "n1" && g.Partitions[0].Revision >= 51
	})
	k.kill("n2")
	k.kill("n3")
	if code, _, errs := outcome(t, "group", "recover", "orders", "--server", k.all); code != cli.ExitUsage || !strings.Contains(errs, "warning: n2, n3 can't be reached, which does not mean that they are lost") {
		t.Errorf("without --yes it ends with %d and shows\n%s", code, errs)
	}
	for i := 0; ; i++ {
		decided := begin(t, "group", "recover", "orders", "--yes", "--server", k.all, "--timeout", "20s")
		if i < 3 { // kill it during the recovery
			<-time.After(time.Duration(k.rng.IntN(6000)) * time.Millisecond)
			k.kill("n1")
			k.start("n1")
		}
		_ = decided.cmd.Wait()
		code, errs := decided.cmd.ProcessState.ExitCode(), decided.errs.String()
		if code == 0 || strings.Contains(errs, "quorum_present") || strings.Contains(errs, "there is nothing to recover") {
			break
		}
		t.Logf("attempt %d ended with %d: %s", i, code, errs[strings.LastIndex(strings.TrimSpace(errs), "\n")+1:])
		if i == 10 {
			t.Fatal("the group was not recovered")
		}
	}
	open("after")
	k.start("n2")
	k.start("n3")
	k.untilGroup("n1", "all replicas", func(g client.GroupStatus) bool {
		for _, p := range g.Partitions {
			if p.Role == "joining" || p.Status != "available" {
				return false
			}
		}
		return g.Durability == "" && g.Primary == "n1" && g.Revision > 1_000_000
	})
	open("at the end")
	k.check()
	for _, node := range []string{"n1", "n2", "n3"} {
		if code := k.nodes[node].end(syscall.SIGTERM); code != 0 {
			t.Errorf("%s ends with %d", node, code)
		}
	}
}

var toleratesRounds = flag.Int("tolerates.rounds", 2, "how often a replica is killed as soon as status says that the group tolerates it")

// TOLERATES promises that any member may fail right now without stopping updates. After a witness
// replaces a lost replica, the test kills another replica as soon as a node reports that this is
// safe. Any earlier, the group could stall: the last replica might not know the witness yet, or
// lack entries that it confirmed.
func TestSlowToleratedFailureIsSafeAtOnce(t *testing.T) {
	k := newKillCluster(t)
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
