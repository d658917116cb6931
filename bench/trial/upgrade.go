package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"lockstep/bench/cluster"
	"lockstep/engine"
)

// RunUpgrade starts three nodes of an earlier version (Cluster.Binary) and, under load, restarts
// them one by one with a later version (Upgrade), goes back, and upgrades again. Then it raises the
// format version, and makes the same checks as RunDay.
func RunUpgrade(ctx context.Context, cfg DayConfig) (*Day, error) {
	if cfg.Cluster.Binary == "" {
		return nil, errors.New("name the earlier version's program, which the nodes start with")
	}
	var least uint32    // the format of another version is unknown
	first := upgradeAll // and it may lack the command
	if cfg.Upgrade == "" {
		later, err := cluster.FindBinary()
		if err != nil {
			return nil, err
		}
		cfg.Upgrade, least, first = later, engine.NewestFormat, upgradeByCommand
	}
	raise := func(ctx context.Context, d *day) (string, error) { return raiseFormat(ctx, d, least) }
	cfg.nodes = cluster.DefaultNodes
	cfg.events = []dayEvent{{"quiet", doNothing}, {"upgrade", first}, {"back", rollBackAll}, {"again", upgradeAll}, {"format", raise}}
	return cfg.start(ctx)
}

// rollBackAll restarts the nodes one by one with the earlier version.
func rollBackAll(ctx context.Context, d *day) (string, error) {
	later := d.Upgrade
	defer func() { d.Upgrade = later }()
	d.Upgrade = d.Cluster.Binary
	what, err := upgradeAll(ctx, d)
	if err != nil {
		return "", fmt.Errorf("with the earlier version: %w", err)
	}
	return what, nil
}

// raiseFormat makes the cluster write the latest format that all its nodes support. After that, the
// earlier version can't be used again.
func raiseFormat(ctx context.Context, d *day, least uint32) (string, error) {
	var f struct {
		Version, Newest uint32
		Pending         []string
	}
	c := d.cluster.Client()
	doc, err := c.Format(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &f)
	}
	if err == nil && f.Newest > f.Version {
		if doc, err = c.SetFormat(ctx, f.Newest); err == nil {
			err = json.Unmarshal(doc, &f)
		}
	}
	if err != nil {
		return "", fmt.Errorf("raising the format: %w", err)
	}
	if f.Version != f.Newest || len(f.Pending) > 0 {
		return "", fmt.Errorf("raising the format: the cluster has format %d of %d, and these groups have not followed: %v", f.Version, f.Newest, f.Pending)
	}
	if f.Version < least {
		return "", fmt.Errorf("the cluster ends in format %d instead of %d; if %s is not of bench's version, name it as the later program", f.Version, least, d.Upgrade)
	}
	return fmt.Sprintf("the cluster writes format %d", f.Version), d.awaitHealthy(ctx)
}

// RunMixed starts two nodes and, under load, lets a node of another program join them, such as the
// build for another system. That node gets a copy, becomes the primary, is killed and returns, fills
// a new copy as the primary, and is stopped. The checks are those of RunDay.
func RunMixed(ctx context.Context, cfg DayConfig, other string) (*Day, error) {
	if other == "" {
		return nil, errors.New("name the other program, which the third node runs")
	}
	g := &guest{program: other}
	cfg.nodes = cluster.DefaultNodes - 1
	cfg.events = []dayEvent{
		{"quiet", doNothing}, {"join", g.join}, {"primary", g.lead}, {"kill", killThePrimary}, {"return", restartKilled},
		{"again", g.lead}, {"send", g.send}, {"stop", g.restart},
	}
	return cfg.start(ctx)
}

// guest is the node that runs the other program.
type guest struct {
	program string
	*cluster.Node
}

func (g *guest) join(ctx context.Context, d *day) (_ string, err error) {
	if g.Node, err = d.cluster.Grow(ctx, g.program); err != nil {
		return "", err
	}
	return g.Name + " joined and got a copy", d.addCopy(ctx, g.Name)
}

func (g *guest) lead(ctx context.Context, d *day) (string, error) {
	if _, err := d.cluster.Request(ctx, "POST", "/v1/groups/"+d.cluster.Group+"/primary", map[string]string{"node": g.Name}); err != nil {
		return "", err
	}
	return g.Name + " is the primary", d.awaitPrimary(ctx, cluster.HandoverTime, g.Name)
}

// send makes the first node lose its copy and get a new one.
func (g *guest) send(ctx context.Context, d *day) (string, error) {
	first := d.cluster.Nodes()[0].Name
	if _, err := d.cluster.Request(ctx, "DELETE", cluster.PartitionsPath(d.cluster.Group, first), nil); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s got a new copy from %s", first, g.Name), d.addCopy(ctx, first)
}

// restart stops the node and starts it again.
func (g *guest) restart(_ context.Context, d *day) (string, error) {
	if err := g.Interrupt(); err != nil {
		return "", err
	}
	return g.Name + " stopped cleanly and started again", d.cluster.Start(g.Node)
}

// addCopy gives a node a copy of the clients' group.
func (d *day) addCopy(ctx context.Context, node string) error {
	if _, err := d.cluster.Request(ctx, "POST", cluster.PartitionsPath(d.cluster.Group), map[string]string{"node": node}); err != nil {
		return err
	}
	now, err := d.copies(ctx, d.cluster.Group)
	if err == nil && (len(now) != cluster.DefaultNodes || !slices.Contains(now, node)) {
		err = fmt.Errorf("%s was given a copy, but the copies are on %v", node, now)
	}
	return err
}
