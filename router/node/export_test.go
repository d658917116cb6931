package node

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"sync"
	"time"
	"weak"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/policy"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/remote"
	"lockstep/router/node/repair"
	"lockstep/router/order"
	"lockstep/txlog"
)

// Patient makes the election timeout long enough that a busy machine causes no elections.
func Patient(cfg *config.Config) { cfg.Overrides.ElectionTicks = 30 }

// Alone undoes Patient for the only node of a cluster. It can't lose an election, but each new group
// waits for its first one.
func Alone(cfg *config.Config) { cfg.Overrides.ElectionTicks = 0 }

// Headroom sets how many revisions a group may make without its standby.
func Headroom(cfg *config.Config, revisions uint64) { cfg.Overrides.Headroom = revisions }

// EndsWith lets a node stop without a handover once its test has ended.
func EndsWith(cfg *config.Config, test context.Context) {
	cfg.Overrides.NoSuccessor = func() bool { return test.Err() != nil }
}

// Disk overrides the free and total bytes of a node's disk.
func Disk(cfg *config.Config, of func() (free, total uint64)) {
	cfg.Overrides.Disk = func(context.Context, string) (uint64, uint64, error) {
		free, total := of()
		return free, total, nil
	}
}

// Defect makes a node fail at every transaction of a group that deletes a row, while on is true.
func Defect(cfg *config.Config, group string, on func() bool) {
	cfg.Overrides.Trace = func(name string) func(*program.Trace) {
		return func(t *program.Trace) {
			for _, s := range t.Steps {
				if s.Kind == "delete" && name == group && on() {
					panic("index out of range [3] with length 3")
				}
			}
		}
	}
}

// Plant lets change alter each entry before a node's replica executes it. This simulates a
// nondeterministic engine.
func Plant(cfg *config.Config, group string, change func(cmd []byte) []byte) {
	cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != group {
			return sm
		}
		return planted{sm, change}
	}
}

// Slow delays the first byte of each snapshot of a group that a node writes or receives. It also
// compacts the log early.
func Slow(cfg *config.Config, group string, wait time.Duration) {
	cfg.Overrides.SnapshotEntries = 10
	cfg.Overrides.Plant = func(name string, sm txlog.StateMachine) txlog.StateMachine {
		if name != group {
			return sm
		}
		return slow{sm, wait}
	}
}

type slow struct {
	txlog.StateMachine
	wait time.Duration
}

func (s slow) SaveSnapshot(fixed any, w io.Writer, stop <-chan struct{}) error {
	return s.StateMachine.SaveSnapshot(fixed, late{Writer: w, once: s.once(stop)}, stop)
}

func (s slow) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	return s.StateMachine.RecoverFromSnapshot(late{Reader: r, once: s.once(stop)}, stop)
}

func (s slow) once(stop <-chan struct{}) func() {
	return sync.OnceFunc(func() {
		select {
		case <-time.After(s.wait):
		case <-stop:
		}
	})
}

type late struct {
	io.Reader
	io.Writer
	once func()
}

func (l late) Read(b []byte) (int, error) { l.once(); return l.Reader.Read(b) }

func (l late) Write(b []byte) (int, error) { l.once(); return l.Writer.Write(b) }

// Halt stops the node before a step of a rebuild, while on is true. The steps are replace (assign a
// new replica id in the catalog) and aside (move the old data). The step "opened GROUP" follows the
// opening of a replica's log.
func Halt(cfg *config.Config, on func(step string) bool) { cfg.Overrides.Halt = on }

type planted struct {
	txlog.StateMachine
	change func([]byte) []byte
}

func (p planted) Apply(entries []entry.Raw) error {
	for i := range entries {
		entries[i].Cmd = p.change(append([]byte(nil), entries[i].Cmd...))
	}
	return p.StateMachine.Apply(entries)
}

// Lead makes the node the group's primary.
func (n *Node) Lead(ctx context.Context, group string) error {
	c := n.replicas.Get(group)
	if c == nil {
		return partition.ErrClosed
	}
	return c.Log.Transfer(ctx, n.self.ID)
}

// RecordsItself reports whether the node's state of a group names it as the primary.
func (n *Node) RecordsItself(group string) bool {
	tasks := n.replicas.Get(group).State.Tasks()
	held, _ := tasks.Find(policy.TaskPrimary)
	return held.Holder == uint64(n.self.ID)
}

