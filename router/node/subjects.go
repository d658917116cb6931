package node

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/across"
	"lockstep/router/node/certs"
	"lockstep/router/node/due"
	"lockstep/router/node/internal/erasure"
	"lockstep/router/node/internal/primaries"
	"lockstep/router/node/internal/salvage"
	"lockstep/router/node/internal/shipping"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/join"
	"lockstep/router/node/monitor"
	"lockstep/router/node/remote"
	"lockstep/router/node/repair"
	"lockstep/router/node/replica"
	"lockstep/router/node/timers"
	"lockstep/router/node/topics"
	timerroutes "lockstep/router/routes/timers"
	topicroutes "lockstep/router/routes/topics"
)

// listSubjects returns the services of a node whose parts exist. A new one goes last.
func (n *Node) listSubjects() subject.List {
	n.shipping = shipping.New(shipping.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote, Exporter: n.exporter, Restorer: n.backups,
		Policies: n.placer, Across: n.across, Tasks: n.workload,
	}, n.backups.Place())
	n.erasures = erasure.New(erasure.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Remote: n.remote, Backups: n.backups, Former: n.reconciler,
	})
	n.placer.TracesOf = n.erasures.TracesOf
	return append(n.workload.Subjects(), // tasks, jobs, push, deployments and mirrors
		n.placementSubject(),
		n.backupSubject(),
		n.siteSubject(),
		n.acrossSubject(),
		n.topicSubject(),
		n.timerSubject(),
		n.fileSubject(),
		n.callSubject(),
		n.shipping.Subject(),
		n.guard.Subject(),
		n.check.Subject(),
		dropSubject(),
		n.mover.Subject(),
		tickSubject(),
		n.erasures.Subject(),
		n.authority.RoleSubject(),
		n.certs.Subject(certs.Cluster{Catalog: n.catalog, Admin: n.admin, Monitor: n.monitor, Remote: n.remote}),
		n.authority.LeaseSubject(),
		n.quotaSubject(),
		n.diskSubject(),
		erasure.Leftovers{Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Policies: n.placer}.Subject(),
		primaries.Subject(primaries.Deps{
			Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote, Placer: n.placer,
			Leadership: n.leadership, Fenced: n.sites.Fenced,
		}),
	)
}

func (n *Node) placementSubject() subject.Subject {
	return subject.Subject{
		Name: "policies",
		Questions: subject.Questions{
			"history": func(_ context.Context, q remote.Question) (any, error) {
				return n.supervisor.AnswerHistory(q)
			},
			"explain": func(ctx context.Context, q remote.Question) (any, error) {
				return n.placer.ExplainLocal(ctx, []byte(q.Document))
			},
		},
		Report:        n.joiner.ReportLabels,
		PrimaryReport: n.placer.AddToReport,
		Troubles: func(c subject.Cluster) []api.Trouble {
			return append(n.placer.Troubles(c.Catalog), join.LabelTroubles(c.Reports)...)
		},
	}
}

func (n *Node) backupSubject() subject.Subject {
	return subject.Subject{
		Name:     "backups",
		ByItself: n.shipping.ExpirySteps(),
		Questions: subject.Questions{
			"backups": func(ctx context.Context, q remote.Question) (any, error) {
				return n.backups.ListLocal(ctx, q.Group), nil
			},
			"backup": func(ctx context.Context, q remote.Question) (any, error) {
				return n.backups.CheckLocal(ctx, q.Document)
			},
		},
	}
}

// siteSubject lacks the fence and its troubles. Those calls are explicit, because their order matters.
func (n *Node) siteSubject() subject.Subject {
	return subject.Subject{
		Name: "sites", Since: engine.FormatGuards,
		Questions:    subject.Questions{salvage.Op: n.salvager.Answer},
		Collectors:   []prometheus.Collector{n.sites.Collector()},
		Run:          n.salvager.Run,
		DespitePause: "It keeps account of set-aside data, which a paused cluster can have too.",
		Report: func(r *monitor.NodeReport) {
			n.sites.AddToReport(r)
			n.salvager.AddToReport(r)
		},
	}
}

func (n *Node) acrossSubject() subject.Subject {
	return subject.Subject{
		Name: "transactions across groups", Since: engine.FormatServices,
		Questions: subject.Questions{
			repair.OpManifests:  n.repairer.Answer,
			repair.OpUnfinished: n.repairer.Answer,
			repair.OpOutvoted:   n.repairer.Answer,
			repair.OpExecutions: n.repairer.Answer,
		},
		Run:          n.across.Maintain,
		OnReplica:    n.repairer.Watch,
		DespitePause: "It finishes what clients have begun. Their rows would stay locked otherwise.",
		PrimaryReport: func(c *replica.Replica, r *monitor.ReplicaReport) {
			r.Doubts = across.InDoubt(n.self, c)
			repair.AddToReport(c, &r.Doubts)
		},
	}
}

func (n *Node) topicSubject() subject.Subject {
	return subject.Subject{
		Name: "topics", Since: engine.FormatServices, ChecksFormat: true,
		Routes:     topicroutes.Routes(),
		Collectors: []prometheus.Collector{topics.Collector(n.replicas.All, n.self.Clock.Now)},
		ByItself:   n.whenDue(topics.Housekeeping),
		PrimaryReport: func(c *replica.Replica, r *monitor.ReplicaReport) {
			r.TopicTroubles = topics.Troubles(n.self, c)
		},
	}
}

func (n *Node) timerSubject() subject.Subject {
	return subject.Subject{
		Name: "timers", Since: engine.FormatTimers, ChecksFormat: true,
		Routes:       timerroutes.Routes(),
		Collectors:   []prometheus.Collector{timers.Collector(n.self, n.replicas.All)},
		OnReplica:    func(c *replica.Replica) { timers.Run(n.self, n.catalog, c) },
		DespitePause: "Rows still expire. They share one plan with schedules and delayed calls, so the loop itself leaves those out.",
		PrimaryReport: func(c *replica.Replica, r *monitor.ReplicaReport) {
			r.TimerTroubles = append(timers.Troubles(n.self, c), c.ZoneTroubles()...)
		},
	}
}

// fileSubject has no routes, because the router serves files itself.
func (n *Node) fileSubject() subject.Subject {
	return subject.Subject{
		Name: "files", Since: engine.FormatFiles,
		ByItself: n.whenDue(replica.FileHousekeeping),
	}
}

// dropSubject purges dropped tables and columns when their day is over. A cluster may have been restored for one of them.
func dropSubject() subject.Subject {
	type state struct{ watch *replica.DropWatch } // only the replica's one loop uses it
	step := func(c *replica.Replica) error {
		s := replica.Local[state](c)
		if s.watch == nil {
			s.watch = c.WatchDrops()
		}
		return s.watch.Step()
	}
	return subject.Subject{Name: "drops", ByItself: subject.Steps{OnPrimary: step}}
}

// tickSubject lets the past of quiet groups end. A cluster may have been restored for that past.
func tickSubject() subject.Subject {
	type state struct{ ticker *replica.Ticker } // only the replica's one loop uses it
	step := func(c *replica.Replica) error {
		s := replica.Local[state](c)
		if s.ticker == nil {
			s.ticker = c.NewTicker()
		}
		return s.ticker.Step()
	}
	return subject.Subject{Name: "ticks", Since: engine.FormatTenants, ByItself: subject.Steps{OnPrimary: step}}
}

// whenDue returns the steps with which each primary follows a schedule.
func (n *Node) whenDue(next due.Schedule) subject.Steps {
	return subject.Steps{OnPrimary: func(c *replica.Replica) error { return due.Step(n.self, c, next) }}
}
