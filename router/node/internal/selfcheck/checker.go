package selfcheck

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/txlog"
	"lockstep/txlog/cert"
	"lockstep/txlog/peer"
	"lockstep/txlog/sleep"
)

const (
	// stepEvery is the time between two steps of a busy node. Each costs a few syncs on every node.
	stepEvery = time.Second
	// rememberEvery is the time between two saves of an idle node, for the steps of busy ones.
	rememberEvery = 10 * time.Second
	// offerLasts is how long a node must run to show that the damage for which it offered a salvage is gone.
	offerLasts = time.Minute
	// maxLeads limits the addresses that a node collects from visitors.
	maxLeads = 256
)

// Checker checks one node. The node sets the exported fields as it opens these parts.
type Checker struct {
	Self     *process.Process
	Catalog  *catalog.Store
	Peers    *peer.Network
	Replicas *replica.Set
	Monitor  *monitor.Monitor

	cfg          config.Config
	certificates *cert.Source
	final        func(error) bool
	dir          *datadir.Dir
	cluster      string            // as it was at the start
	first        bool              // the node has created its cluster
	kept         string            // where the folder was copied before it is salvaged; empty if it isn't
	present      map[string]answer // at the start, by address
	knowsPast    atomic.Bool       // a folder without marks has none in its log either
	confirmed    atomic.Bool       // the catalog was current at some time in this run
	revisions    map[string]uint64 // of the salvaged groups
	flushed      *catalog.Catalog  // is on disk; only run uses it

	saving  sync.Mutex
	savedAt time.Time
	owed    bool // the last step has failed

	mu       sync.Mutex
	peers    map[txlog.NodeID]datadir.Peer // newer than the folder's
	told     map[txlog.NodeID]datadir.Mark
	leads    []string // addresses at which members may be
	causes   map[string]toldCause
	caller   string // the address of the last stranger that called, at calledAt
	calledAt time.Time
}

// message is what a node tells another, as a member or a visitor.
type message struct {
	Cluster string       `json:"cluster,omitempty"`
	Node    txlog.NodeID `json:"node,omitempty"`
	Name    string       `json:"name"`
	Address string       `json:"address,omitempty"`
	// To is the member that the sender expects at this address, if any.
	To   txlog.NodeID `json:"to,omitempty"`
	Past datadir.Past `json:"past,omitzero"`
	// Store asks to have the mark on disk before the answer.
	Store bool `json:"store,omitempty"`
	// Cause is why the sender stops or waits.
	Cause *monitor.Cause `json:"cause,omitempty"`
}

// answer has at most AloneAt if it comes from another cluster.
type answer struct {
	Node    txlog.NodeID `json:"node,omitempty"`
	Name    string       `json:"name,omitempty"`
	Session uint64       `json:"session,omitempty"`
	// Mark is what the node remembers of the sender.
	Mark      datadir.Mark `json:"mark,omitzero"`
	Addresses []string     `json:"addresses,omitempty"`
	// AloneAt is the address of a stranger that knows of no other node.
	AloneAt string `json:"alone_at,omitempty"`
}

// New returns the checker of a node. final reports whether every restart would end with an error again.
func New(cfg config.Config, certificates *cert.Source, final func(error) bool) *Checker {
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	return &Checker{cfg: cfg, certificates: certificates, final: final, present: map[string]answer{}, told: map[txlog.NodeID]datadir.Mark{}, causes: map[string]toldCause{}}
}

// Subject returns the node's service.
func (c *Checker) Subject() subject.Subject {
	return subject.Subject{
		Name:         "checks of nodes",
		Run:          c.run,
		OnCatalog:    c.noteMembers,
		DespitePause: "It only examines the setup of this cluster's nodes.",
		Report:       c.addCauses,
		Troubles:     c.troubles,
	}
}

func (c *Checker) noteMembers(cat *catalog.Catalog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers = withMembers(c.peers, cat, c.Self.ID)
}

// withMembers updates a list of peers. A catalog that is replayed may lack some, so it ends only those that were removed.
func withMembers(peers map[txlog.NodeID]datadir.Peer, cat *catalog.Catalog, self txlog.NodeID) map[txlog.NodeID]datadir.Peer {
	if peers == nil && len(cat.Nodes) > 0 {
		peers = map[txlog.NodeID]datadir.Peer{}
	}
	for _, row := range cat.Nodes {
		if row.ID != self {
			peers[row.ID] = datadir.Peer{Name: row.Name, Address: row.Raft, Mark: peers[row.ID].Mark}
		}
	}
	for id := range cat.Removed {
		delete(peers, id)
	}
	return peers
}

