package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/settings"
)

const (
	// movesFormat is the first format in which copies move by themselves.
	movesFormat = 9
	// movesPatience limits the time in which no move begins or ends, apart from heal_after.
	movesPatience = 5 * time.Minute
	// movesLookEvery keeps the requests for the status from disturbing the figures.
	movesLookEvery = 500 * time.Millisecond
)

// MovesConfig configures the measurements of groups that heal and balance.
type MovesConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Groups      int            // of the part growth; 0: leave it out
	DataBytes   int64          // of these groups together
	Many        int            // groups of the part many; 0: leave it out
	HealAfter   time.Duration
	Time        time.Duration // of each measurement without moves
	Connections int           // of all groups together
	Accounts    int           // of each group
	Seed        uint64

	// Progress receives messages about the progress. OnGoal receives each figure with a goal as a line
	// when its part has passed. nil: none.
	Progress func(string)
	OnGoal   func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *MovesConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("moves need nodes that bench started itself: leave the servers out")
	case min(c.Groups, c.Many) < 0 || max(c.Groups, c.Many) > client.MaxSeriesCount || c.Groups+c.Many == 0:
		return fmt.Errorf("groups %d, many %d: each must be 0 to %d, and one above 0", c.Groups, c.Many, client.MaxSeriesCount)
	case c.Connections < c.Groups:
		return fmt.Errorf("connections %d: each of the %d groups needs one", c.Connections, c.Groups)
	case c.HealAfter < time.Second || c.HealAfter > time.Hour:
		return fmt.Errorf("heal-after %v: must be 1s to 1h", c.HealAfter)
	case c.Time < shortestFault || c.Time > longestFault:
		return fmt.Errorf("time %v: must be %v to %v", c.Time, shortestFault, longestFault)
	case c.DataBytes < 0 || c.DataBytes > maxSiteBytes:
		return fmt.Errorf("data of %d bytes: must be 0 to %d GiB", c.DataBytes, maxSiteBytes>>30)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Moves is the result of RunMoves. It has no figures if a check failed.
type Moves struct {
	Figures []Figure      `json:"figures,omitempty"`
	Checks  check.Results `json:"checks"`

	record record.Run
}

// movesRun is the state of one part.
type movesRun struct {
	MovesConfig
	figures
	cluster *cluster.Cluster
	course  *record.Course
	lost    *cluster.Node // nil until it is killed
}

// movesPart is a scenario with a cluster of its own.
type movesPart struct {
	name          string
	groups        int
	nodes, joined int // at first, and in the end
	run           func(*movesRun, context.Context) (check.Results, error)
}

// RunMoves measures how copies follow nodes that join and fail. An error of type *check.Error comes with the
// result. After any failure, that part's folder is kept.
func RunMoves(ctx context.Context, cfg MovesConfig) (*Moves, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress, cfg.OnGoal = load.OrDiscard(cfg.Progress), load.OrDiscard(cfg.OnGoal)
	result := &Moves{record: record.New(record.NewCourse(), &cfg.Cluster, cfg.Connections, cfg.Seed,
		"what it does", "transfers while nodes join and one is lost", "heal_after", cfg.HealAfter.String(),
		"data", fmt.Sprintf("%d MiB in %d groups, each with %s", cfg.DataBytes>>20, cfg.Groups, record.Accounts(cfg.Accounts)))}
	for _, part := range []movesPart{
		{"growth", cfg.Groups, cluster.DefaultNodes, 2 * cluster.DefaultNodes, (*movesRun).growth},
		{"many", cfg.Many, manyNodes, manyNodes, (*movesRun).many},
	} {
		if part.groups == 0 {
			continue
		}
		if err := result.add(ctx, cfg, part); err != nil {
			result.Figures = nil
			if !errors.As(err, new(*check.Error)) {
				result = nil
			}
			return result, fmt.Errorf("part %s: %w", part.name, err)
		}
	}
	return result, nil
}

// add runs a part, and adds its checks and figures.
func (r *Moves) add(ctx context.Context, cfg MovesConfig, part movesPart) error {
	m := &movesRun{MovesConfig: cfg, course: r.record.Course}
	m.Progress = func(text string) { cfg.Progress(part.name + ": " + text) }
	nodes := cfg.Cluster
	nodes.Group, nodes.Nodes, nodes.Memory = "", part.nodes, cluster.NodeMemory(part.joined)
	_, err := cluster.With(ctx, nodes, m.Progress, func(ctx context.Context, c *cluster.Cluster) (_ *Moves, err error) {
		m.cluster = c
		if r.record.Version, err = c.Version(ctx); err != nil {
			return nil, err
		}
		moves, err := c.HasFormat(ctx, movesFormat)
		if err != nil {
			return nil, err
		}
		if !moves {
			return nil, fmt.Errorf("%s moves no copies by itself: use a newer version", c.Binary())
		}
		checks, err := part.run(m, ctx)
		if err != nil {
			return nil, errors.Join(err, c.Fault())
		}
		return nil, m.hand(part.name, checks, &r.Checks, &r.Figures, cfg.OnGoal)
	})
	return err
}

// createGroups creates a series that balances, one group after the other, as lockstep apply does.
func (m *movesRun) createGroups(ctx context.Context, count int) (names []string, err error) {
	if err := m.awaitNodes(ctx); err != nil {
		return nil, err
	}
	for i := range count {
		name := client.GroupInSeries(m.Cluster.Group, i)
		m.Progress("creating " + name)
		_, err := m.cluster.Client().CreateGroup(ctx, client.Group{Name: name, Copies: cluster.DefaultNodes, Settings: map[string]any{
			settings.KeyMoves: settings.MovesBalance, settings.KeyHealAfter: m.HealAfter.String(),
		}})
		if err == nil {
			_, err = m.cluster.EnsureGroup(ctx, name, sitesSchema())
		}
		if err != nil {
			return nil, fmt.Errorf("creating %s: %w", name, err)
		}
		names = append(names, name)
	}
	m.cluster.Group = names[0] // a node that joins is ready when it answers for that one
	return names, nil
}

