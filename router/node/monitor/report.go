package monitor

import (
	"encoding/json"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/measure"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
	"lockstep/router/version"
	"lockstep/router/zones"
	"lockstep/txlog"
)

const (
	// reportedTasks limits a group's tasks in a heartbeat. The others are fetched on request.
	reportedTasks = 64
	// paceEvery is how often a replica's size and speed are measured.
	paceEvery = time.Second
	// idleSizeEvery is how often the size is measured without new revisions. Only flushes and
	// compactions change it then.
	idleSizeEvery = 10 * time.Second
)

// NodeReport is the status that a node sends to its peers.
type NodeReport struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Status  string `json:"status"`
	// TimeZones is the release of its newest rules for time zones. Older versions don't report it.
	TimeZones string `json:"time_zones,omitempty"`
	// Languages are the language versions that the node supports.
	Languages []uint32 `json:"languages"`
	// Callers means that it supports callers, and entries that name them.
	Callers bool `json:"callers,omitempty"`
	// Feed means that it supports change feeds with rows.
	Feed bool `json:"feed,omitempty"`
	// NoBackups means that it has no place for backups. Older versions don't report it.
	NoBackups bool `json:"no_backups,omitempty"`
	// Deploys means that it has tasks.deployed, and expects authentication to protect that.
	Deploys bool `json:"deploys,omitempty"`
	// Format is the newest format that it supports. 0 means the first.
	Format uint32 `json:"format,omitempty"`
	OS     string `json:"os,omitempty"`
	Arch   string `json:"arch,omitempty"`
	// UptimeSeconds is the age of its process.
	UptimeSeconds int64 `json:"uptime_seconds"`
	measure.Sample
	// Disk is the size of its disk, and the room on it. Older versions don't report it.
	Disk measure.Space `json:"disk,omitzero"`
	// DiskWarning is its setting of that name. Older versions don't report it.
	DiskWarning *int                   `json:"disk_warning,omitempty"`
	Certificate *api.CertificateStatus `json:"certificate,omitempty"`
	// Holds lists its tasks according to its replicas' logs, as group/slot.
	Holds []string `json:"holds,omitempty"`
	// Failures are the tasks that have recently failed on it, including those that have moved away.
	Failures []tasks.Failure `json:"failures,omitempty"`
	// Latency is that of its recent transactions. It is empty if it had none, and nil from older versions.
	Latency []api.LatencyBucket `json:"latency,omitzero"`
	// Mirrors are those that it runs.
	Mirrors []api.MirrorStatus `json:"mirrors,omitempty"`
	// Programs says which versions of tasks it can run.
	Programs programs.Report `json:"programs,omitempty"`
	// Failing are the tasks that it holds but can't run.
	Failing []api.TaskFailure        `json:"failing,omitempty"`
	Groups  map[string]ReplicaReport `json:"groups"`
	// Catalog is the catalog revision that the node's replicas match. Kept lists the shards of which
	// it still has files of a former replica.
	Catalog uint64   `json:"catalog"`
	Kept    []uint64 `json:"kept,omitempty"`
	// CatalogIncarnation and CatalogShard identify its catalog, if that was recovered. Released versions leave them out.
	CatalogIncarnation uint64 `json:"catalog_incarnation,omitempty"`
	CatalogShard       uint64 `json:"catalog_shard,omitempty"`
	// CatalogOutvoted means that its replica of the catalog is given up, so its vote commits nothing.
	CatalogOutvoted bool `json:"catalog_outvoted,omitempty"`
	// Era is its catalog's, and Failover is the latest one that it has heard of. Promised is the era of a
	// later one that may have been ordered. Unconfirmed is set until it knows that it has missed none
	// while it was stopped.
	Era         uint64           `json:"era,omitempty"`
	Failover    datadir.Failover `json:"failover,omitzero"`
	Promised    uint64           `json:"promised,omitempty"`
	Unconfirmed bool             `json:"unconfirmed,omitempty"`
	// SetAside counts its former copies that may have more than the cluster. AsideOf names
	// their groups, and Revoked means that they have lost revocations, or can't be searched for them.
	SetAside int      `json:"set_aside,omitempty"`
	AsideOf  []string `json:"aside_of,omitempty"`
	Revoked  bool     `json:"revoked,omitempty"`
	// Blocked says why nodes can't drain, by id; the system group's leader sets it. You is the
	// asker's entitlement, and Where has the Raft addresses of reachable peers. Heartbeats have
	// neither.
	Blocked map[string][]string `json:"blocked,omitempty"`
	You     Entitlement         `json:"you"`
	Where   map[string]string   `json:"where,omitempty"`
	// Causes says why other nodes are away, by their names, as far as this one knows.
	Causes map[string]Cause `json:"causes,omitempty"`
	// Subjects has the data of the services that have no field here, by their names.
	Subjects map[string]json.RawMessage `json:"subjects,omitempty"`

	Primaries int64 `json:"-"` // the number of Groups that it leads, without the catalog; see count
}

