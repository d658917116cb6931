package shipping

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/internal/clusterroutes"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	name = "backups of the whole cluster"
	// These times are in ticks (Service.ticks). retryAfter follows a scheduled backup that failed.
	retryAfter = 60
	// turnPatience is how long a node may fail or stall before another takes its turn. It stands back for turnRest then.
	turnPatience = 30
	turnRest     = 300
	// reportWait is how long a starting node waits to hear whether another one writes.
	reportWait = 2 * time.Second
	// defaultCheck is the time between two readings of the backup.
	defaultCheck = 24 * time.Hour
)

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Catalog  *catalog.Store
	Replicas *replica.Set
	Monitor  Monitor
	Remote   Remote
	Exporter Exporter
	Restorer clusterroutes.Restorer
	Policies Policies
	Across   Across
	Tasks    Tasks
}

// Policies is implemented by placer.Placer.
type Policies interface {
	PolicySet() *policy.Set
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	LastReports() map[txlog.NodeID]monitor.LastReport
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
	AskGroup(ctx context.Context, group string, q remote.Question, into any) error
}

// Exporter is implemented by export.Exporter.
type Exporter interface {
	ExportRange(ctx context.Context, group string, r api.LogRange) (api.Recording, error)
}

// Service writes the cluster's backup whenever it is this node's turn.
type Service struct {
	Deps
	place *backups.Store // nil without a place for backups

	// writer is nil unless this node writes the backup.
	writer atomic.Pointer[clusterbackup.Writer]

	// Only step uses these.
	started time.Time // when it was first called
	former  report    // the last one of a node whose turn it was

	full   fullOrder
	purges purges
	apart  atomic.Bool               // this node doesn't find the writer's backup in its place
	saved  atomic.Pointer[savedLogs] // nil while all groups have a majority

	mu    sync.Mutex
	state report
}

// New returns the node's Service. place is nil if the node has none.
func New(d Deps, place *backups.Store) *Service {
	return &Service{Deps: d, place: place, purges: purges{byGroup: map[string]*purge{}}}
}

func (s *Service) questions() subject.Questions {
	return subject.Questions{
		opLogEnd:      func(ctx context.Context, q remote.Question) (any, error) { return s.localEnd(ctx, q) },
		opFullBackup:  s.answerFull,
		opAwaitSaved:  s.answerAwaitSaved,
		opPurge:       s.answerPurge,
		opPurgeSingle: func(ctx context.Context, q remote.Question) (any, error) { return s.purgeSingle(ctx, q.Document) },
	}
}

// ExpirySteps remove the backups that deleted groups have made by themselves. They need no backup of the cluster.
func (s *Service) ExpirySteps() subject.Steps {
	if s.place == nil || s.Self.Config.BackupMaxAge == 0 {
		return subject.Steps{}
	}
	return subject.Steps{OnNode: s.expireSingle}
}

// Subject returns the service's row.
func (s *Service) Subject() subject.Subject {
	row := subject.Subject{
		Name: name, Since: engine.FormatUpkeep,
		Routes:     clusterroutes.Routes(s, s.Restorer),
		Questions:  s.questions(),
		Collectors: []prometheus.Collector{newCollector(s)},
		Troubles: func(c subject.Cluster) []api.Trouble {
			return slices.Concat(s.troubles(c), s.lossTroubles(c), s.choiceTroubles(c), placeTroubles(c))
		},
	}
	if s.Self.Config.MayBackUpCluster() {
		row.Report = s.addToReport
		row.ByItself.OnNode = s.step
		row.Run = func() {
			s.Self.Go(s.watchPlace)
			s.watchLosses()
		}
		row.DespitePause = "It only reads the backup, for the status."
	}
	return row
}

// clusterDigits names this cluster in the names of files and folders.
func (s *Service) clusterDigits() string { return s.Dir.Cluster().String()[:16] }

// interval is the time between two rounds. A total loss costs up to two of them.
func (s *Service) interval() time.Duration { return cmp.Or(s.Self.Config.BackupInterval, time.Second) }

// ticks returns a number of seconds, or of intervals if those are shorter.
func (s *Service) ticks(n time.Duration) time.Duration { return n * min(s.interval(), time.Second) }

// myTurn reports whether this node should write the backup.
func (s *Service) myTurn() bool {
	cat := s.Catalog.Current()
	if cat.Format < engine.FormatUpkeep || s.when() == "" {
		return false
	}
	var candidates []report
	me := -1
	for _, row := range cat.Nodes {
		heard, ok := s.Monitor.PeerReport(row.ID)
		switch theirs, has := reportOf(&heard); {
		case cat.Passive(row):
		case row.ID == s.Self.ID:
			me, candidates = len(candidates), append(candidates, s.report())
		case ok && has:
			candidates = append(candidates, theirs)
			if theirs.Current {
				theirs.Point = s.Self.Clock.Now().Add(-currentAge).UTC().Truncate(time.Second)
			}
			if !theirs.Since.IsZero() {
				s.former = theirs
			}
		case !ok && time.Since(s.started) < reportWait: // it may be writing
			return false
		}
	}
	return me >= 0 && choose(candidates) == me
}

// choose returns the first candidate that writes already, or else the first of all. One that has failed for
// long comes last, because the cause may be its own. It returns -1 if none may write.
func choose(candidates []report) (chosen int) {
	encrypted := slices.ContainsFunc(candidates, report.encrypts)
	chosen, best := -1, 0
	for i, r := range candidates {
		rank := 3
		switch {
		case r.Stopping, encrypted && r.Recipients == recipientsUnset:
			continue
		case r.GivesWay && r.Since.IsZero():
			rank = 1
		case r.GivesWay:
			rank = 2
		case !r.Since.IsZero():
			rank = 4
		}
		if rank > best {
			chosen, best = i, rank
		}
	}
	return chosen
}