// CatalogConfirmed drops the peers that a current catalog lacks. A recovery may have forgotten them.
func (c *Checker) CatalogConfirmed() {
	cat := c.Catalog.Current()
	c.mu.Lock()
	maps.DeleteFunc(c.peers, func(id txlog.NodeID, _ datadir.Peer) bool { _, listed := cat.Node(id); return !listed })
	c.mu.Unlock()
	if !c.confirmed.Swap(true) {
		c.stopIfCalled()
	}
}

func (c *Checker) knownPeers() map[txlog.NodeID]datadir.Peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.peers)
}

func (c *Checker) run() {
	for began := time.Now(); ; {
		err := errors.Join(c.step(false), c.flushCatalog())
		if time.Since(began) > offerLasts {
			err = errors.Join(err, c.dir.WithdrawLoss())
		}
		if err != nil && c.Self.Ctx.Err() == nil {
			c.Self.Log.Warn("the node can't record how far it has got; retrying", "error", err)
		}
		c.tell(c.Self.Ctx, false)
		c.forgetCauses()
		if !sleep.For(c.Self.Ctx, stepEvery) {
			return
		}
	}
}

// Finish takes the last step of a node that stops. Its data is safe without it.
func (c *Checker) Finish(ctx context.Context) {
	if err := c.step(true); err != nil {
		c.Self.Log.Warn("the node can't record how far it has got", "error", err)
	}
	c.tell(ctx, true)
}

// step takes a step if the logs have grown, and stores what is new about the peers.
func (c *Checker) step(urgent bool) error {
	c.saving.Lock()
	defer c.saving.Unlock()
	next := *c.dir.Runs()
	if !c.stores() {
		return nil
	}
	if c.owed || next.Last().Run != c.Self.Session || c.Replicas.Logs().Unsealed() {
		c.owed, next.Past = true, next.Next(c.Self.Session)
		if err := c.Replicas.Logs().Seal(next.Last().Step); err != nil {
			return err
		}
	}
	err := c.save(next, urgent)
	c.owed = c.owed && err != nil
	return err
}

// stores reports whether the folder may have runs.
func (c *Checker) stores() bool {
	r := c.dir.Runs()
	return len(r.Marks) > 0 || r.Since > 0 || c.Catalog.Current().Format >= engine.FormatUpkeep
}

// save writes the runs if they have changed. Mere steps of peers can wait, unless it is urgent. It needs c.saving.
func (c *Checker) save(next datadir.Runs, urgent bool) error {
	old := c.dir.Runs()
	next.Peers = c.knownPeers()
	urgent = urgent || time.Since(c.savedAt) >= rememberEvery
	if next.Last() == old.Last() && (next.Peers == nil) == (old.Peers == nil) && maps.EqualFunc(next.Peers, old.Peers, func(a, b datadir.Peer) bool {
		if !urgent {
			a.Mark.Step = b.Mark.Step
		}
		return a == b
	}) {
		return nil
	}
	err := c.dir.SaveRuns(next)
	if err == nil {
		c.savedAt = time.Now()
	}
	return err
}

// flushCatalog keeps the only catalog of a cluster on disk. If its log is lost, it still has all groups and tokens.
// It also flushes when a second node joins, so that the state doesn't pass for that of an only node.
func (c *Checker) flushCatalog() error {
	cat, was := c.Catalog.Current(), c.flushed
	if was != nil && (was.Revision == cat.Revision || len(was.Nodes) > 1 && len(cat.Nodes) > 1) {
		return nil
	}
	err := c.Replicas.System().State.Flush()
	if err == nil {
		c.flushed = cat
	}
	return err
}

func (c *Checker) introduction() message {
	return message{Cluster: c.Peers.Cluster().String(), Node: c.Self.ID, Name: c.cfg.Name, Past: c.dir.Runs().Past}
}

