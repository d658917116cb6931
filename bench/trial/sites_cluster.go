package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/wire"
	"lockstep/router/api"
	"lockstep/router/client"
)

const (
	// siteChangeTime limits a change of sites, plus a second for each slowestCopyBytes of data.
	siteChangeTime   = 3 * time.Minute
	slowestCopyBytes = 1 << 20
	// siteStatusEvery is the interval of asking for the sites' status, which is too costly to poll.
	siteStatusEvery = 200 * time.Millisecond
	// siteReportTime is how long votes may take after a change. It doesn't wait for a node that seems away.
	siteReportTime = 30 * time.Second
	// siteTask is the task that must follow the active site.
	siteTask = "ferry"
)

// sitesSchema is trialSchema with a table for data that only has to be copied.
func sitesSchema() string {
	return strings.Replace(trialSchema, "\nprocedures:\n", `
  ballast:
    columns:
      id:   {type: int}
      text: {type: string}
    key: [id]

procedures:
  store:
    params: {id: int, text: string}
    steps:
      - insert: {table: ballast, row: {id: "params.id", text: "params.text"}}
`, 1)
}

// site is one half of the cluster.
type site struct {
	name  string
	nodes []*cluster.Node
}

func (s site) has(node string) bool {
	return slices.ContainsFunc(s.nodes, func(n *cluster.Node) bool { return n.Name == node })
}

// twoSites is the state of one scenario. At first, east is active and the clients use only its nodes.
type twoSites struct {
	*SitesConfig
	cluster    *cluster.Cluster
	east, west site
	figures
}

func newTwoSites(ctx context.Context, cfg *SitesConfig, c *cluster.Cluster) (*twoSites, error) {
	all, names := c.Nodes(), cfg.Cluster.Sites
	s := &twoSites{SitesConfig: cfg, cluster: c, east: site{names[0], all[:len(all)/2]}, west: site{names[1], all[len(all)/2:]}}
	s.connect()
	if err := c.Use(s.east.nodes...); err != nil {
		return nil, err
	}
	s.Progress("making west the standby")
	err := s.order(ctx, "making west the standby", func(ctx context.Context) (json.RawMessage, error) {
		return c.Client().SetStandby(ctx, s.west.name, true)
	})
	return s, err
}

func (s *twoSites) connect() { s.between(wire.Condition{Delay: s.RoundTrip / 2}) }
func (s *twoSites) cut()     { s.between(wire.Condition{Cut: true}) }

// between sets all links between the sites.
func (s *twoSites) between(c wire.Condition) {
	half := len(s.east.nodes)
	for a := 1; a <= half; a++ {
		for b := half + 1; b <= 2*half; b++ {
			s.cluster.Wire().Between(a, b, c)
		}
	}
}

// moveClients puts the other site a round trip away from this process. Before, it is close to both.
func (s *twoSites) moveClients(to site) {
	for i, n := range s.cluster.Nodes() {
		var c wire.Condition
		if !to.has(n.Name) {
			c.Delay = s.RoundTrip / 2
		}
		s.cluster.Wire().Between(wire.Outside, i+1, c)
	}
}

// pass lets the time of a measurement pass.
func (s *twoSites) pass(ctx context.Context, what string) error {
	s.Progress(what)
	await.Sleep(ctx, s.Time)
	return context.Cause(ctx)
}

func (s *twoSites) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, siteChangeTime+time.Duration(s.DataBytes/slowestCopyBytes)*time.Second)
}

