package speed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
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
)

const (
	// eraseTime limits an erasure, and eraseLookEvery keeps the requests for its status from disturbing the figures.
	eraseTime      = 30 * time.Minute
	eraseLookEvery = 250 * time.Millisecond
	// eraseQuiet is how long the nodes must write almost nothing after the table is filled. A short run waits less.
	eraseQuiet = 5 * time.Second
	// feedTime is how long an erasure waits for the change feed without fast ticks.
	feedTime = time.Hour
	// eraseLead is the time for the steps from the beginning of the erasure to that of the measurement.
	eraseLead = 15 * time.Second
	// longestRetention keeps the clients' ids for the checks, even with fast ticks.
	longestRetention = 31 * 24 * time.Hour
	longestBefore    = 10 * time.Minute
	waitsForFeed     = "the change feed"
)

// EraseConfig configures a run that erases a group with much data under load.
type EraseConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Records     int            // number of records of 1 kB, all of which each node rewrites
	Connections int            // connections that read and update records meanwhile
	Before      time.Duration  // duration of the measurement before the nodes begin
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *EraseConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("an erasure takes hours unless bench starts the nodes itself: leave the servers out")
	case c.Before > longestBefore:
		return fmt.Errorf("before %v: must be at most %v", c.Before, longestBefore)
	}
	usual, err := c.usual()
	if err != nil {
		return err
	}
	return usual.Validate()
}

// usual returns the workload.
func (c *EraseConfig) usual() (ThroughputConfig, error) {
	t := ThroughputConfig{
		Cluster: c.Cluster, Workload: "ycsb-a", Connections: c.Connections, Batch: 1, Size: c.Records,
		Duration: c.Before, Seed: c.Seed, Progress: c.Progress,
	}
	return t, t.complete()
}

// Erase is the result of RunErase. It has no figures if a check failed. A gap is the longest
// time between two successive commits seen by any client.
type Erase struct {
	Records     int              `json:"records"`
	Connections int              `json:"connections"`
	Seconds     *float64         `json:"seconds,omitempty"`            // from the nodes' beginning until all have confirmed
	PerSecond   *float64         `json:"updates_per_second,omitempty"` // committed meanwhile
	Before      *float64         `json:"updates_per_second_before,omitempty"`
	Ratio       *float64         `json:"ratio_to_before,omitempty"`
	Gap         *float64         `json:"gap_ms,omitempty"` // meanwhile
	GapBefore   *float64         `json:"gap_before_ms,omitempty"`
	Errors      map[string]int64 `json:"errors"` // answers that were no outcome, by code
	Checks      check.Results    `json:"checks"`

	record record.Run
}

// RunErase starts the cluster, measures and checks. An error of type *check.Error comes with the
// result; the cluster's folder is then kept.
func RunErase(ctx context.Context, cfg EraseConfig) (*Erase, error) {
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	usual, err := cfg.usual()
	if err != nil {
		return nil, err
	}
	bare := usual.Cluster
	// The first measurement must fit into the erasure's wait for the feed.
	bare.FastTicks = cluster.FastTicks{Group: bare.Group, Speed: int(feedTime / (eraseLead + cfg.Before))}
	bare.Group = "" // created below, with its schema
	return cluster.With(ctx, bare, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (*Erase, error) {
		r := &eraseRun{EraseConfig: &cfg, cluster: c, group: usual.Cluster.Group, deleted: cluster.NewSecret(), kept: cluster.NewSecret()}
		return r.measure(ctx, &usual)
	})
}

type eraseRun struct {
	*EraseConfig
	cluster        *cluster.Cluster
	group          string
	deleted, kept  string      // secrets
	status         api.Erasure // the latest
	before, during window
}

func (r *eraseRun) measure(ctx context.Context, usual *ThroughputConfig) (*Erase, error) {
	f := &workloadRun{cluster: r.cluster}
	defer f.Close()
	if err := usual.fill(ctx, f); err != nil {
		return nil, err
	}
	// The filling's compactions would slow down the first measurement, and so hide the erasure's cost.
	r.Progress(waitingForCompactions)
	if err := awaitCompactions(ctx, r.cluster, min(r.Before, eraseQuiet)); err != nil {
		return nil, err
	}
	if err := r.begin(ctx); err != nil {
		return nil, fmt.Errorf("beginning the erasure: %w", err)
	}
	pool := f.All[0].Pool
	err := f.observed(ctx, func(ctx context.Context) error {
		return pool.During(ctx, r.cluster, func(ctx context.Context) error { return r.windows(ctx, pool, f.course) })
	})
	if err != nil {
		return nil, err
	}
	result := &Erase{Records: r.Records, Connections: r.Connections, Errors: pool.Counts().Errors, record: usual.record(f.course)}
	if result.record.Version, err = r.cluster.Version(ctx); err != nil {
		return nil, err
	}
	r.Progress("searching the nodes' folders")
	gone, err := r.cluster.CheckErased(r.status, []string{r.deleted}, r.kept)
	if err != nil {
		return nil, err
	}
	if err := r.remove(ctx, r.kept); err != nil { // the audit knows only the workload's records
		return nil, err
	}
	if result.Checks, err = f.Audit(ctx); err != nil {
		return nil, err
	}
	result.Checks = append(result.Checks, gone)
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	seconds, ratio := r.during.took.Seconds(), r.during.rate/max(r.before.rate, 1)
	result.Seconds, result.Gap, result.GapBefore = &seconds, &r.during.gap, &r.before.gap
	result.PerSecond, result.Before, result.Ratio = &r.during.rate, &r.before.rate, &ratio
	return result, nil
}

