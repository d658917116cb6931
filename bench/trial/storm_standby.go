package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/api"
	"lockstep/router/client"
)

// A storm's own group has a fourth copy, which is usually a standby. So the clients of one node read
// from a copy without a vote. Three copies always vote, because a storm destroys the data of nodes.

// layout is where the copies of the clients' group are.
type layout struct {
	primary          string
	voters, standbys []string
	changing         bool // a copy is being moved or removed
}

func (d *day) layout(ctx context.Context) (l layout, err error) {
	g, err := harness.Group(ctx, d.cluster, d.cluster.Group)
	if err != nil {
		return l, err
	}
	l.primary = g.Primary
	for _, p := range g.Partitions {
		switch {
		case p.Leaving || p.Replaces != "" || p.Kind == api.KindWitness:
			l.changing = true
		case p.Kind == api.KindStandby:
			l.standbys = append(l.standbys, p.Node)
		default:
			l.voters = append(l.voters, p.Node)
		}
	}
	return l, nil
}

// steadyLayout waits until the group has a primary, and earlier changes have ended.
func (d *day) steadyLayout(ctx context.Context) (l layout, err error) {
	err = await.Until(ctx, "the copies of "+d.cluster.Group+" stay where they are", func(ctx context.Context) (err error) {
		if l, err = d.layout(ctx); err == nil && (l.changing || l.primary == "") {
			err = fmt.Errorf("they are %+v", l)
		}
		return err
	})
	return l, err
}

// addStandby adds a standby on the node without a copy, unless all nodes have one.
func (d *day) addStandby(ctx context.Context) error {
	l, err := d.steadyLayout(ctx)
	if err != nil || len(l.voters)+len(l.standbys) == stormNodes {
		return err
	}
	node, err := d.nodeWithoutCopy(ctx)
	if err != nil {
		return err
	}
	_, err = d.cluster.Request(ctx, "POST", cluster.PartitionsPath(d.cluster.Group), client.Partition{Node: node, Kind: api.KindStandby})
	return err
}

// removeFourth removes the standby, or one of four voters.
func (d *day) removeFourth(ctx context.Context) error {
	l, err := d.steadyLayout(ctx)
	all := slices.Concat(l.voters, l.standbys)
	if err != nil || len(all) < stormNodes {
		return err
	}
	_, err = d.cluster.Request(ctx, "DELETE", cluster.PartitionsPath(d.cluster.Group, all[len(all)-1]), nil)
	return err
}

func (d *day) setKind(ctx context.Context, node, kind string) error {
	_, err := d.cluster.Request(ctx, "PATCH", cluster.PartitionsPath(d.cluster.Group, node), api.PartitionChange{Kind: kind})
	return err
}

// ensureStandby adds a standby, or takes the vote from one of four voters.
func (d *day) ensureStandby(ctx context.Context) error {
	l, err := d.steadyLayout(ctx)
	if err != nil || len(l.standbys) > 0 {
		return err
	}
	if len(l.voters) < stormNodes {
		return d.addStandby(ctx)
	}
	return d.setKind(ctx, l.voters[0], api.KindStandby)
}

// renewStandby replaces the fourth copy with a new standby.
func renewStandby(ctx context.Context, d *day) (string, error) {
	if err := d.removeFourth(ctx); err != nil {
		return "", err
	}
	if err := d.addStandby(ctx); err != nil {
		return "", err
	}
	return d.describeLayout(ctx)
}

// promoteStandby makes all four copies vote.
func promoteStandby(ctx context.Context, d *day) (string, error) {
	if err := d.addStandby(ctx); err != nil {
		return "", err
	}
	// A status may be stale. Asking for every vote proves that they all exist.
	for _, n := range d.cluster.Nodes() {
		if err := d.setKind(ctx, n.Name, api.KindData); err != nil {
			return "", err
		}
	}
	return d.describeLayout(ctx)
}

// demotePrimary makes the primary's copy the standby.
func demotePrimary(ctx context.Context, d *day) (string, error) {
	if _, err := promoteStandby(ctx, d); err != nil {
		return "", err
	}
	primary, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	if err := d.setKind(ctx, primary, api.KindStandby); err != nil {
		return "", err
	}
	return d.describeLayout(ctx)
}

func (d *day) describeLayout(ctx context.Context) (string, error) {
	l, err := d.layout(ctx)
	return fmt.Sprintf("voters %v, standbys %v", l.voters, l.standbys), err
}