// awaitNodes waits until the nodes hear each other, because only those can be chosen for copies.
func (m *movesRun) awaitNodes(ctx context.Context) error {
	return harness.Await(ctx, cluster.StartTime, "all nodes are available", func(ctx context.Context) error {
		s, err := m.cluster.Client().Status(ctx)
		if err != nil {
			return err
		}
		for _, n := range s.Nodes {
			if n.Status != "available" {
				return fmt.Errorf("%s is %s", n.Name, n.Status)
			}
		}
		return nil
	})
}

// killLeader kills the catalog's leader for good. It decides on moves, so its loss is the hardest.
func (m *movesRun) killLeader(ctx context.Context) error {
	moves, err := listMoves(ctx, m.cluster)
	if err != nil {
		return err
	}
	if m.lost, err = m.cluster.Node(moves.Seen); err != nil {
		return err
	}
	if err := m.cluster.Use(m.living()...); err != nil {
		return err
	}
	m.cluster.Kill(m.lost)
	m.course.Note(report.Event{What: m.lost.Name + " is killed", Fault: true}, time.Now(), time.Now())
	return nil
}

func (m *movesRun) living() []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(m.cluster.Nodes()), func(n *cluster.Node) bool { return n == m.lost })
}

func listMoves(ctx context.Context, c *cluster.Cluster) (moves api.Moves, err error) {
	doc, err := c.Client().Moves(ctx)
	if err == nil {
		err = client.Unmarshal(doc, &moves)
	}
	return moves, err
}

// awaitMoves waits without a command until the status meets a goal. It gives up if the copies stay where they are.
func (m *movesRun) awaitMoves(ctx context.Context, goal string, reached func(*client.Status) error) error {
	places, changed := "", time.Now()
	for await.Sleep(ctx, movesLookEvery) {
		s, err := m.cluster.Client().Status(ctx)
		if err == nil {
			if now := placesOf(s); now != places {
				places, changed = now, time.Now()
			}
			err = reached(s)
		}
		if err == nil {
			return nil
		}
		if time.Since(changed) > m.HealAfter+movesPatience {
			return fmt.Errorf("no copy has moved for %v while waiting until %s: %w", movesPatience, goal, err)
		}
		m.Progress(fmt.Sprintf("waiting until %s: %v", goal, err))
	}
	return context.Cause(ctx)
}

// awaitFirstMove waits until the copies are no longer in these places, or need no move.
func (m *movesRun) awaitFirstMove(ctx context.Context, before string) error {
	return m.awaitMoves(ctx, "a copy moves", func(s *client.Status) error {
		if placesOf(s) == before && m.isEven(s) != nil {
			return errors.New("none does yet")
		}
		return nil
	})
}

func placesOf(s *client.Status) string {
	var b strings.Builder
	for _, g := range s.Groups {
		for _, p := range g.Partitions {
			fmt.Fprintln(&b, g.Name, p.Node)
		}
	}
	return b.String()
}

// isHealed returns nil if each group has its three copies on living nodes, and tolerates a failure.
func (m *movesRun) isHealed(s *client.Status) error {
	isLost := func(p client.PartitionStatus) bool { return m.lost != nil && p.Node == m.lost.Name }
	amiss := 0
	for _, g := range s.Groups {
		tolerates := g.Tolerates != nil && *g.Tolerates > 0
		if !tolerates || len(g.Partitions) != cluster.DefaultNodes || slices.ContainsFunc(g.Partitions, isLost) {
			amiss++
		}
	}
	if amiss > 0 {
		return fmt.Errorf("%d of %d groups are moving, or lack a copy", amiss, len(s.Groups))
	}
	return nil
}

// isEven returns nil if all is healed, no move is left, and each living node is within one copy of its share.
func (m *movesRun) isEven(s *client.Status) error {
	counts := m.copiesByNode(s)
	share := float64(cluster.DefaultNodes*len(s.Groups)) / float64(len(counts))
	isUneven := float64(slices.Max(counts)) > share+1 || float64(slices.Min(counts)) < share-1
	if isUneven || slices.ContainsFunc(s.Moves, func(m client.Move) bool { return !m.Rests }) {
		return fmt.Errorf("the nodes have %v copies", counts)
	}
	return m.isHealed(s)
}

func (m *movesRun) copiesByNode(s *client.Status) (counts []int) {
	places := placesOf(s)
	for _, n := range m.living() {
		counts = append(counts, strings.Count(places, " "+n.Name+"\n"))
	}
	return counts
}

// checkPlaces looks once more after the other checks, so it also notices a move that has begun since.
func (m *movesRun) checkPlaces(ctx context.Context) (check.Result, error) {
	s, err := m.cluster.Client().Status(ctx)
	if err != nil {
		return check.Result{}, err
	}
	var f check.Finding
	if err := m.isEven(s); err != nil {
		f.Add("%v; the moves are %+v", err, s.Moves)
	}
	return f.Result("copies_even", "every group tolerates a failure, and the nodes have %v copies", m.copiesByNode(s)), nil
}

// Report shows the figures, and those with a goal once more.
func (r *Moves) Report(ctx context.Context) report.Result {
	return withGoals(r.record.Report(ctx, "moves", r.Checks), r.Figures)
}
