package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

var (
	lastCopyRounds = flag.Int("lastcopy.rounds", 1, "how often to kill all but one replica and restart them")
	lastCopySeed   = flag.Uint64("lastcopy.seed", 0, "random seed; 0: a new one")
)

// killCluster is a cluster of five processes. The group orders has replicas on the first three, and
// keeps serving while one is left.
type killCluster struct {
	t   *testing.T
	dir string
	rng *rand.Rand
	all string

	nodes      map[string]*process
	http, raft map[string]string

	done atomic.Int64
	mu   sync.Mutex
	ids  []string // of accounts whose opening was acknowledged
}

func (k *killCluster) kill(node string) {
	k.t.Helper()
	p := k.nodes[node]
	if code := p.end(syscall.SIGKILL); code != -1 {
		k.t.Fatalf("%s had ended by itself with %d:\n%s", node, code, p.errs.String())
	}
}

// start starts a node and waits until it answers. The wan profile gives replicas on a busy
// machine time. Otherwise witnesses would confirm entries without one, and it could not take over
// alone.
func (k *killCluster) start(node string) {
	k.t.Helper()
	args := []string{"serve", "--name", node, "--data", filepath.Join(k.dir, node), "--http", k.http[node], "--raft", k.raft[node], "--raft-profile", "wan"}
	if node == "n1" {
		args = append(args, "--bootstrap")
	} else {
		args = append(args, "--join", k.raft["n1"])
	}
	k.nodes[node] = begin(k.t, args...)
	k.until(node, node+" answers", func(client.Status) bool { return true })
}

// status is the cluster as a node sees it.
func (k *killCluster) status(at string) (s client.Status, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	rq, err := http.NewRequestWithContext(ctx, "GET", "http://"+k.http[at]+"/v1/status", nil)
	if err != nil {
		return s, false
	}
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		return s, false
	}
	defer rs.Body.Close()
	raw, err := io.ReadAll(rs.Body)
	return s, err == nil && json.Unmarshal(raw, &s) == nil && len(s.Nodes) > 0
}

// untilGroup waits for a state of the group as a node sees it.
func (k *killCluster) untilGroup(at, what string, is func(client.GroupStatus) bool) {
	k.t.Helper()
	k.until(at, what, func(s client.Status) bool { return len(s.Groups) == 1 && is(s.Groups[0]) })
}

func (k *killCluster) until(at, what string, is func(client.Status) bool) {
	k.t.Helper()
	wait.Until(k.t, what, func() (client.Status, bool) { s, ok := k.status(at); return s, ok && is(s) })
}

// progress waits until more updates are acknowledged.
func (k *killCluster) progress(what string) {
	k.t.Helper()
	begun, since := k.done.Load(), time.Now()
	wait.Until(k.t, "50 updates: "+what, func() (int64, bool) { n := k.done.Load() - begun; return n, n >= 50 })
	k.t.Logf("%s: 50 updates within %s", what, time.Since(since).Round(time.Millisecond))
}

