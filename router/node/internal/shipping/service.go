package shipping

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/internal/clusterroutes"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/version"
	"lockstep/txlog"
)

const (
	name = "backups of the whole cluster"
	// roundEvery is the time between two rounds. A total loss costs up to two of them.
	roundEvery = time.Second
	// retryAfter follows a scheduled backup that failed.
	retryAfter = time.Minute
	// turnPatience is how long a node may fail before another takes its turn. It stands back for turnRest then.
	turnPatience = time.Minute
	turnRest     = 5 * time.Minute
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
}

// Monitor is implemented by monitor.Monitor.
type Monitor interface {
	GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus
	PeerReport(id txlog.NodeID) (monitor.NodeReport, bool)
}

// Remote is implemented by remote.Caller.
type Remote interface {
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

	mu    sync.Mutex
	state report
}

// Subject returns the service's row. place is nil if the node has none.
func Subject(d Deps, place *backups.Store) subject.Subject {
	s := &Service{Deps: d, place: place}
	row := subject.Subject{
		Name: name, Since: engine.FormatUpkeep,
		Routes:     clusterroutes.Routes(s, d.Restorer),
		Questions:  subject.Questions{opLogEnd: func(ctx context.Context, q remote.Question) (any, error) { return s.localEnd(ctx, q) }},
		Collectors: []prometheus.Collector{newCollector(s)},
		Troubles:   s.troubles,
	}
	if d.Self.Config.BackupCluster != "" {
		row.Run, row.Report = s.run, s.addToReport
	}
	return row
}

// myTurn reports whether this node should write the backup.
func (s *Service) myTurn(started time.Time) bool {
	cat := s.Catalog.Current()
	if cat.Format < engine.FormatUpkeep || cat.Restore.Pauses() {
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
		case !ok && time.Since(started) < 2*roundEvery: // it may be writing
			return false
		}
	}
	return me >= 0 && choose(candidates) == me
}

// choose returns the first candidate that writes already, or else the first of all. One that has failed for
// long comes last, because the cause may be its own. It returns -1 if all are stopping.
func choose(candidates []report) (chosen int) {
	chosen, best := -1, 0
	for i, r := range candidates {
		rank := 3
		switch {
		case r.Stopping:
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

func (s *Service) run() {
	started := time.Now()
	for ; s.Self.Ctx.Err() == nil; process.Sleep(s.Self.Ctx, roundEvery/4) {
		// New nodes that await a restore have the old settings. Their backup would stand beside the wanted one.
		if !s.myTurn(started) || len(s.Catalog.Current().Groups) == 0 {
			continue
		}
		ctx, cancel := context.WithCancel(s.Self.Ctx)
		s.note(func(r *report) { *r = report{Since: s.Self.Clock.Now().UTC()} })
		var watching sync.WaitGroup
		watching.Go(func() {
			for ; ctx.Err() == nil && s.myTurn(started); process.Sleep(ctx, roundEvery/4) {
			}
			cancel()
		})
		for ctx.Err() == nil {
			pause, err := s.write(ctx)
			s.noteError(ctx, err)
			process.Sleep(ctx, pause)
		}
		watching.Wait()
		s.note(func(r *report) { *r = report{failing: r.failing, ended: time.Now()} })
	}
}

// write writes the backup until an error needs a new writer, or once if a schedule is due. It returns
// the pause that should follow.
func (s *Service) write(ctx context.Context) (pause time.Duration, err error) {
	cfg := &s.Self.Config
	w, err := clusterbackup.Open(ctx, clusterbackup.Config{
		Source: s, Place: s.place, Node: cfg.Name, Program: version.String(), Whole: cfg.BackupWhole, Keep: cfg.BackupKeep, MaxAge: cfg.BackupMaxAge,
	})
	if err != nil {
		return 2 * roundEvery, err
	}
	defer w.Close()
	noteReached := func() { s.note(func(r *report) { r.Point = w.Reached() }) }
	noteReached()
	for cfg.BackupCluster == config.Continuous && ctx.Err() == nil {
		began := time.Now()
		err := w.Round(ctx)
		if errors.Is(err, clusterbackup.ErrRecovered) {
			return 0, nil
		}
		s.noteError(ctx, err)
		noteReached()
		process.Sleep(ctx, roundEvery-time.Since(began))
	}
	next, again := policy.NextRun(cfg.BackupCluster, w.Reached())
	due := func() bool { return w.Reached().IsZero() || again && !next.After(s.Self.Clock.Now()) }
	if ctx.Err() != nil || !due() {
		for s.noteError(ctx, nil); ctx.Err() == nil && !due(); {
			process.Sleep(ctx, roundEvery)
		}
		return 0, nil // the next writer sees what another node has saved meanwhile
	}
	p, err := w.Save(ctx)
	if noteReached(); err != nil {
		return retryAfter, err
	}
	s.Self.Log.Info("backed up the cluster", "place", w.Place(), "point", p.Time, "bytes", w.Written.Load())
	return 0, nil
}

func (s *Service) note(change func(*report)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

// noteError logs the first error of a series, unless the turn has ended.
func (s *Service) noteError(ctx context.Context, err error) {
	s.note(func(r *report) {
		if ctx.Err() != nil {
			return
		} else if err == nil {
			r.Error, r.failing = "", time.Time{}
			return
		}
		if r.Error = catalog.Truncate(err.Error(), maxErrorText); r.failing.IsZero() {
			r.failing = time.Now()
			s.Self.Log.Warn("the cluster's backup has failed; retrying", "place", s.place.Place(), "error", err)
		}
	})
}
