package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// RunMixed starts two nodes and, under load, lets a node of another program join them, such as the
// build for another system. That node gets a copy, becomes the primary, is killed and returns, fills
// a new copy as the primary, and is stopped. The checks are those of RunDay.
func RunMixed(ctx context.Context, cfg DayConfig, other string) (*Day, error) {
	if other == "" {
		return nil, errors.New("name the other program, which the third node runs")
	}
	g := &guest{program: other}
	cfg.nodes = clusterNodes - 1
	cfg.events = []dayEvent{
		{"quiet", quietHour}, {"join", g.join}, {"primary", g.lead}, {"kill", killThePrimary}, {"return", returnFromDeath},
		{"again", g.lead}, {"send", g.send}, {"stop", g.restart},
	}
	return cfg.start(ctx)
}

// guest is the node that runs the other program.
type guest struct {
	program string
	*Node
}

func (g *guest) join(ctx context.Context, d *day) (_ string, err error) {
	if g.Node, err = d.cluster.Grow(ctx, g.program); err != nil {
		return "", err
	}
	return g.Name + " joined and got a copy", d.addCopy(ctx, g.Name)
}

func (g *guest) lead(ctx context.Context, d *day) (string, error) {
	if _, err := d.cluster.request(ctx, "POST", "/v1/groups/"+d.cluster.Group+"/primary", map[string]string{"node": g.Name}); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	defer cancel()
	return g.Name + " is the primary", poll(ctx, g.Name+" is the primary", func(ctx context.Context) error {
		name, err := d.cluster.Primary(ctx)
		if err == nil && name != g.Name {
			err = fmt.Errorf("%s is", name)
		}
		return err
	})
}

// send makes the first node lose its copy and get a new one.
func (g *guest) send(ctx context.Context, d *day) (string, error) {
	first := d.cluster.Nodes()[0].Name
	if _, err := d.cluster.request(ctx, "DELETE", partitionsPath(d.cluster.Group, first), nil); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s got a new copy from %s", first, g.Name), d.addCopy(ctx, first)
}

// restart stops the node and starts it again.
func (g *guest) restart(_ context.Context, d *day) (string, error) {
	if err := g.interrupt(); err != nil {
		return "", err
	}
	return g.Name + " stopped in order and started again", d.cluster.Start(g.Node)
}

// addCopy gives a node a copy of the clients' group.
func (d *day) addCopy(ctx context.Context, node string) error {
	if _, err := d.cluster.request(ctx, "POST", partitionsPath(d.cluster.Group), map[string]string{"node": node}); err != nil {
		return err
	}
	now, err := d.copies(ctx, d.cluster.Group)
	if err == nil && (len(now) != clusterNodes || !slices.Contains(now, node)) {
		err = fmt.Errorf("%s was given a copy, but the copies are on %v", node, now)
	}
	return err
}
