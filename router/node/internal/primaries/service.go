package primaries

import (
	"context"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/leadership"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placer"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
)

const (
	// roundEvery is the pause between two plans. After it, every node that still counts has reported the last handovers.
	roundEvery = timing.StaleAfter + time.Second
	// restFactor keeps the plans for very many groups from taking over 2% of a core.
	restFactor = 50
	// planLasts is how long a plan is followed. The rest of it is planned again.
	planLasts = 10 * time.Second
)

// Deps has the other parts that this package uses.
type Deps struct {
	Self       *process.Process
	Catalog    *catalog.Store
	Replicas   *replica.Set
	Monitor    *monitor.Monitor
	Remote     *remote.Caller
	Placer     *placer.Placer
	Leadership *leadership.Leadership
	// Fenced says why this node takes no part in its groups, or returns "".
	Fenced func() string
}

type service struct {
	Deps
	pace pace // only step uses it
}

// Subject returns the service's row.
func Subject(d Deps) subject.Subject {
	s := &service{Deps: d}
	return subject.Subject{
		Name: "spread primaries", Since: engine.FormatSafety,
		Questions: subject.Questions{opSpread: s.answer},
		ByItself:  subject.Steps{OnNode: s.step},
	}
}

// step makes one plan if this node leads the catalog, follows it, and waits for the next round.
func (s *service) step(ctx context.Context, cat *catalog.Catalog) {
	began := time.Now()
	handovers := s.plan(cat, began)
	pause := max(roundEvery, restFactor*time.Since(began))
	for _, h := range handovers {
		if !s.isInCharge(cat) || ctx.Err() != nil || time.Since(began) > planLasts {
			break
		}
		err := s.ask(ctx, cat, h)
		s.pace.tried(time.Now(), h, err == nil)
		if err != nil {
			s.Self.Log.Info("a primary was not handed over to spread the primaries", "group", h.Group, "to", h.To, "reason", err)
		}
	}
	process.Sleep(ctx, pause)
}

func (s *service) isInCharge(cat *catalog.Catalog) bool {
	sys := s.Replicas.System()
	leads := sys != nil && sys.Log.IsLeader() && s.Catalog.PendingRenewal() == nil && s.Fenced() == ""
	return leads && cat.Format >= engine.FormatSafety && !s.Self.Draining.Load() && !s.Self.Config.Overrides.NoSpreading
}

func (s *service) plan(cat *catalog.Catalog, now time.Time) []Handover {
	if !s.isInCharge(cat) || s.Placer.Uncompiled() != "" {
		s.pace = pace{}
		return nil
	}
	serving, leads := s.servingNodes(cat)
	s.pace.observe(now, serving, cat.Revision)
	if !s.pace.isCalm(now) || len(serving) < 2 {
		return nil
	}
	isEven := slices.Max(leads)-slices.Min(leads) <= 1
	if isEven && !cat.HasPins() && len(cat.Policies) == 0 { // the usual cluster spares the look at its groups
		return nil
	}
	var groups []Group
	for _, row := range cat.Groups {
		g, hasPrimary := s.describe(cat, row)
		if !hasPrimary {
			continue
		}
		for _, c := range g.Candidates {
			if !serving[c.Node.Name] || s.pace.isResting(row.Name, c.Node.Name) {
				g.Barred = append(g.Barred, c.Node.Name)
			}
		}
		groups = append(groups, g)
	}
	return Plan(s.Placer.PolicySet(), groups)
}

// servingNodes returns the nodes that could lead, and how many groups each of them does lead.
func (s *service) servingNodes(cat *catalog.Catalog) (serving map[string]bool, leads []int64) {
	serving = map[string]bool{}
	for _, row := range cat.Nodes {
		heard, answers := s.Monitor.CachedReport(row.ID)
		if answers && heard.Status != policy.Draining && row.State == "" && !cat.Passive(row) {
			serving[row.Name] = true
			leads = append(leads, heard.Primaries)
		}
	}
	return serving, leads
}

// describe returns a group as this node sees it.
func (s *service) describe(cat *catalog.Catalog, row catalog.Group) (g Group, hasPrimary bool) {
	in, err := s.Placer.TaskInput(row.Name, policy.TaskPrimary)
	if err != nil || len(in.Holders) == 0 { // the group has just been deleted, or elects
		return g, false
	}
	status := s.Monitor.GroupStatus(cat, row)
	works := status.Status == api.HealthAvailable || status.Status == api.HealthDegraded
	changesCopies := slices.ContainsFunc(status.Partitions, func(p api.PartitionStatus) bool {
		return p.Kind != api.KindStandby && (p.Leaving || p.Role == monitor.RoleJoining && monitor.Works(p))
	})
	lowDisks, _ := s.Monitor.LowDisks(cat, row.Name)
	return Group{Input: &in, Pinned: status.Pinned, Busy: !works || changesCopies || status.SchemaChange != nil, Barred: lowDisks}, true
}