// begin deletes a secret, and begins its erasure. The ids so far end at once, and later ones outlast the run.
func (r *eraseRun) begin(ctx context.Context) error {
	r.Progress("beginning the erasure")
	if err := errors.Join(r.insert(ctx, r.deleted), r.insert(ctx, r.kept), r.remove(ctx, r.deleted)); err != nil {
		return err
	}
	if err := r.keepIDs(ctx, cluster.ShortestRetention); err != nil {
		return err
	}
	if _, err := r.cluster.Client().Erase(ctx, r.group); err != nil {
		return err
	}
	hasEndedIDs := func() bool { return !r.isWaiting() || slices.Equal(r.status.WaitsFor, []string{waitsForFeed}) }
	if err := r.follow(ctx, hasEndedIDs); err != nil {
		return err
	}
	return r.keepIDs(ctx, longestRetention)
}

func (r *eraseRun) insert(ctx context.Context, secret string) error {
	fields, _ := json.Marshal(slices.Repeat([]string{secret}, 10)) // strings can't fail
	_, err := r.cluster.Client().Transact(ctx, r.group, fmt.Appendf(nil, `{"procedure":"insert","params":{"key":%q,"fields":%s}}`, secret, fields), "")
	return err
}

func (r *eraseRun) remove(ctx context.Context, secret string) error {
	_, err := r.cluster.Client().Execute(ctx, r.group, []client.Statement{{SQL: `delete from usertable where "key" = ?`, Params: []any{secret}}}, "")
	return err
}

// keepIDs sets the group's key_retention, and waits until its log has that.
func (r *eraseRun) keepIDs(ctx context.Context, retention time.Duration) error {
	if err := r.cluster.KeepIDs(ctx, r.group, retention); err != nil {
		return err
	}
	return harness.Await(ctx, cluster.Patience, "the group keeps ids for "+retention.String(), func(ctx context.Context) error {
		var g api.GroupStatus
		doc, err := r.cluster.Client().Group(ctx, r.group)
		if err == nil {
			err = json.Unmarshal(doc, &g)
		}
		window := time.Duration(g.KeyWindowSeconds) * time.Second
		if err == nil && (window > cluster.ShortestRetention) != (retention > cluster.ShortestRetention) {
			err = fmt.Errorf("it has those of %v", window)
		}
		return err
	})
}

// windows measures while the erasure waits, and while the nodes clean their files.
func (r *eraseRun) windows(ctx context.Context, pool *load.Pool, course *record.Course) error {
	if err := pool.Gaps.AwaitCommit(ctx, load.SettleTime); err != nil {
		return err
	}
	// Both windows ask for the status, so its cost is in both rates.
	end := time.Now().Add(r.Before)
	if err := windowOf(pool, &r.before, func() error { return r.follow(ctx, func() bool { return time.Now().After(end) }) }); err != nil {
		return err
	}
	if !r.isWaiting() {
		return errors.New("the nodes began to erase before the first measurement had ended: run it again on a quieter machine")
	}
	if err := r.follow(ctx, func() bool { return !r.isWaiting() }); err != nil {
		return err
	}
	began := time.Now()
	err := windowOf(pool, &r.during, func() error { return r.follow(ctx, func() bool { return r.status.Status == api.ErasureDone }) })
	course.Note(report.Event{What: "erasure"}, began, time.Now())
	return err
}

func (r *eraseRun) isWaiting() bool { return r.status.Status == api.ErasureWaiting }

// follow reads the erasure's status until a condition holds.
func (r *eraseRun) follow(ctx context.Context, isReached func() bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, eraseTime)
	defer cancel()
	for await.Sleep(ctx, eraseLookEvery) {
		if r.status, err = cluster.AsErasure(r.cluster.Client().Erasure(ctx, r.group, 0)); err != nil {
			return fmt.Errorf("reading the erasure's status: %w", err)
		}
		if isReached() {
			return nil
		}
		r.Progress(r.describe())
	}
	return fmt.Errorf("%s: %w", r.describe(), context.Cause(ctx))
}

func (r *eraseRun) describe() string {
	for _, n := range r.status.Nodes {
		if n.Detail != "" {
			return fmt.Sprintf("%s: %s", n.Node, n.Detail)
		}
	}
	return fmt.Sprintf("the erasure is %s %q", r.status.Status, r.status.WaitsFor)
}

// Report shows the effect of the erasure.
func (r *Erase) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "an erasure under load", r.Checks)
	all.Settings = append(all.Settings, record.Facts("each node rewrites", strconv.Itoa(r.Records)+" records of 1 kB")...)
	all.Errors = r.Errors
	all.Figures = slices.Concat(
		record.Single("all nodes had erased after", "s", false, r.Seconds), record.Single("updates meanwhile", "transactions per second", true, r.PerSecond),
		record.Single("updates before", "transactions per second", true, r.Before), record.Single("longest gap meanwhile", "ms", false, r.Gap),
		record.Single("longest gap before", "ms", false, r.GapBefore))
	return all
}
