package erasure

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
)

// The nodes get this much time to clean their files. It is many times what they need without a fault.
const (
	cleaningTime       = 30 * time.Minute
	cleaningTimePerGiB = 5 * time.Minute
)

// catalogWait outlasts an election of the catalog's leader.
const catalogWait = 3 * time.Second

func dueTime(c *replica.Replica, e engine.Erasure) time.Time {
	gibibytes := time.Duration(c.State.DiskBytes() >> 30)
	return timeOf(e.DueMillis).Add(cleaningTime + gibibytes*cleaningTimePerGiB).Truncate(time.Minute)
}

func timeOf(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC().Truncate(time.Second)
}

func (s *Service) serving(group string) (*replica.Replica, error) {
	if c := s.Replicas.Serving(group); c != nil {
		return c, nil
	}
	return nil, &api.Problem{Code: "starting", Group: group, Detail: "this node's copy of the group doesn't serve yet"}
}

// Begin implements erasureroutes.Eraser.
func (s *Service) Begin(ctx context.Context, group string) (api.Erasure, error) {
	c, err := s.serving(group)
	if err == nil {
		err = c.CatchUp(ctx)
	}
	switch {
	case err != nil:
		return api.Erasure{}, err
	case c.State.Compiled() == nil:
		return api.Erasure{}, &api.Problem{Code: "invalid", Group: group, Detail: "the group has no schema yet, so it has deleted nothing"}
	case c.ClusterPaused():
		return api.Erasure{}, pausedProblem(group)
	}
	op, err := s.beginOperation(ctx, c)
	if err != nil {
		return api.Erasure{}, err
	}
	o, err := c.Operate(ctx, op)
	if err != nil {
		return api.Erasure{}, err
	}
	// One step is usually enough, so the answer can say what the erasure waits for. Otherwise the primary goes on.
	if _, step, _ := nextStep(c); step != nil {
		_, _ = c.Operate(ctx, *step)
	}
	described, err := s.describe(ctx, c, o.Revision)
	if err != nil {
		return api.Erasure{}, afterBeginning(err)
	}
	return described, nil
}

func pausedProblem(group string) *api.Problem {
	return &api.Problem{Code: "invalid", Group: group, Detail: "a restored cluster erases nothing while it is paused: run lockstep cluster resume"}
}

// afterBeginning keeps an error from saying that nothing was applied, because the erasure goes on.
func afterBeginning(err error) *api.Problem {
	p := router.ProblemOf(err)
	p.Unknown, p.Detail = true, "the erasure has begun, but its status can't be read: "+p.Detail
	return p
}

// beginOperation returns the operation that begins an erasure, with the places that it must remember.
func (s *Service) beginOperation(ctx context.Context, c *replica.Replica) (program.Typed, error) {
	view, err := c.State.View()
	if err != nil {
		return program.Typed{}, err
	}
	defer view.Close()
	cat := s.Catalog.Current()
	places, err := presentPlaces(ctx, view, cat, c.Group)
	return engine.BeginErasure(beginning{Places: places, LastForkShard: lastForkShard(cat)}.encode()), err
}

// Status implements erasureroutes.Eraser.
func (s *Service) Status(ctx context.Context, group string, revision uint64) (api.Erasure, error) {
	c, err := s.serving(group)
	if err == nil {
		err = c.CatchUp(ctx) // an old state could call an earlier erasure the latest
	}
	if err != nil {
		return api.Erasure{}, err
	}
	return s.describe(ctx, c, revision)
}

// covering returns the first erasure that covers a revision, or the zero one.
func covering(all engine.Erasures, revision uint64) engine.Erasure {
	if revision == 0 {
		return latest(all)
	}
	list := slices.Concat([]engine.Erasure{all.Done}, unfinished(all))
	if i := slices.IndexFunc(list, func(e engine.Erasure) bool { return e.Mark >= revision }); i >= 0 {
		return list[i]
	}
	return engine.Erasure{}
}

func (s *Service) describe(ctx context.Context, c *replica.Replica, revision uint64) (api.Erasure, error) {
	view, err := c.State.View()
	if err != nil {
		return api.Erasure{}, err
	}
	out, e, err := describeState(ctx, view, revision)
	mayRepeat := view.Compiled() != nil && !c.ClusterPaused()
	if g, _ := s.Catalog.Current().Group(c.Group); e.Mark == 0 && mayRepeat && g.Settings().EraseEvery > 0 {
		all, _ := view.Erasures() // describeState has reported its error
		dueMillis := latest(all).BeganMillis + g.Settings().EraseEvery.Milliseconds()
		out.Next = timeOf(max(dueMillis, s.Self.Clock.Now().UnixMilli()))
	}
	view.Close()
	out.Group = c.Group
	if err != nil || e.Mark == 0 {
		return out, err
	}
	if out.Status != api.ErasureDone {
		out.Due = dueTime(c, e)
		out.Overdue = s.Self.Clock.Now().After(out.Due)
	}
	isWhole := s.hasWholeCatalog(ctx)
	cat := s.Catalog.Current()
	forks := forksOf(cat, c.Group, e)
	places, err := placesOf(e, forks.deleted)
	if err != nil {
		return api.Erasure{}, err
	}
	q := question{Group: c.Group, Shard: c.Shard, Erasure: e, DeletedForks: forks.deleted, Originals: originalsOf(cat, c.Group)}
	out.Remains = append(out.Remains, elsewhere(cat, q, forks)...)
	out.Remains = addPlaces(out.Remains, places)
	if !isWhole {
		const advice = "its catalog may be behind, so the list may lack the newest forks, mirrors and nodes: ask again later"
		out.Remains = append(out.Remains, api.Remainder{Kind: api.RemainsUnnamed, Node: s.Self.Config.Name, Do: advice})
	}
	s.addAnswers(ctx, cat, q, &out)
	return out, nil
}