// withRoom removes the fourth copy for a stroke that needs a node without one, and adds a standby afterwards.
func withRoom(do strokeFunc) strokeFunc {
	return func(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
		try := func(change func(context.Context) error) error {
			ctx, cancel := context.WithTimeout(ctx, operationTime)
			defer cancel()
			return change(ctx)
		}
		if err := try(s.day.removeFourth); err != nil {
			return nil, s.refused(err), nil
		}
		end, what, err := do(ctx, s, k)
		if err == nil {
			if err := try(s.day.addStandby); err != nil {
				what += "; a new standby was " + s.refused(err)
			}
		}
		return end, what, err
	}
}

// standbyReader writes a row, and then reads it from the standby alone. Linearizable and
// session reads must show the write.
type standbyReader struct {
	day   *day
	cell  string
	value int64
	reads map[string]int // by consistency, in the present phase: before, during or after the faults
	stale check.Finding

	during int // reads from the first wave until the recovery
}

// prepare adds the standby, and reads from it before a stroke can promote it.
func (r *standbyReader) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if err := r.day.addStandby(ctx); err != nil {
		return fmt.Errorf("adding a copy without a vote: %w", err)
	}
	defer func() { clear(r.reads) }() // they say nothing about faults
	return r.readBoth(ctx)
}

// finish reads from a standby after the recovery, because the strokes may have left none for most of
// the storm. work must have ended.
func (r *standbyReader) finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	r.during = r.count()
	clear(r.reads)
	err := r.day.ensureStandby(ctx)
	if err == nil {
		err = r.readBoth(ctx)
	}
	if err != nil {
		r.stale.Add("after the faults: %v", err)
	}
}

// readBoth waits until the standby has answered a read of each consistency.
func (r *standbyReader) readBoth(ctx context.Context) error {
	r.reads = map[string]int{}
	return await.Until(ctx, "the standby answers reads", func(ctx context.Context) error {
		if err := r.round(ctx); err != nil || r.answeredBoth() {
			return err
		}
		return fmt.Errorf("it has answered only %v, or the status shows no standby", r.reads)
	})
}

func (r *standbyReader) answeredBoth() bool {
	return r.reads["linearizable"] > 0 && r.reads["session"] > 0
}
func (r *standbyReader) count() int { return r.reads["linearizable"] + r.reads["session"] }

// work reads until stop closes.
func (r *standbyReader) work(ctx context.Context, stop <-chan struct{}) error {
	return await.Repeat(ctx, stop, func() error {
		if err := unlessTemporary(r.round(ctx)); err != nil {
			return fmt.Errorf("reading from the standby: %w", err)
		}
		return nil
	})
}

func (r *standbyReader) round(ctx context.Context) error {
	c := r.day.cluster
	l, err := r.day.layout(ctx)
	if err != nil || len(l.standbys) == 0 {
		return err
	}
	n, err := c.Node(l.standbys[0])
	if err != nil {
		return err
	}
	standby, err := c.NewClient(client.Config{Servers: []string{n.HTTP}, Timeout: await.ProbeTime})
	if err != nil {
		return err
	}
	defer standby.Close()
	// Each write has its own row, because one with an unknown outcome may arrive late.
	r.value++
	doc := fmt.Appendf(nil, `{"procedure":"write","params":{"id":"%s-%d","value":%[2]d}}`, r.cell, r.value)
	o, err := c.Client().Transact(ctx, c.Group, doc, "")
	if err != nil {
		return err
	}
	how := client.ReadOptions{Consistency: "linearizable"}
	if r.value%2 == 0 {
		how = client.ReadOptions{Consistency: "session", MinRevision: o.Revision}
	}
	raw, revision, err := standby.Row(ctx, c.Group, "cells", []string{fmt.Sprintf("%s-%d", r.cell, r.value)}, how)
	if err != nil && !client.HasCode(err, "not_found") {
		return err
	}
	r.reads[how.Consistency]++
	var row counter
	if err != nil || json.Unmarshal(raw, &row) != nil || row.Value != r.value {
		r.stale.Add("a %s read at %s found %q at revision %d, after %d was written at revision %d", how.Consistency, n.Name, raw, revision, r.value, o.Revision)
	}
	return nil
}

func (r *standbyReader) check() check.Result {
	f := r.stale
	if !r.answeredBoth() {
		f.Add("no standby has answered both kinds of reads after the faults")
	}
	return f.Result("standby_reads_fresh", "%d linearizable and session reads at the node of a copy without a vote during the storm, and %d after it", r.during, r.count())
}
