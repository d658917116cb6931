package speed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
)

// copyTime limits building a new copy.
const copyTime = 30 * time.Minute

// NewCopyConfig configures a run that adds a copy to a group with much data under load.
type NewCopyConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Records     int            // number of records of 1 kB, all of which the new copy needs
	Connections int            // connections that read and update records meanwhile
	Before      time.Duration  // duration of the measurement without the new copy
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *NewCopyConfig) Validate() error {
	if len(c.Cluster.Servers) > 0 {
		return errors.New("the new copy needs a node that bench started itself: leave the servers out")
	}
	usual, err := c.usual()
	if err != nil {
		return err
	}
	return usual.Validate()
}

// usual returns the workload.
func (c *NewCopyConfig) usual() (ThroughputConfig, error) {
	t := ThroughputConfig{
		Cluster: c.Cluster, Workload: "ycsb-a", Connections: c.Connections, Batch: 1, Size: c.Records,
		Duration: c.Before, Seed: c.Seed, Progress: c.Progress,
	}
	t.Cluster.Nodes, t.Cluster.Copies = cluster.DefaultNodes+1, cluster.DefaultNodes
	return t, t.complete()
}

// NewCopy is the result of RunNewCopy. It has no figures if a check failed. A gap is the longest
// time between two successive commits seen by any client.
type NewCopy struct {
	Records     int              `json:"records"`
	Connections int              `json:"connections"`
	Seconds     *float64         `json:"seconds,omitempty"`            // until the copy is complete and votes
	PerSecond   *float64         `json:"updates_per_second,omitempty"` // committed meanwhile
	Before      *float64         `json:"updates_per_second_before,omitempty"`
	Ratio       *float64         `json:"ratio_to_before,omitempty"`
	Gap         *float64         `json:"gap_ms,omitempty"` // meanwhile
	GapBefore   *float64         `json:"gap_before_ms,omitempty"`
	Errors      map[string]int64 `json:"errors"` // answers that were no outcome, by code
	Checks      check.Results    `json:"checks"`

	record record.Run
}

// RunNewCopy starts the cluster, measures and checks. An error of type *check.Error comes with the
// result; the cluster's folder is then kept.
func RunNewCopy(ctx context.Context, cfg NewCopyConfig) (*NewCopy, error) {
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	usual, err := cfg.usual()
	if err != nil {
		return nil, err
	}
	bare := usual.Cluster
	bare.Group = "" // created below, with its schema
	return cluster.With(ctx, bare, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (*NewCopy, error) {
		return cfg.measure(ctx, c, &usual)
	})
}

func (cfg *NewCopyConfig) measure(ctx context.Context, c *cluster.Cluster, usual *ThroughputConfig) (*NewCopy, error) {
	f := &workloadRun{cluster: c}
	defer f.Close()
	if err := usual.fill(ctx, f); err != nil {
		return nil, err
	}
	g := f.All[0]
	var before, during window
	err := f.observed(ctx, func(ctx context.Context) error {
		return g.Pool.During(ctx, c, func(ctx context.Context) error {
			if err := g.Pool.Gaps.AwaitCommit(ctx, load.SettleTime); err != nil {
				return err
			}
			cfg.Progress("measuring without the new copy")
			if err := windowOf(g.Pool, &before, func() error { await.Sleep(ctx, cfg.Before); return ctx.Err() }); err != nil {
				return err
			}
			began := time.Now()
			err := windowOf(g.Pool, &during, func() error { return cfg.add(ctx, c, g.Name) })
			f.course.Note(report.Event{What: "new copy"}, began, time.Now())
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	result := &NewCopy{Records: cfg.Records, Connections: cfg.Connections, record: usual.record(f.course)}
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	result.Errors = g.Pool.Counts().Errors
	if result.Checks, err = f.Audit(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	seconds, ratio := during.took.Seconds(), during.rate/max(before.rate, 1)
	result.Seconds, result.Gap, result.GapBefore = &seconds, &during.gap, &before.gap
	result.PerSecond, result.Before, result.Ratio = &during.rate, &before.rate, &ratio
	return result, nil
}

// add adds a copy on the last node, and waits until it is complete and votes.
func (cfg *NewCopyConfig) add(ctx context.Context, c *cluster.Cluster, group string) error {
	ctx, cancel := context.WithTimeout(ctx, copyTime)
	defer cancel()
	node := c.Nodes()[cluster.DefaultNodes].Name
	if _, err := c.Request(ctx, http.MethodPost, cluster.PartitionsPath(group)+"?wait=false", map[string]string{"node": node}); err != nil {
		return err
	}
	return await.Until(ctx, "the new copy keeps up", func(ctx context.Context) error {
		p, err := c.Client().Partition(ctx, group, node)
		if err != nil {
			return err
		}
		if p.Progress != nil {
			cfg.Progress(fmt.Sprintf("the new copy has revision %d of %d", p.Progress.Revision, p.Progress.Of))
		}
		if p.Status != "available" || p.Role == "joining" {
			doc, _ := json.Marshal(p)
			return fmt.Errorf("it is %s", doc)
		}
		return nil
	})
}

// Report shows the effect of adding the copy.
func (r *NewCopy) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "a new copy under load", r.Checks)
	all.Settings = append(all.Settings, record.Facts("the new copy needs", strconv.Itoa(r.Records)+" records of 1 kB")...)
	all.Errors = r.Errors
	all.Figures = slices.Concat(
		record.Single("the copy was there after", "s", false, r.Seconds), record.Single("updates meanwhile", "transactions per second", true, r.PerSecond),
		record.Single("updates before", "transactions per second", true, r.Before), record.Single("longest gap meanwhile", "ms", false, r.Gap),
		record.Single("longest gap before", "ms", false, r.GapBefore))
	return all
}