// count sets Primaries once, so that it isn't counted again for each group.
func (r *NodeReport) count(id txlog.NodeID) {
	r.Primaries = 0
	self := id.String()
	for name, g := range r.Groups {
		if g.Leader == self && name != catalog.SystemGroup {
			r.Primaries++
		}
	}
}

// ReplicaReport is the status of a node's replica of one group.
type ReplicaReport struct {
	Revision uint64 `json:"revision"`
	// TimeMillis is the group's time at that revision. Only a standby reports it.
	TimeMillis int64 `json:"time_ms,omitempty"`
	// Incarnation counts the group's recoveries, as far as the replica knows.
	Incarnation uint64 `json:"incarnation,omitempty"`
	Schema      uint64 `json:"schema"`
	// Format is the format of its log and state. A version that knows only the first sends 0.
	Format uint32 `json:"format,omitempty"`
	// Language is its language version. Older versions don't report it.
	Language uint32 `json:"language,omitempty"`
	// Access is the version of its access table, and AccessPrint is the table's fingerprint.
	Access      uint64 `json:"access,omitempty"`
	AccessPrint uint64 `json:"access_print,omitempty"`
	Leader      string `json:"leader,omitempty"` // the node id of the leader that it knows
	Term        uint64 `json:"term,omitempty"`
	Keys        int64  `json:"key_window_seconds"`
	// TimeAhead is how far its time is ahead of the nodes' clocks, in milliseconds.
	TimeAhead int64  `json:"time_ahead_ms,omitempty"`
	Replica   uint64 `json:"replica"`
	// Receiving is set while it receives a snapshot.
	Receiving bool `json:"receiving,omitempty"`
	// CatchingUp is set from when it joins without data until it has been up to date once.
	CatchingUp bool `json:"catching_up,omitempty"`
	// ReceivedBytes is how much of a snapshot has arrived during that time.
	ReceivedBytes int64 `json:"received_bytes,omitempty"`
	// Retiring is set while it gets no requests, because it is demoted. Retired means that it has none left.
	Retiring bool `json:"retiring,omitempty"`
	Retired  bool `json:"retired,omitempty"`
	// SizeBytes is its size on disk. ApplyRate is in revisions per second.
	SizeBytes int64   `json:"size_bytes,omitempty"`
	ApplyRate float64 `json:"apply_rate,omitempty"`
	// Diverged is set while the replica differs from the majority and is not served. Former is set if
	// a predecessor did.
	Diverged *api.Divergence `json:"diverged,omitempty"`
	Former   *api.Divergence `json:"former,omitempty"`
	// Stopped is set if a diverged replica no longer votes. Older versions don't report it.
	Stopped bool `json:"stopped,omitempty"`
	// Held lists the replicas that differ while no majority agrees and the group accepts no updates.
	Held []uint64 `json:"held,omitempty"`
	// Fault is the transaction at which the replica is stalled.
	Fault *engine.Fault `json:"fault,omitempty"`
	// Witness says that it votes and has no data.
	Witness bool `json:"witness,omitempty"`
	// Voters is the primary's list of voting replicas, at membership version VotersAt. Altering is
	// set until all have applied a membership change. KeepingUp lists those that could step in at
	// once if others failed.
	Voters    []uint64 `json:"voters,omitempty"`
	VotersAt  uint64   `json:"voters_at,omitempty"`
	Altering  bool     `json:"altering,omitempty"`
	KeepingUp []uint64 `json:"keeping_up,omitempty"`
	// NonVoters is the primary's list of the other members.
	NonVoters []uint64 `json:"non_voters,omitempty"`
	// BehindMillis says how far the standbys are behind in time, by replica id. Only the primary reports it.
	BehindMillis map[uint64]int64 `json:"behind_ms,omitempty"`
	// Known lists the voting data replicas according to this replica's log, at membership version
	// KnownAt. That is 0 until the replica has joined.
	Known   []uint64 `json:"known,omitempty"`
	KnownAt uint64   `json:"known_at,omitempty"`
	// Only the primary reports the holders of up to reportedTasks tasks, and the node that the
	// policies want as primary.
	Tasks     []TaskReport `json:"tasks,omitempty"`
	Wanted    string       `json:"wanted,omitempty"`
	WantedWhy string       `json:"wanted_why,omitempty"`
	// Quota comes only from the primary of a group that has one.
	Quota *api.Quota `json:"quota,omitempty"`
	// TopicTroubles, TimerTroubles and BrokenRoles also come only from the primary.
	TopicTroubles []api.Trouble   `json:"topic_troubles,omitempty"`
	TimerTroubles []api.Trouble   `json:"timer_troubles,omitempty"`
	BrokenRoles   api.BrokenRoles `json:"broken_roles,omitzero"`
	api.Doubts
	// CallTroubles come from every replica, because each runs queries.
	CallTroubles []api.Trouble `json:"call_troubles,omitempty"`

	Change *api.SchemaChange `json:"schema_change,omitempty"`
}

