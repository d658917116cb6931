package bench

import (
	"context"
	"fmt"
	"strings"

	"lockstep/router/client"
)

// roles counts the available copies of a group by role.
type roles struct {
	data, witnesses int
	unsettled       []string // copies that are neither, with the reason
}

func rolesOf(s *client.Status, group string) (r roles) {
	for _, g := range s.Groups {
		if g.Name != group {
			continue
		}
		for _, p := range g.Partitions {
			switch {
			case p.Status != "available":
				r.unsettled = append(r.unsettled, p.Node+" "+p.Role+" "+p.Status)
			case p.Role == "witness":
				r.witnesses++
			case p.Role == "joining":
				r.unsettled = append(r.unsettled, p.Node+" joining")
			default:
				r.data++
			}
		}
	}
	return r
}

// settle waits until the given numbers of complete copies and of witnesses are available. If whole
// is set, there may be no other copies.
func (d *day) settle(ctx context.Context, data, witnesses int, whole bool) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	goal := fmt.Sprintf("there are %d copies and %d witnesses", data, witnesses)
	return poll(ctx, goal, func(ctx context.Context) error {
		s, err := d.cluster.Client().Status(ctx)
		if err != nil {
			return err
		}
		r := rolesOf(s, d.cluster.Group)
		if r.data != data || r.witnesses != witnesses || whole && len(r.unsettled) > 0 {
			return fmt.Errorf("there are %d and %d; others: %s", r.data, r.witnesses, strings.Join(r.unsettled, ", "))
		}
		return nil
	})
}

// spared waits until the status reports that the group survives the failure of any one member. The
// state of the members isn't enough: a witness that is present may be about to be removed.
func (d *day) spared(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	return poll(ctx, "the group tolerates a failure", func(ctx context.Context) error {
		s, err := d.cluster.Client().Status(ctx)
		if err != nil {
			return err
		}
		for _, g := range s.Groups {
			if g.Name == d.cluster.Group && g.Tolerates != nil && *g.Tolerates < 1 {
				return fmt.Errorf("it tolerates %d, with %+v", *g.Tolerates, g.Partitions)
			}
		}
		return nil
	})
}

// downToTheLastCopy kills one primary after another until one copy is left. Before each kill, a
// witness has replaced the copy killed before. Transactions must continue to commit.
func downToTheLastCopy(ctx context.Context, d *day) (string, error) {
	var names []string
	for killed := 1; killed < clusterNodes; killed++ {
		if err := d.spared(ctx); err != nil {
			return "", err
		}
		n, err := d.cluster.primaryNode(ctx)
		if err != nil {
			return "", err
		}
		d.Progress("night: killing " + n.Name)
		d.cluster.Kill(n)
		d.away, names = append(d.away, n), append(names, n.Name)
		if err := d.settle(ctx, clusterNodes-killed, killed, false); err != nil {
			return "", fmt.Errorf("after %s was killed: %w", n.Name, err)
		}
		if err := d.pool.gaps.awaitCommit(ctx, 0); err != nil {
			return "", fmt.Errorf("after a witness took the place of %s: %w", n.Name, err)
		}
	}
	last, err := d.cluster.Primary(ctx)
	return fmt.Sprintf("%s killed one after the other, witnesses in their places; %s has the last copy", strings.Join(names, ", "), last), err
}

// wholeAgain restarts the killed nodes. The witnesses are then removed.
func wholeAgain(ctx context.Context, d *day) (string, error) {
	what, err := returnFromDeath(ctx, d)
	if err != nil {
		return "", err
	}
	if err := d.settle(ctx, clusterNodes, 0, true); err != nil {
		return "", err
	}
	return what + "; the witnesses are gone", nil
}
