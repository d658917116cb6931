package monitor

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/router"
	"lockstep/router/node/measure"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
	"lockstep/router/version"
	"lockstep/txlog"
)

// NodeReport is what a node says of itself.
type NodeReport struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Status  string `json:"status"`
	// Languages are the versions of the language that its program knows.
	Languages []uint32 `json:"languages"`
	// Callers: its program knows callers, and entries that name them.
	Callers bool `json:"callers,omitempty"`
	// Feed: its program knows a change feed that tells of rows.
	Feed bool `json:"feed,omitempty"`
	// Format is the latest that its program knows; 0: the first one.
	Format uint32 `json:"format,omitempty"`
	OS     string `json:"os,omitempty"`
	Arch   string `json:"arch,omitempty"`
	// UptimeSeconds is for how long its process has run.
	UptimeSeconds int64 `json:"uptime_seconds"`
	measure.Sample
	Certificate *router.CertificateStatus `json:"certificate,omitempty"`
	// Holds are the tasks that it holds, by the logs of its copies: group/slot.
	Holds []string `json:"holds,omitempty"`
	// Failures are the tasks that have recently failed on it, including those that have moved away.
	Failures []tasks.Failure `json:"failures,omitempty"`
	// Failing are those of them that it can't do.
	Failing []router.TaskFailure     `json:"failing,omitempty"`
	Groups  map[string]ReplicaReport `json:"groups"`
	// Catalog is the revision of the catalog that the node has made its copies agree
	// with; of the shards Kept it still has something on disk of a former replica.
	Catalog uint64   `json:"catalog"`
	Kept    []uint64 `json:"kept,omitempty"`
	// Blocked says why nodes can't drain, by their ids, as the system group's leader has
	// it. You is what the catalog has on who asks, and Where the raft addresses of the nodes
	// that this one hears; both only where it is asked.
	Blocked map[string][]string `json:"blocked,omitempty"`
	You     Entitlement         `json:"you"`
	Where   map[string]string   `json:"where,omitempty"`

	Primaries int64 `json:"-"` // how many of Groups it is the primary of; counted where the report is made or comes in
}

// count counts what would have to be counted for each group anew.
func (r *NodeReport) count(id txlog.NodeID) {
	r.Primaries = 0
	self := id.String()
	for _, g := range r.Groups {
		if g.Leader == self {
			r.Primaries++
		}
	}
}

// ReplicaReport is what a node says of its copy of a group.
type ReplicaReport struct {
	Revision uint64 `json:"revision"`
	// Incarnation counts how often the group was rebuilt, as the copy has it.
	Incarnation uint64 `json:"incarnation,omitempty"`
	Schema      uint64 `json:"schema"`
	// Format is the format of its log and state; 0: the first one, of a program that knows no other.
	Format uint32 `json:"format,omitempty"`
	// Access is the version of who may do what that the copy follows, AccessPrint tells
	// it from others.
	Access      uint64 `json:"access,omitempty"`
	AccessPrint uint64 `json:"access_print,omitempty"`
	Leader      string `json:"leader,omitempty"` // id of the node that leads, as heard there
	Term        uint64 `json:"term,omitempty"`
	Keys        int64  `json:"key_window_seconds"`
	// TimeAhead is how far its time is ahead of the nodes' clocks, in milliseconds.
	TimeAhead int64  `json:"time_ahead_ms,omitempty"`
	Replica   uint64 `json:"replica"`
	// Receiving is set while a snapshot that came is being taken in.
	Receiving bool `json:"receiving,omitempty"`
	// SizeBytes is the copy on disk, ApplyRate the revisions that it reaches a second.
	SizeBytes int64   `json:"size_bytes,omitempty"`
	ApplyRate float64 `json:"apply_rate,omitempty"`
	// Diverged is set while the copy differs from the majority and is not served,
	// Former where a copy before it did.
	Diverged *router.Divergence `json:"diverged,omitempty"`
	Former   *router.Divergence `json:"former,omitempty"`
	// Held is set while the group takes no changes; these replicas differ.
	Held []uint64 `json:"held,omitempty"`
	// Fault is where the copy stands still, for its program fails there.
	Fault *engine.Fault `json:"fault,omitempty"`
	// Witness says that it votes and has no data.
	Witness bool `json:"witness,omitempty"`
	// Voters are the replicas that vote, as the primary has seen, by the version VotersAt of
	// the members; Altering while a change of them is not applied by all, and KeepingUp those
	// that could take their part at once if others failed.
	Voters    []uint64 `json:"voters,omitempty"`
	VotersAt  uint64   `json:"voters_at,omitempty"`
	Altering  bool     `json:"altering,omitempty"`
	KeepingUp []uint64 `json:"keeping_up,omitempty"`
	// Known are those with data that vote as the copy's own log has it, KnownAt tells
	// whose log knows best; 0: the copy has not joined.
	Known   []uint64 `json:"known,omitempty"`
	KnownAt uint64   `json:"known_at,omitempty"`
	// Of the primary's copy alone: who holds the group's tasks, a number of them at
	// most, and whom the policies want as primary.
	Tasks     []TaskReport `json:"tasks,omitempty"`
	Wanted    string       `json:"wanted,omitempty"`
	WantedWhy string       `json:"wanted_why,omitempty"`

	Change *router.SchemaChange `json:"schema_change,omitempty"`
}