// Reigns returns the primaries that a group's replica remembers, oldest first.
func (n *Node) Reigns(group string) []outvote.Reign {
	return outvote.TimelineOf(n.replicas.Get(group).State).Reigns
}

// Troubles returns those of the node's status, without HTTP.
func (n *Node) Troubles() []api.Trouble { return n.monitor.Status().Troubles }

// CopyFolder returns the folder of a group's replica.
func (n *Node) CopyFolder(group string) string {
	c := n.replicas.Get(group)
	return filepath.Join(n.dir.Path, datadir.GroupsDir, datadir.ReplicaName(c.Shard, c.Log.Replica()))
}

// StandbyMark returns a group's mark in the catalog.
func (n *Node) StandbyMark(group string) uint64 { return n.catalog.Current().StandbyMark(group) }

// AwaitsCatalog reports whether the node's replica of the catalog is empty.
func (n *Node) AwaitsCatalog() bool { return n.replicas.System().State.Position().Revision == 0 }

// CatalogHasLeader reports whether the node's replica of the catalog knows a leader.
func (n *Node) CatalogHasLeader() bool { return n.replicas.System().HasPrimary() }

// HasLog reports whether a replica's log is on disk.
func (n *Node) HasLog(group string, replica uint64) bool {
	return n.replicas.Logs().HasData(n.replicas.Get(group).Shard, replica)
}

// KnowTrialLanguage simulates a newer version that supports one more language version.
func KnowTrialLanguage(c *config.Config, knows bool) {
	c.Overrides.Language = lang.NewEnv
	if knows {
		c.Overrides.Language = lang.NewTrialEnv
	}
}

//go:embed testdata/catalog-1.yaml
var firstCatalog []byte

// FirstCatalog simulates a version that knows only the first catalog schema.
func FirstCatalog(c *config.Config) {
	c.Overrides.CatalogSchema, c.Overrides.CatalogVersion = firstCatalog, 1
}

// CatalogVersion is the version of the catalog's schema as this node has read it.
func (n *Node) CatalogVersion() (is, latest int64) {
	cat := n.catalog.Current()
	_, latest = catalog.SchemaForFormat(catalog.Schema, catalog.SchemaVersion, cat.Format)
	return cat.Version, latest
}

// LatestCatalog undoes FirstCatalog.
func LatestCatalog(c, as *config.Config) {
	c.Overrides.CatalogSchema, c.Overrides.CatalogVersion = as.Overrides.CatalogSchema, as.Overrides.CatalogVersion
}

// TakeOutOfCatalog removes a replica of the catalog, as its leader does if a voter stays away.
func (n *Node) TakeOutOfCatalog(ctx context.Context, replica uint64) error {
	return n.replicas.System().Log.Remove(ctx, replica)
}

// ReplaceCopy gives a node a new replica id in a group, as after a witness has stood in for it.
func (n *Node) ReplaceCopy(ctx context.Context, group, node string) error {
	cat := n.catalog.Current()
	row, _ := cat.NodeNamed(node)
	p, _ := cat.Replica(group, row.ID)
	_, err := n.catalog.ReplaceReplica(ctx, cat, group, row.ID, p.ID)
	return err
}

// LeadSystem makes the node the system group's leader.
func (n *Node) LeadSystem(ctx context.Context) error {
	return n.replicas.System().Log.Transfer(ctx, n.self.ID)
}

// Assign proposes a task assignment, as a supervisor would. A nil holder unassigns the task.
func Assign(ctx context.Context, n *Node, group, task string, holder *Node, reason entry.Reason) error {
	a := entry.Assign{Task: task, Reason: reason, Text: "a test wants it so"}
	if holder != nil {
		a.Holder = uint64(holder.self.ID)
	}
	c := n.replicas.Get(group)
	before := c.State.Tasks().Epoch
	for {
		tasks := c.State.Tasks()
		now, _ := tasks.Find(task)
		if hasArrived := now.Epoch > before && now.Text == a.Text && now.Holder == a.Holder; hasArrived {
			return nil
		}
		committed, err := c.Assign(ctx, tasks.Epoch, a)
		// A busy machine may cause an election at any time. A repeat is safe, because each epoch is taken once.
		mayRepeat := errors.Is(err, order.ErrOutcomeUnknown) && ctx.Err() == nil
		if committed || err != nil && !mayRepeat {
			return err
		}
	}
}