// load opens accounts with unique ids on any available node until ctx ends.
func (k *killCluster) load(ctx context.Context, worker int) {
	c, err := client.New(client.Config{Servers: strings.Split(k.all, ",")})
	if err != nil {
		k.t.Error(err)
		return
	}
	defer c.Close()
	for i := 0; ctx.Err() == nil; i++ {
		id := fmt.Sprintf("w%d-%d", worker, i)
		doc := fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "O", "balance": 1}}`, id)
		within, cancel := context.WithTimeout(context.Background(), patience)
		o, err := c.Transact(within, "orders", []byte(doc), "")
		cancel()
		if err != nil || !o.Committed() {
			k.t.Errorf("a transaction was lost or done twice: %v %+v", err, o)
			return
		}
		k.done.Add(1)
		k.mu.Lock()
		k.ids = append(k.ids, id)
		k.mu.Unlock()
	}
}

func witnesses(g client.GroupStatus) (n int) {
	for _, p := range g.Partitions {
		if p.Role == "witness" && p.Status == "available" {
			n++
		}
	}
	return n
}

// With three data nodes and two control nodes, the group keeps serving under load while its
// replicas are killed down to the last one.
func TestSlowKilledDownToTheLastCopyUnderLoad(t *testing.T) {
	k := newKillCluster(t)
	k.make()
	ctx, end := context.WithCancel(context.Background())
	var work sync.WaitGroup
	for w := range 4 {
		work.Go(func() { k.load(ctx, w) })
	}
	for range *lastCopyRounds {
		k.round()
	}
	end()
	work.Wait()
	k.check()
}

// newKillCluster starts the processes.
func newKillCluster(t *testing.T) *killCluster {
	t.Helper()
	seed := cmp.Or(*lastCopySeed, rand.Uint64())
	t.Logf("-lastcopy.seed %d", seed)
	k := &killCluster{t: t, dir: t.TempDir(), rng: rand.New(rand.NewPCG(seed, 0)), nodes: map[string]*process{}, http: map[string]string{}, raft: map[string]string{}}
	var servers []string
	for i := range 5 {
		name, port := fmt.Sprintf("n%d", i+1), freePort(t, 0)
		k.http[name], k.raft[name] = ports.Address(port), ports.Address(port+100)
		servers = append(servers, k.http[name])
		k.start(name)
	}
	k.all = strings.Join(servers, ",")
	k.until("n5", "all nodes", func(s client.Status) bool { return len(s.Nodes) == 5 })
	return k
}

func (k *killCluster) make() {
	c := connect(k.t, k.all)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	g := client.Group{Name: "orders", Nodes: []string{"n1", "n2", "n3"}, Settings: map[string]any{"last_copy": "serve", "replace_after": "1s"}}
	if _, err := c.CreateGroup(ctx, g); err != nil {
		k.t.Fatal(err)
	}
	if _, err := c.PutSchema(ctx, "orders", []byte(bank.Schema), client.SchemaOptions{}); err != nil {
		k.t.Fatal(err)
	}
}

// round kills two replicas in turn, then the remaining members, and restarts all of them.
func (k *killCluster) round() {
	k.t.Helper()
	data := []string{"n1", "n2", "n3"}
	k.rng.Shuffle(3, func(i, j int) { data[i], data[j] = data[j], data[i] })
	first, second, last := data[0], data[1], data[2]
	k.kill(first)
	k.progress(first + " is killed")
	k.untilGroup("n4", "a witness in its place", func(g client.GroupStatus) bool { return witnesses(g) == 1 && g.Durability == "2 copies" })
	k.kill(second)
	k.progress(second + " is killed")
	k.untilGroup("n4", "two witnesses", func(g client.GroupStatus) bool { return witnesses(g) == 2 && g.Durability == "1 copy" })
	k.progress("one replica is left, " + last)
	for range 2 {
		control := []string{"n4", "n5"}[k.rng.IntN(2)]
		k.kill(control)
		k.progress("and a witness is killed, on " + control)
		k.start(control)
	}
	k.kill(last)
	k.start(last)
	k.progress("the last replica is killed and started")
	k.start(second)
	k.progress(second + " is started")
	k.start(first)
	k.progress(first + " is started")
	k.untilGroup(last, "all replicas", func(g client.GroupStatus) bool {
		return len(g.Partitions) == 3 && g.Durability == "" && g.Primary != ""
	})
}

// check verifies that all acknowledged accounts exist.
func (k *killCluster) check() {
	k.t.Helper()
	c := connect(k.t, k.all)
	found := map[string]bool{}
	for _, row := range allRows[struct{ ID string }](k.t, c, "orders", "accounts") {
		found[row.ID] = true
	}
	for _, id := range k.ids {
		if !found[id] {
			k.t.Errorf("account %s was acknowledged and is gone", id)
		}
	}
	k.t.Logf("%d updates were acknowledged, %d accounts are there", len(k.ids), len(found))
	if out := must(k.t, "verify", "orders", "--server", k.all, "-o", "json"); !strings.Contains(out, `"equal":true`) {
		k.t.Errorf("the replicas differ: %s", out)
	}
}