func (mon *Monitor) OwnReport() NodeReport {
	r := NodeReport{
		Name: mon.Self.Config.Name, Version: version.String(), Status: "available", Languages: mon.Self.Env.Versions(), Callers: true, Feed: true, Format: mon.Self.Config.Overrides.NewestFormat, Groups: map[string]ReplicaReport{},
		OS: runtime.GOOS, Arch: runtime.GOARCH, UptimeSeconds: int64(time.Since(mon.pulse.started) / time.Second), Sample: mon.Self.Meter.Sample(),
	}
	if mon.Self.Draining.Load() {
		r.Status = "draining"
	}
	mon.Hooks.CompleteReport(&r)
	for _, c := range mon.Replicas.All() {
		pos := c.State.Position()
		report := ReplicaReport{Revision: pos.Revision, Format: pos.Format, Incarnation: pos.Incarnation, Schema: pos.Schema, Access: pos.Access, AccessPrint: pos.AccessPrint, Keys: pos.KeyWindowMillis / 1000, TimeAhead: mon.ahead(c).Milliseconds(), Change: c.SchemaChange(), Receiving: c.ReceivingSnapshot()}
		if leader, term, ok := c.Log.Leader(); ok {
			report.Leader, report.Term = leader.String(), term
		}
		report.Fault = c.State.Fault()
		mon.reportChecks(c, &report)
		report.SizeBytes, report.ApplyRate = replica.Local[pace](c).measure(c, pos.Revision)
		r.Groups[c.Group] = report
		for _, t := range c.State.Tasks().List {
			if t.Holder == uint64(mon.Self.ID) {
				r.Holds = append(r.Holds, c.Group+"/"+t.Name)
			}
		}
	}
	for group, replicaID := range mon.Replicas.Witnesses() {
		r.Groups[group] = ReplicaReport{Replica: replicaID, Witness: true}
	}
	slices.Sort(r.Holds) // copies come in no order
	for group, e := range mon.Replicas.AllRebuilding() {
		r.Groups[group] = ReplicaReport{Replica: e.Replica, Diverged: mon.Replicas.Divergence(e)}
	}
	r.count(mon.Self.ID)
	return r
}

// reportChecks adds what is known of the copy's digests.
func (mon *Monitor) reportChecks(c *replica.Replica, r *ReplicaReport) {
	r.Replica = c.Log.Replica()
	r.Known, r.KnownAt = c.Log.KnownVoters()
	if held := c.State.Judged().Held; held != nil {
		r.Held = held.Differed
	}
	if e := mon.Replicas.LastEvidence(c.Group); e != nil {
		r.Former = mon.Replicas.Divergence(e)
	}
	if c.Log.IsLeader() {
		mon.Hooks.CompletePrimaryReport(c, r)
	}
}

// ReportOf is what is known of a node, this one included.
func (mon *Monitor) ReportOf(id txlog.NodeID) (NodeReport, bool) {
	if id == mon.Self.ID {
		return mon.OwnReport(), true
	}
	return mon.PeerReport(id)
}

// pace is how large a copy is and how fast it goes on, measured every so often.
type pace struct {
	mu       sync.Mutex
	at       time.Time
	revision uint64
	rate     float64 // revisions a second
	bytes    int64
}

func (p *pace) measure(c *replica.Replica, revision uint64) (bytes int64, rate float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.at) >= paceEvery {
		if !p.at.IsZero() && revision >= p.revision {
			p.rate = math.Round(float64(revision-p.revision) / now.Sub(p.at).Seconds())
		}
		p.at, p.revision, p.bytes = now, revision, int64(c.State.DiskBytes())
	}
	return p.bytes, p.rate
}

// TaskReport is a task as the primary's node tells of it in its heartbeats.
type TaskReport struct {
	Task   string       `json:"task"`
	Holder txlog.NodeID `json:"holder"`
	Epoch  uint64       `json:"epoch"`
	Since  int64        `json:"since_ms"`
	Reason string       `json:"reason"`
	Why    string       `json:"why,omitempty"`
}

func ReportTasks(tasks partition.Tasks) []TaskReport {
	out := make([]TaskReport, 0, min(len(tasks.List), reportedTasks))
	for i := range tasks.List {
		if len(out) == reportedTasks {
			break
		}
		t := &tasks.List[i]
		out = append(out, TaskReport{t.Name, txlog.NodeID(t.Holder), t.Epoch, t.SinceMillis, t.Reason.String(), t.Text})
	}
	return out
}