// Recoveries returns who recovered a group, and with which plans.
func (n *Node) Recoveries(group string) (by, plans []string) {
	v, err := n.catalog.View()
	if err != nil {
		return nil, nil
	}
	defer v.Close()
	_ = catalog.EachRow(v, "recoveries", func(row value.Value) error {
		if catalog.Text(row, "group") == group {
			by, plans = append(by, catalog.Text(row, "by")), append(plans, string(value.AppendJSON(nil, catalog.Field(row, "plan"))))
		}
		return nil
	})
	return by, plans
}

// PutPolicy writes a policy directly to the catalog.
func PutPolicy(ctx context.Context, n *Node, name, document string) error {
	doc, err := json.Marshal(map[string]any{
		"steps": []any{map[string]any{"upsert": map[string]any{"table": "policies", "row": map[string]string{
			"name": "params.name", "document": "params.document", "version": "tx.revision"}}}},
		"params": map[string]string{"name": name, "document": document},
	})
	if err != nil {
		return err
	}
	_, err = n.catalog.Execute(ctx, n.catalog.Current(), doc)
	return err
}

// EditCatalog orders a transaction on the catalog, with the parameter row.
func EditCatalog(ctx context.Context, n *Node, row any, steps ...any) error {
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": map[string]any{"row": row}})
	if err != nil {
		return err
	}
	_, err = n.catalog.Execute(ctx, n.catalog.Current(), doc)
	return err
}

// ExecuteOnCatalog orders a transaction that was planned with a catalog.
func (n *Node) ExecuteOnCatalog(ctx context.Context, basis *catalog.Catalog, doc []byte) error {
	_, err := n.catalog.Execute(ctx, basis, doc)
	return err
}

// Term returns the last term in this node's log of a group, or 0 if that is not open.
func (n *Node) Term(group string) uint64 {
	c := n.replicas.Get(group)
	if c == nil {
		return 0
	}
	_, term, _ := n.replicas.Logs().LogEnd(c.Shard, c.Log.Replica())
	return term
}

// EndAction records the result of an action in the audit log.
func (n *Node) EndAction(a api.Action) { n.authority.End(a) }

// Crash simulates a kill: nothing is handed over, answered or flushed.
func (n *Node) Crash() {

	n.self.Cancel()
	_ = n.http.Close()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.server.Shutdown(ended)
	copies := n.replicas.All()
	n.peers.Close()
	n.replicas.Logs().Close()
	for _, c := range copies { // the process would end with them
		_ = c.Orderer().Close(ended)
	}
	n.self.Wait()
	n.release()
}

// Over is closed when the node has disconnected its clients and is stopping its other parts.
func (n *Node) Over() <-chan struct{} { return n.self.Ctx.Done() }

// Orders returns the error with which a group's orderer refuses requests, if any.
func (n *Node) Orders(group string) error {
	answered := make(chan error, 1)
	n.replicas.Get(group).Submit(&order.Request{Done: func(a order.Answer) { answered <- a.Err }})
	return <-answered
}

// Order submits a request to a group's log through its primary.
func (n *Node) Order(group string, r *order.Request) error {
	_, err := n.replicas.Get(group).Order(n.self.Ctx, r)
	return err
}

// OrderPatiently submits an entry like the node's own long work does. The channel gets its error.
func (n *Node) OrderPatiently(group string) <-chan error {
	answered := make(chan error, 1)
	n.replicas.Get(group).Submit(&order.Request{
		Command: &entry.Feed{}, Deadline: time.Now().Add(time.Hour), Done: func(a order.Answer) { answered <- a.Err },
	})
	return answered
}

// Follows returns the catalog state stored in a group's local replica.
func (n *Node) Follows(group string) engine.Position { return n.replicas.Get(group).State.Position() }

// WaitsForDisks reports whether a group's writes have stopped because of the nodes' reports.
func (n *Node) WaitsForDisks(group string) bool { return n.replicas.Get(group).WaitsForDisks() }

// KnowFormat sets the newest format that a node supports.
func KnowFormat(c *config.Config, newest uint32) { c.Overrides.NewestFormat = newest }

// LoggedRoles returns the roles that belong in a group's log.
func (n *Node) LoggedRoles(group string) []string {
	return n.catalog.Current().Directory().Table(group).Roles
}

// SetClock replaces a node's clock.
func SetClock(c *config.Config, wall func() time.Time) { c.Overrides.Wall = wall }