// tell sends the newest mark to the peers that answer and lack it.
func (c *Checker) tell(ctx context.Context, store bool) {
	ctx, cancel := context.WithTimeout(ctx, c.askWait())
	defer cancel()
	m := c.introduction()
	m.Store = store
	raw, _ := json.Marshal(m) // it has only texts and numbers
	var calls sync.WaitGroup
	defer calls.Wait()
	for id := range c.knownPeers() {
		c.mu.Lock()
		has := c.told[id] == m.Past.Last()
		c.mu.Unlock()
		if has && !store || len(m.Past.Marks) == 0 || !c.Monitor.Reachable(id) {
			continue
		}
		calls.Go(func() {
			var a answer
			got, err := c.Peers.Call(ctx, uint64(id), service.Runs, raw)
			if err == nil && json.Unmarshal(got, &a) == nil && c.check(id, a.Mark) == nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.told[id] = a.Mark
			}
		})
	}
}

// Answer handles a message.
func (c *Checker) Answer(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var m message
	if err := json.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("read a node's message: %w", err)
	}
	if who, ok := peer.Certified(ctx); ok && who.Name != m.Name {
		return nil, fmt.Errorf("the certificate is that of %s, and the message that of %s", who, m.Name)
	}
	if m.Cluster != "" && m.Cluster != c.Peers.Cluster().String() {
		if m.To != 0 {
			c.Miscalled(m.Address)
		}
		var a answer
		if len(c.knownPeers()) == 0 {
			a.AloneAt = c.Self.Config.Raft
		}
		return json.Marshal(a)
	}
	a := answer{Node: c.Self.ID, Name: c.cfg.Name, Session: c.Self.Session}
	var store bool
	a.Mark, store = c.hear(&m)
	if m.Address != "" { // a visitor
		a.Addresses = c.addresses()
		if at, ok := c.Peers.Address(uint64(m.Node)); ok {
			a.Addresses = append(a.Addresses, at)
		}
	}
	if store && c.stores() {
		c.saving.Lock()
		defer c.saving.Unlock()
		if err := c.save(*c.dir.Runs(), true); err != nil {
			return nil, err
		}
	}
	return json.Marshal(a)
}

// hear notes a message, and returns the sender's mark. Only a folder that has been at the known mark can move it.
func (c *Checker) hear(m *message) (_ datadir.Mark, store bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLead(m.Address)
	p, known := c.peers[m.Node]
	if last := m.Past.Last(); known && p.Name == m.Name && last.Step >= p.Mark.Step && m.Past.Has(p.Mark) {
		if store = m.Store || last.Run != p.Mark.Run; last.Run != p.Mark.Run {
			delete(c.causes, m.Name)
		}
		p.Mark = last
		c.peers[m.Node] = p
	}
	c.noteCause(m)
	return p.Mark, store
}

// addLead needs c.mu.
func (c *Checker) addLead(addr string) {
	if config.CheckAddress(addr) == nil && !slices.Contains(c.leads, addr) {
		c.leads = append(c.leads[max(0, len(c.leads)+1-maxLeads):], addr)
	}
}

// addresses returns where other members may be.
func (c *Checker) addresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.Concat(c.cfg.Join, c.leads)
	for _, p := range c.peers {
		all = append(all, p.Address)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Recall implements peer.Config.Recall.
func (c *Checker) Recall(node uint64) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.peers[txlog.NodeID(node)].Mark
	return fmt.Sprint(m.Run, m.Step)
}

// Recalled implements peer.Config.Recalled.
func (c *Checker) Recalled(by uint64, memory string) error {
	var m datadir.Mark
	if _, err := fmt.Sscan(memory, &m.Run, &m.Step); err != nil {
		return fmt.Errorf("read what a node remembers of this one: %w", err)
	}
	return c.check(txlog.NodeID(by), m)
}

// check stops the node if another remembers a mark that this folder never reached.
func (c *Checker) check(by txlog.NodeID, m datadir.Mark) error {
	if !c.lacks(m) {
		return nil
	}
	err := c.oldFolder(cmp.Or(c.knownPeers()[by].Name, "another node"))
	err.quiet = true // the node would vote while it tells the others; its next start tells them
	c.Self.Fatal(err)
	return err
}

// askWait limits a question to other nodes, including the handshakes.
func (c *Checker) askWait() time.Duration {
	if c.cfg.Profile == "wan" {
		return peer.HandshakeTimeout
	}
	return max(time.Second, c.cfg.Overrides.GreetWait)
}