// order repeats an operator's request until its change is complete, as the commands do.
func (s *twoSites) order(ctx context.Context, what string, request func(context.Context) (json.RawMessage, error)) error {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	for {
		_, err := request(ctx)
		if err == nil {
			return nil
		}
		if !temporary(err) && !client.HasCode(err, "node_unavailable") || !await.Sleep(ctx, siteStatusEvery) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

func siteStatus(ctx context.Context, cl *client.Client) (status api.SiteStatus, err error) {
	doc, err := cl.Sites(ctx)
	if err != nil {
		return status, fmt.Errorf("reading the sites: %w", err)
	}
	return status, json.Unmarshal(doc, &status)
}

// awaitStandby waits until every node of the standby has a copy of every group, and nothing is pending.
func (s *twoSites) awaitStandby(ctx context.Context) error {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	return await.Until(ctx, "the standby has caught up", func(ctx context.Context) error {
		if err := s.cluster.Fault(); err != nil {
			return err
		}
		status, err := siteStatus(ctx, s.cluster.Client())
		if err != nil {
			return err
		}
		for _, g := range status.Groups {
			if g.Copies < len(s.west.nodes) {
				status.Pending = append(status.Pending, fmt.Sprintf("group %s has %d copies there", g.Group, g.Copies))
			}
		}
		if len(status.Pending) == 0 {
			return nil
		}
		s.Progress("waiting for the standby: " + status.Pending[0])
		await.Sleep(ctx, siteStatusEvery)
		return fmt.Errorf("pending: %s", strings.Join(status.Pending, "; "))
	})
}

// awaitHolder waits until a node of the site holds the task.
func (s *twoSites) awaitHolder(ctx context.Context, at site) (task *client.Task, err error) {
	err = harness.Await(ctx, cluster.Patience, "site "+at.name+" holds the task", func(ctx context.Context) (err error) {
		if task, err = s.cluster.Client().Task(ctx, s.cluster.Group, siteTask); err == nil && !at.has(task.Holder) {
			err = fmt.Errorf("its holder is %q: %s", task.Holder, task.Why)
		}
		return err
	})
	return task, err
}

// checkVotes checks that all nodes of the site, and no others, vote in each group and in the catalog.
func (s *twoSites) checkVotes(ctx context.Context, at site, when string, f *check.Finding) error {
	for began := time.Now(); ; await.Sleep(ctx, siteStatusEvery) {
		status, err := s.cluster.Client().Status(ctx)
		if err != nil {
			return fmt.Errorf("reading the cluster's status: %w", err)
		}
		var rest struct{ Catalog api.CatalogStatus }
		if err := json.Unmarshal(status.Raw, &rest); err != nil {
			return fmt.Errorf("reading the catalog's voters: %w", err)
		}
		wrong := at.wrongVotes(status.Groups, rest.Catalog.Voters)
		if len(wrong) == 0 || time.Since(began) > siteReportTime {
			for _, one := range wrong {
				f.Add("%s, %s", when, one)
			}
			return nil
		}
	}
}

// wrongVotes describes the groups, and the catalog, whose voters aren't exactly the site's nodes.
func (s site) wrongVotes(groups []client.GroupStatus, catalog []string) (wrong []string) {
	compare := func(what string, voters []string) {
		if len(voters) != len(s.nodes) || slices.ContainsFunc(voters, func(n string) bool { return !s.has(n) }) {
			wrong = append(wrong, fmt.Sprintf("the voters of %s are %v, and not the nodes of %s", what, voters, s.name))
		}
	}
	compare("the catalog", catalog)
	for _, g := range groups {
		var voters []string
		for _, p := range g.Partitions {
			if p.Votes {
				voters = append(voters, p.Node)
			}
		}
		compare("group "+g.Name, voters)
	}
	return wrong
}

// checkAllCopies checks that every node has a copy of each group, and that they are equal.
func (s *twoSites) checkAllCopies(ctx context.Context, groups ...string) (check.Result, error) {
	if err := s.awaitStandby(ctx); err != nil {
		return check.Result{}, err
	}
	s.Progress("comparing the copies")
	var f check.Finding
	nodes := len(s.cluster.Nodes())
	for _, group := range groups {
		v, err := s.cluster.Client().Verify(ctx, group, cluster.StartTime)
		if err != nil {
			return check.Result{}, fmt.Errorf("comparing the copies of %s: %w", group, err)
		}
		if len(v.Partitions) != nodes {
			f.Add("group %s has %d copies", group, len(v.Partitions))
		}
		for _, anomaly := range cluster.CheckDigests(v).Anomalies {
			f.Add("group %s: %s", group, anomaly)
		}
	}
	return f.Result("sites_equal", "the digests of %d copies of %d groups", nodes, len(groups)), nil
}