// AnswerAboutTasks answers a question as if another node had asked it.
func (n *Node) AnswerAboutTasks(ctx context.Context, q remote.Question) (any, error) {
	return n.workload.Answer(ctx, q)
}

// SendsState reports whether the node's replica, as a primary, would send a new one its state.
func (n *Node) SendsState(group string) bool { return n.replicas.Get(group).Log.StartDropped() }

// LeadsLog reports whether the node leads a group's log, even with a replica that has diverged.
func (n *Node) LeadsLog(group string) bool {
	g, _ := n.catalog.Current().Group(group)
	log, ok := n.replicas.Logs().Group(g.Shard)
	return ok && log.IsLeader()
}

// AnswerPeer answers as if another node had asked.
func (n *Node) AnswerPeer(ctx context.Context, q remote.Question) (any, error) {
	return hooks{n}.Answer(ctx, q)
}

// Groups returns what the node's driver reaches the groups with.
func (n *Node) Groups() driver.Groups { return n.across.Groups }

// Tests of whole nodes call the parts through these methods.

func (n *Node) Changes(ctx context.Context, group string, o api.ChangesOptions) (api.Recording, error) {
	return n.exporter.Changes(ctx, group, o)
}

func (n *Node) CreateGroup(ctx context.Context, spec api.GroupSpec) (api.GroupStatus, bool, error) {
	return n.admin.CreateGroup(ctx, spec)
}

func (n *Node) Format() api.FormatStatus { return n.monitor.Format() }

func (n *Node) PutPolicy(ctx context.Context, put api.PolicyPut) (api.PolicyResult, error) {
	return n.placer.PutPolicy(ctx, put)
}

func (n *Node) PutTask(ctx context.Context, put api.TaskPut) (api.TaskStatus, bool, error) {
	return n.workload.PutTask(ctx, put)
}

func (n *Node) Read(ctx context.Context, node uint64, request []byte) ([]byte, error) {
	return n.remote.Read(ctx, node, request)
}

func (n *Node) Unready() []api.Unready { return n.reconciler.Unready() }

// HasLogOf reports whether the log is on disk that belongs to a state's folder.
func (n *Node) HasLogOf(folder string) bool {
	var shard, replica uint64
	if _, err := fmt.Sscanf(filepath.Base(folder), "%d-%d", &shard, &replica); err != nil {
		panic(err)
	}
	return n.replicas.Logs().HasData(shard, replica)
}

// FirstEntry returns the first index that a group's log still has.
func (n *Node) FirstEntry(group string) (uint64, error) {
	return n.replicas.Get(group).Log.FirstEntry()
}

// Retired reports whether a group's replica gets no requests any more, and has answered all.
func (n *Node) Retired(group string) bool {
	_, done := n.replicas.Get(group).Retiring()
	return done
}

// PolicyLag returns how far another node's replica is behind, as policies see it on this node.
func (n *Node) PolicyLag(group, node string) time.Duration {
	for _, c := range n.placer.GroupInput(n.catalog.Current(), n.replicas.Get(group)).Candidates {
		if c.Node.Name == node {
			return c.Partition.LagTime
		}
	}
	return 0
}

// RaiseCounter raises a counter of the catalog.
func (n *Node) RaiseCounter(ctx context.Context, name string, to uint64) error {
	return n.catalog.Apply(ctx, n.replicas.System(), catalog.Call("raise_counter", map[string]any{"name": name, "to": to}))
}

// Catalog returns the catalog as this node has read it.
func (n *Node) Catalog() *catalog.Catalog { return n.catalog.Current() }

// WatchCopy returns a function that reports whether a group's present copy is still in memory.
func (n *Node) WatchCopy(group string) (isInMemory func() bool) {
	state := weak.Make(n.replicas.Get(group).State)
	return func() bool {
		runtime.GC()
		return state.Value() != nil
	}
}

// SearchOutvoted does what a node does that returns with a copy whose history the group has lost.
func (n *Node) SearchOutvoted(ctx context.Context, group string, lost repair.Outvoted) error {
	_, err := n.repairer.SearchOutvoted(ctx, group, lost)
	return err
}

// IsJudged reports whether a verdict covers the last revision of this node's copy.
func (n *Node) IsJudged(group string) bool {
	state := n.replicas.Get(group).State
	last := state.Judged().Last
	return last != nil && last.Revision == state.Position().Revision
}
