package subject

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/monitor"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
)

// Subject is one service of a node. Set Name, and only the other fields that it needs.
type Subject struct {
	// Name is the manual's word for it. Use a plural, because a refusal says "NAME need format 8".
	Name string
	// Since is its first format. Until the cluster has that, its Routes refuse every request, unless
	// ChecksFormat leaves that to their handlers.
	Since        uint32
	ChecksFormat bool

	Routes     []router.Route
	Questions  Questions
	Collectors []prometheus.Collector

	// ByItself and Holder have its background work. The list holds that back while a restored cluster is paused.
	ByItself Steps
	Holder   Holder

	// DespitePause says why Run, OnReplica, OnCatalog and Holder.WhilePaused may work during that pause.
	// A row with any of them must have it.
	DespitePause string
	// Run works in its own goroutine until the node stops.
	Run func()
	// OnReplica does the same for each replica that opens, and also ends when that closes.
	OnReplica func(*replica.Replica)
	// OnCatalog gets each new revision of the catalog. It must not block.
	OnCatalog func(*catalog.Catalog)

	// These add to what heartbeats say of the node, of each replica, and of those that it leads. They
	// are called often and concurrently. They must neither block nor ask the monitor for this report.
	Report        func(*monitor.NodeReport)
	ReplicaReport func(*replica.Replica, *monitor.ReplicaReport)
	PrimaryReport func(*replica.Replica, *monitor.ReplicaReport)

	// Troubles follow the monitor's own. It runs on the node that is asked, and never waits for another.
	Troubles func(Cluster) []api.Trouble
}

// Cluster is what one node knows of all nodes.
type Cluster struct {
	Status  *api.ClusterStatus
	Catalog *catalog.Catalog
	// Reports come from this node and all others that answer, in the catalog's order. Don't change them.
	Reports []monitor.NodeReport
}

// Questions are those of other nodes, by remote.Question.Op. Other versions ask them too, so their
// names never change.
type Questions map[string]Answerer

// Answerer returns an answer that is sent as JSON, or refuses with an *api.Problem.
type Answerer func(context.Context, remote.Question) (any, error)

// Holder is a subject's part in the tasks that are assigned to this node. Each function may be nil.
type Holder struct {
	// Hold brings its work in line with the assignments and the catalog. One goroutine calls it after
	// each change and once a second, until the node drains.
	Hold func()
	// WhilePaused is called instead of Hold while a restored cluster is paused.
	WhilePaused func()
	// Defines reports whether it has a task that the catalog lacks. Otherwise the primary unassigns that
	// task as deleted. The answer may be maxAge old.
	Defines func(c *replica.Replica, task string, maxAge time.Duration) bool
	// States describes its tasks, and Failing those that can't run. Failures lists the tasks that
	// should avoid this node.
	States, Failing func() []tasks.State
	Failures        func() []tasks.Failure
	// Assigned returns the keys and epochs of the tasks that a stopping node releases.
	Assigned func() []tasks.Held
	// Interrupt ends the work that gets no time to finish. After all holders have done that, Stop ends
	// the rest, gracefully until the context ends. Both may be called again.
	Interrupt func()
	Stop      func(context.Context)
}

// List has subjects in the order in which they are called, and in which equally severe troubles appear.
type List []Subject

// Answerer returns nil if no subject knows the question.
func (l List) Answerer(op string) Answerer {
	for _, s := range l {
		if answer := s.Questions[op]; answer != nil {
			return answer
		}
	}
	return nil
}

// Holders returns the workload's part of the list.
func (l List) Holders() (all []Holder) {
	for _, s := range l {
		all = append(all, s.Holder)
	}
	return all
}

// Routes returns the routes of all subjects. current returns the catalog, which has the cluster's format.
func (l List) Routes(current func() *catalog.Catalog) (all []router.Route) {
	for _, s := range l {
		for _, r := range s.Routes {
			if s.Since != 0 && !s.ChecksFormat {
				r.Methods = s.withFormatCheck(r.Methods, current)
			}
			all = append(all, r)
		}
	}
	return all
}

func (s *Subject) withFormatCheck(methods []router.Method, current func() *catalog.Catalog) []router.Method {
	checked := slices.Clone(methods)
	for i, m := range methods {
		checked[i].Serve = func(rq *router.Request) *api.Problem {
			if current().Format < s.Since { // the catalog may be old
				_ = rq.SyncCatalogBriefly()
			}
			cat := current()
			if cat.Version == 0 { // a new cluster is about to get the newest format
				return &api.Problem{Code: "starting", Detail: "this node doesn't have the cluster's catalog yet"}
			}
			if err := upgrade.Check(s.Name+" need", s.Since, cat.Format); err != nil {
				return router.ProblemOf(err)
			}
			return m.Serve(rq)
		}
	}
	return checked
}