// addAnswers adds what each node says of its part, and the places that it knows.
func (s *Service) addAnswers(ctx context.Context, cat *catalog.Catalog, q question, out *api.Erasure) {
	q.List = true
	for i, a := range s.askAll(ctx, cat, q) {
		node := api.NodeErasure{Node: cat.Nodes[i].Name, Confirmed: a.Confirmed, Detail: a.Detail}
		if out.Status == api.ErasureDone { // a later copy was made of a clean one
			node.Confirmed, node.Detail = true, ""
		}
		if a.isAbsent {
			a.Remains = []api.Remainder{{Kind: api.RemainsOnNode, Node: node.Node, Do: "start it, so that its backups and set-aside data can be listed"}}
		}
		out.Nodes, out.Remains = append(out.Nodes, node), addNew(out.Remains, a.Remains)
	}
}

// hasWholeCatalog waits only briefly, because a status is also wanted while the catalog has no majority.
func (s *Service) hasWholeCatalog(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	return s.Catalog.CatchUp(ctx) == nil
}

// describeState returns what the group itself knows of an erasure.
func describeState(ctx context.Context, view *partition.View, revision uint64) (api.Erasure, engine.Erasure, error) {
	all, err := view.Erasures()
	e := covering(all, revision)
	out := api.Erasure{
		Status: api.ErasureNone, Revision: e.Mark, ErasedRevision: all.Done.Mark, Began: timeOf(e.BeganMillis), Finished: timeOf(e.DoneMillis),
		Nodes: []api.NodeErasure{}, Remains: []api.Remainder{},
		KeepsIDHashes: e.Mark != 0 && view.Position().KeepsUsedIDs(),
	}
	switch {
	case err != nil || e.Mark == 0:
		return out, e, err
	case e.DoneRevision != 0:
		out.Status = api.ErasureDone
	case e.ReadyRevision != 0:
		out.Status = api.ErasureCleaning
	default:
		out.Status = api.ErasureWaiting
		if _, out.WaitsFor, err = view.NextErasureStep(); err != nil {
			return out, e, err
		}
		if len(out.WaitsFor) == 0 {
			out.WaitsFor = []string{"the clearing of old values"}
		}
	}
	inState, err := view.ErasureLeftovers(e, ctx.Done())
	for _, l := range inState {
		out.Remains = append(out.Remains, api.Remainder{Kind: l.Kind, Name: l.Name, Count: l.Count, Until: timeOf(l.UntilMillis)})
	}
	return out, e, err
}

// overdue returns the groups that this node leads, and whether each has an erasure that is late.
func (s *Service) overdue() map[string]bool {
	late := map[string]bool{}
	for _, c := range s.Replicas.All() {
		if due := replica.Local[lead](c).dueMillis.Load(); due != 0 && c.Log.IsLeader() {
			late[c.Group] = s.Self.Clock.Now().UnixMilli() > due
		}
	}
	system, cat := s.Replicas.System(), s.Catalog.Current()
	if system != nil && system.Log.IsLeader() && !cat.Restore.Pauses() {
		for group, e := range cat.UnfinishedErasures() {
			if cat.WasDeleted(group) { // a namesake's primary reports under that name
				late[group] = s.Self.Clock.Now().After(dueOfDeleted(e))
			}
		}
	}
	return late
}

// addToReport lists the groups whose erasure is late.
func (s *Service) addToReport(r *monitor.NodeReport) {
	var groups []string
	for group, isLate := range s.overdue() {
		if isLate {
			groups = append(groups, group)
		}
	}
	if slices.Sort(groups); groups != nil {
		r.Subjects[name], _ = json.Marshal(groups) // strings can't fail
	}
}

func troubles(c subject.Cluster) (all []api.Trouble) {
	for i := range c.Reports {
		var groups []string
		_ = json.Unmarshal(c.Reports[i].Subjects[name], &groups) // most nodes report none
		for _, group := range groups {
			all = append(all, api.Trouble{
				Severity: api.Warning, Group: group, What: fmt.Sprintf("an erasure of %s is overdue", group),
				Affects: "deleted data may still be on disks", Do: fmt.Sprintf("lockstep group erase %s --status", group),
			})
		}
	}
	return all
}

type collector struct{ service *Service }

func (collector) desc() *prometheus.Desc {
	const help = "1 if an erasure of the group should be done by now, and 0 if it still has time. The primary reports it while one is unfinished."
	return prometheus.NewDesc("lockstep_erasure_overdue", help, []string{"group"}, nil)
}

func (c collector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc() }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	for group, isLate := range c.service.overdue() {
		value := 0.0
		if isLate {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(c.desc(), prometheus.GaugeValue, value, group)
	}
}
