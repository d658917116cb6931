package txlog_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/entry"
	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/txlogtest"
)

// BenchmarkCrowd is a reference for single transactions over HTTP. Three processes put requests
// into the log and neither read nor execute them. The clients run here and send to the leader.
// Compare it with `bench throughput` with the same number of connections.
func BenchmarkCrowd(b *testing.B) {
	for _, clients := range []int{1, 16, 64, 256} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			leader := startCrowd(b)
			b.ResetTimer()
			ask(b, leader, clients)
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
		})
	}
}

// crowdNode makes this test binary run as a node. Its value is the node's number and all addresses.
const crowdNode = childDir + "_CROWD"

// freeAddresses returns addresses on this machine where nobody listens.
func freeAddresses(b *testing.B, n int) (addresses []string) {
	for range n {
		address, err := ports.TakeAddress()
		if err != nil {
			b.Fatal(err)
		}
		addresses = append(addresses, address)
	}
	return addresses
}

// startCrowd starts three nodes and returns the address of the leader for clients.
func startCrowd(b *testing.B) string {
	addresses := freeAddresses(b, 6) // for the other nodes, and for clients
	dir := b.TempDir()
	heard := make(chan said, 100)
	for i := range 3 {
		child := exec.Command(os.Args[0], "-test.run=^TestNodeOfACrowd$", "-test.v")
		child.Env = append(os.Environ(), childDir+"="+filepath.Join(dir, fmt.Sprint(i)), fmt.Sprintf("%s=%d %s", crowdNode, i, strings.Join(addresses, " ")))
		in, err := child.StdinPipe()
		if err != nil {
			b.Fatal(err)
		}
		out, err := child.StdoutPipe()
		if err != nil {
			b.Fatal(err)
		}
		child.Stderr = os.Stderr
		if err := child.Start(); err != nil {
			b.Fatal(err)
		}
		var reading sync.WaitGroup
		reading.Go(func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				if text := lines.Text(); text == "leads" || text == "follows" {
					select {
					case heard <- said{i, text == "leads"}:
					default: // nobody reads them any more
					}
				}
			}
		})
		b.Cleanup(func() {
			in.Close()
			defer time.AfterFunc(txlogtest.Patience, func() { _ = child.Process.Kill() }).Stop()
			reading.Wait()
			_ = child.Wait()
		})
	}
	leader, there, patience := -1, map[int]bool{}, time.After(txlogtest.Patience)
	for leader < 0 || len(there) < 3 {
		select {
		case s := <-heard:
			if there[s.node] = true; s.leads {
				leader = s.node
			}
		case <-patience:
			b.Fatalf("only these of three nodes know the leader: %v", there)
		}
	}
	return addresses[3+leader]
}

// said is a node's report about itself.
type said struct {
	node  int
	leads bool
}

// TestNodeOfACrowd is the process that runs as a node of the benchmark, until its input ends.
func TestNodeOfACrowd(t *testing.T) {
	var i int
	given := strings.Fields(os.Getenv(crowdNode))
	if len(given) == 0 {
		return // it is a part of the benchmark above
	} // only used by the benchmark above
	if _, err := fmt.Sscan(given[0], &i); err != nil {
		t.Fatal(err)
	}
	addresses, dir := given[1:], os.Getenv(childDir)
	id := func(i int) txlog.NodeID { return txlog.NodeID(1 + i) }
	peers, err := peer.Open(peer.Config{Listen: addresses[i], Self: uint64(id(i)), Cluster: txlogtest.ClusterID()})
	if err != nil {
		t.Fatal(err)
	}
	defer peers.Close()
	members := map[uint64]txlog.NodeID{}
	for k := range 3 {
		members[uint64(k+1)] = id(k)
		if k != i {
			peers.Learn(uint64(id(k)), addresses[k])
		}
	}
	host, err := txlog.Open(txlog.Config{Dir: filepath.Join(dir, "log"), NodeID: id(i), Peers: peers})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	group, err := host.StartGroup(txlog.GroupConfig{Shard: txlogtest.Shard, Replica: uint64(i + 1), Members: members, StateMachine: idle{}})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", addresses[3+i])
	if err != nil {
		t.Fatal(err)
	}
	c := &crowd{group: group, waiting: make(chan *asked, 4096)}
	go c.run()
	go func() { _ = (&fasthttp.Server{Handler: c.handle}).Serve(ln) }()
	tell := func(txlog.LeaderEvent) {
		if group.IsLeader() {
			fmt.Println("leads")
		} else if _, _, ok := group.Leader(); ok {
			fmt.Println("follows")
		}
	}
	defer group.Watch(tell)()
	tell(txlog.LeaderEvent{}) // there may have been a leader before
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// idle is a state machine that does nothing.
type idle struct{}

func (idle) Open(<-chan struct{}) (uint64, error)                 { return 0, nil }
func (idle) Apply([]entry.Raw) error                              { return nil }
func (idle) Sync() error                                          { return nil }
func (idle) PrepareSnapshot() (any, error)                        { return nil, nil }
func (idle) SaveSnapshot(any, io.Writer, <-chan struct{}) error   { return nil }
func (idle) RecoverFromSnapshot(io.Reader, <-chan struct{}) error { return nil }
func (idle) Close() error                                         { return nil }

// crowd puts requests into the log, one entry at a time with everything that waits. Like Lockstep,
// it delays an entry a moment for the clients that were just answered.
type crowd struct {
	group   *txlog.Group
	waiting chan *asked
}

type asked struct {
	body []byte
	done chan txlog.Result
}

func (c *crowd) handle(ctx *fasthttp.RequestCtx) {
	r := &asked{body: ctx.PostBody(), done: make(chan txlog.Result, 1)}
	c.waiting <- r
	if <-r.done != txlog.Committed {
		ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
	}
}

func (c *crowd) run() {
	landed := make(chan txlog.Result, 1)
	var all []*asked
	var command []byte
	for first := range c.waiting {
		before, late := len(all), time.After(time.Millisecond)
		all, command = append(all[:0], first), append(command[:0], first.body...)
		for waits := true; len(c.waiting) > 0 || waits && 8*len(all) < 7*before; {
			select {
			case r := <-c.waiting:
				all, command = append(all, r), append(command, r.body...)
			case <-late:
				waits = false
			}
		}
		result := txlog.Unknown
		if c.group.Propose(command, func(r txlog.Result) { landed <- r }) == nil {
			result = <-landed
		}
		for _, r := range all {
			r.done <- result
		}
	}
}

// ask lets clients send b.N requests as large as a transfer. Each client waits for its answer
// before it sends the next.
func ask(b *testing.B, address string, clients int) {
	request := []byte("POST / HTTP/1.1\r\nHost: bank\r\nContent-Length: 100\r\n\r\n" + strings.Repeat("x", 100))
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				b.Error(err)
				return
			}
			defer conn.Close()
			answers, resp := bufio.NewReader(conn), &fasthttp.Response{}
			for range (b.N + i) / clients {
				_, err := conn.Write(request)
				if err := errors.Join(err, resp.Read(answers)); err != nil || resp.StatusCode() != fasthttp.StatusOK {
					b.Errorf("answered %d, %v", resp.StatusCode(), err)
					return
				}
			}
		})
	}
	all.Wait()
}