// Follows reports whether this is the report of the catalog's replica, and that has joined and caught up.
func (r *ReplicaReport) Follows(p catalog.Replica) bool {
	return r.Replica == p.ID && r.KnownAt != 0 && !r.CatchingUp && !r.Retiring && !r.Receiving && r.Diverged == nil
}

// OwnReport builds this node's current report.
func (mon *Monitor) OwnReport() NodeReport {
	replicas := mon.Replicas.All()
	r := NodeReport{
		Name: mon.Self.Config.Name, Version: version.String(), TimeZones: zones.Version(), Status: "available", Languages: mon.Self.Env.Versions(), Callers: true, Feed: true, Format: mon.Self.Config.Overrides.NewestFormat, Groups: make(map[string]ReplicaReport, len(replicas)),
		OS: runtime.GOOS, Arch: runtime.GOARCH, UptimeSeconds: int64(time.Since(mon.pulse.started) / time.Second), Sample: mon.Self.Meter.Sample(),
		DiskWarning: &mon.Self.Config.DiskWarning, NoBackups: mon.Self.Config.BackupDir == "", Deploys: mon.Self.Config.Deployed && !mon.Self.Config.OpenDeploy,
	}
	r.Disk = mon.Self.Meter.Space()
	if mon.Self.Draining.Load() {
		r.Status = "draining"
	}
	mon.Hooks.CompleteReport(&r)
	r.Era = mon.Catalog.Current().Sites.Era
	for _, c := range replicas {
		if mon.superseded(c) {
			continue
		}
		r.Groups[c.Group] = mon.replicaReport(c)
		if c.Group == catalog.SystemGroup && r.Groups[c.Group].Incarnation > 0 {
			r.CatalogIncarnation, r.CatalogShard = r.Groups[c.Group].Incarnation, c.Shard
		}
		for _, t := range c.State.Tasks().List {
			if t.Holder == uint64(mon.Self.ID) {
				r.Holds = append(r.Holds, c.Group+"/"+t.Name)
			}
		}
	}
	for group, replicaID := range mon.Replicas.Witnesses() {
		r.Groups[group] = ReplicaReport{Replica: replicaID, Witness: true}
	}
	slices.Sort(r.Holds) // replicas come in random order
	for group, e := range mon.Replicas.AllRebuilding() {
		r.Groups[group] = mon.divergedReport(e)
	}
	r.count(mon.Self.ID)
	return r
}

// superseded reports whether a replica is about to be replaced after a failover. Its voters' ids mean
// other replicas in the new group.
func (mon *Monitor) superseded(c *replica.Replica) bool {
	cat := mon.Catalog.Current()
	return cat.Sites.Era > 0 && c.Group != catalog.SystemGroup && !c.IsIn(cat)
}

