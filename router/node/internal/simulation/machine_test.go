package simulation

import (
	"bytes"
	"context"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"lockstep/router/node"
	"lockstep/router/node/internal/simkit"
)

const (
	httpPort = 7400
	raftPort = 7500
	// stopWait is how long a service manager waits for a clean stop.
	stopWait = 30 * time.Second
)

// machine runs one node. Only the goroutine that has the turn uses it.
type machine struct {
	life    *life
	name    string
	site    string
	region  string
	address netip.Addr
	cfg     node.Config // changes count from the next start
	process *process    // nil while the node is down
	fate    fate
	// hasWrongFolder means that an accident has replaced the folder, so the node may refuse it.
	hasWrongFolder bool
	// mayBeShutOut means that the folder has changed since the cluster was last healthy.
	mayBeShutOut bool
	// diskIsFull is also read by the node.
	diskIsFull atomic.Bool
}

// fate is what the operator knows about a machine.
type fate int

const (
	inService  fate = iota // its node runs, or is started again soon
	outOfReach             // the operator goes on without it, but it may return
	destroyed              // it never returns
)

// process is one run of a node.
type process struct {
	host *simkit.Host
	// end begins the stop, and hurry takes the time for it away. ended is closed when the folder is free.
	end, hurry context.CancelFunc
	ended      chan struct{}
	log        logReader

	mu      sync.Mutex
	failure error           // why the node has ended by itself
	steps   map[string]bool // the steps of procedures that it has reached
	halted  bool            // it is about to crash, and takes no further step
}

// logReader is the operator's look at a node's log.
type logReader struct{ advisesReplacing atomic.Bool }

func (r *logReader) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("start this node with an empty one and --replace")) {
		r.advisesReplacing.Store(true)
	}
	return len(line), nil
}

func (m *machine) String() string { return m.name }
func (m *machine) http() string   { return netip.AddrPortFrom(m.address, httpPort).String() }
func (m *machine) raft() string   { return netip.AddrPortFrom(m.address, raftPort).String() }

// start doesn't wait, because a node may need others before it serves.
func (m *machine) start() {
	if m.process != nil {
		return
	}
	l := m.life
	l.tell("%s starts", m)
	running, end := context.WithCancel(context.Background())
	stopping, hurry := context.WithCancel(context.Background())
	p := &process{host: l.network.Host(m.address), end: end, hurry: hurry, ended: make(chan struct{}), steps: map[string]bool{}}
	m.process = p

	cfg := m.cfg
	cfg.Sockets = p.host
	cfg.Log = l.logUntil(stopping, &p.log)
	cfg.OnFailure = p.fail
	cfg.Overrides.Halt = func(step string) bool {
		m.searchStaged(cfg.Data, step)
		return l.haltsBefore(m, p, step)
	}
	l.background.Go(func() {
		defer close(p.ended)
		n, err := node.Start(running, cfg)
		if err != nil {
			p.fail(err)
			return
		}
		<-running.Done()
		if err := n.Stop(stopping); err != nil {
			cfg.Log.Warn("the stop was not clean", "node", m.name, "error", err)
		}
	})
}

// fail takes the node off the network, as its exit would.
func (p *process) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure == nil {
		p.failure = err
	}
	p.kill()
}

func (p *process) kill() {
	p.host.Kill()
	p.hurry()
	p.end()
}

// failure returns the error with which the node has ended by itself, or nil.
func (m *machine) failure() error {
	if m.process == nil {
		return nil
	}
	m.process.mu.Lock()
	defer m.process.mu.Unlock()
	return m.process.failure
}

func (m *machine) isRunning() bool { return m.process != nil && m.failure() == nil }

// stop is a clean stop. Others get the turn meanwhile, so it may still end in a crash.
func (m *machine) stop() {
	p := m.process
	if p == nil {
		return
	}
	m.life.tell("%s is stopped", m)
	defer time.AfterFunc(stopWait, p.hurry).Stop()
	p.end()
	m.life.await(func() { <-p.ended })
	p.kill()
	if m.process == p {
		m.process = nil
	}
}

// crash is like kill -9. Goroutines can't be killed, so they end on a folder and on sockets that nobody uses any more.
func (m *machine) crash() {
	p := m.process
	if p == nil {
		return
	}
	m.life.tell("%s crashes", m)
	abandoned := m.cfg.Data
	m.cfg.Data = m.snapshot()
	m.process = nil
	p.kill()
	m.life.background.Go(func() {
		<-p.ended
		m.life.must(os.RemoveAll(abandoned))
	})
}

// snapshot copies the data folder at one instant.
func (m *machine) snapshot() (folder string) {
	folder = m.life.t.TempDir()
	synctest.Wait()
	m.life.must(os.CopyFS(folder, os.DirFS(m.cfg.Data)))
	return folder
}

// mount replaces the data folder.
func (m *machine) mount(folder string) {
	if isAbroad(m) {
		m.life.searchAbroad("the last use of the folder of " + m.name)
	}
	m.crash()
	m.life.must(os.RemoveAll(m.cfg.Data))
	m.cfg.Data = folder
	m.cfg.Replace = false
	m.hasWrongFolder = true
	m.mayBeShutOut = true
}

func (m *machine) loseDisk() {
	m.life.tell("%s gets an empty folder", m)
	m.mount(m.life.t.TempDir())
	m.cfg.Bootstrap = false
	m.cfg.Join = m.life.raftAddressesBesides(m)
}

// replaceItself starts the node with an empty folder and --replace.
func (m *machine) replaceItself() {
	m.loseDisk()
	m.hasWrongFolder = false
	m.cfg.Replace = true
	m.start()
}

func (m *machine) destroy() {
	m.life.tell("%s is gone for good", m)
	m.mount("")
	m.fate = destroyed
}