// replicaReport builds the report of an open replica.
func (mon *Monitor) replicaReport(c *replica.Replica) ReplicaReport {
	pos := c.State.Position()
	report := ReplicaReport{Revision: pos.Revision, Format: pos.Format, Language: pos.Language, Incarnation: pos.Incarnation, Schema: pos.Schema, Access: pos.Access, AccessPrint: pos.AccessPrint, Keys: pos.KeyWindowMillis / 1000, TimeAhead: mon.ahead(c).Milliseconds(), Change: c.SchemaChange(), Receiving: c.ReceivingSnapshot()}
	if leader, term, ok := c.Log.Leader(); ok {
		report.Leader, report.Term = leader.String(), term
	}
	if p, _ := mon.Catalog.Current().Replica(c.Group, mon.Self.ID); p.Kind == catalog.KindStandby {
		report.TimeMillis = pos.NowMillis
	}
	report.Retiring, report.Retired = c.Retiring()
	report.Fault, report.CatchingUp = c.State.Fault(), !c.CaughtUp()
	if report.CatchingUp {
		report.ReceivedBytes = c.Log.StateReceived()
	}
	mon.reportChecks(c, &report)
	if subjects, ok := mon.Hooks.(subjectHooks); ok {
		subjects.CompleteReplicaReport(c, &report)
	}
	report.SizeBytes, report.ApplyRate = replica.Local[pace](c).measure(c, pos.Revision)
	return report
}

// divergedReport builds the report of a replica that is being replaced.
func (mon *Monitor) divergedReport(e *datadir.Evidence) ReplicaReport {
	return ReplicaReport{Replica: e.Replica, Diverged: mon.Replicas.Divergence(e), Stopped: mon.Replicas.Stopped(e)}
}

// groupReport returns one group's part of ReportOf, without building the parts of all others. ok is
// false if the node is silent or reports no such replica.
func (mon *Monitor) groupReport(id txlog.NodeID, group string) (report ReplicaReport, ok bool) {
	if id != mon.Self.ID {
		r, heard := mon.PeerReport(id)
		report, ok = r.Groups[group]
		return report, heard && ok
	}
	if e := mon.Replicas.AllRebuilding()[group]; e != nil {
		return mon.divergedReport(e), true
	}
	if replicaID, ok := mon.Replicas.Witnesses()[group]; ok {
		return ReplicaReport{Replica: replicaID, Witness: true}, true
	}
	if c := mon.Replicas.Get(group); c != nil && !mon.superseded(c) {
		return mon.replicaReport(c), true
	}
	return report, false
}

// reportChecks adds the replica's membership and the results of comparing its digests.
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

// ReportOf is like PeerReport, but also works for this node.
func (mon *Monitor) ReportOf(id txlog.NodeID) (NodeReport, bool) {
	if id == mon.Self.ID {
		return mon.OwnReport(), true
	}
	return mon.PeerReport(id)
}

// pace is a periodic measurement of a replica's size and speed.
type pace struct {
	mu       sync.Mutex
	at       time.Time
	revision uint64
	rate     float64 // revisions per second
	bytes    int64
	sized    time.Time // when bytes was measured
}

func (p *pace) measure(c *replica.Replica, revision uint64) (bytes int64, rate float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.at) >= paceEvery {
		if !p.at.IsZero() && revision >= p.revision {
			p.rate = math.Round(float64(revision-p.revision) / now.Sub(p.at).Seconds())
		}
		if revision != p.revision || now.Sub(p.sized) >= idleSizeEvery {
			p.sized, p.bytes = now, int64(c.State.DiskBytes())
		}
		p.at, p.revision = now, revision
	}
	return p.bytes, p.rate
}

// TaskReport is a task in the primary's report.
type TaskReport struct {
	Task   string       `json:"task"`
	Holder txlog.NodeID `json:"holder"`
	Epoch  uint64       `json:"epoch"`
	Since  int64        `json:"since_ms"`
	Reason string       `json:"reason"`
	Why    string       `json:"why,omitempty"`
}

// ReportTasks converts up to reportedTasks tasks for a report.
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
