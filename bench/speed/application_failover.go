package speed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/policy"
	"lockstep/router/client"
)

const (
	applicationTask = "application"
	// steadyCommits is how often a holder must commit before its node is killed, and after it has taken over.
	steadyCommits = 20
	// killStep shifts each kill against the heartbeats. The moment after a wait is not a random one.
	killStep = 37 * time.Millisecond
)

// ApplicationConfig configures a run that kills the node of a deployed application several times.
type ApplicationConfig struct {
	Cluster cluster.Config
	// Program is the file to deploy. It calls Application if its arguments are ApplicationCommand and a folder.
	Program string
	Repeat  int

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *ApplicationConfig) Validate() error {
	if len(c.Cluster.Servers) > 0 {
		return errors.New("this run kills processes, so it must start the cluster itself: leave the servers out")
	}
	if c.Repeat < 1 || c.Repeat > 1000 {
		return fmt.Errorf("repeat %d: must be 1 to 1000", c.Repeat)
	}
	return nil
}

// ApplicationFailover is the result of RunApplicationFailover. It has no figures if a check failed. A gap
// is the time from a kill until the application has committed on another node.
type ApplicationFailover struct {
	Gaps   []float64 `json:"gaps_ms,omitempty"`
	Median *float64  `json:"median_ms,omitempty"`
	P90    *float64  `json:"p90_ms,omitempty"`
	Max    *float64  `json:"max_ms,omitempty"`
	// OnPrimary and Elsewhere are the medians of the kills that hit the group's primary, and of the others.
	OnPrimary *float64       `json:"median_on_primary_ms,omitempty"`
	Elsewhere *float64       `json:"median_elsewhere_ms,omitempty"`
	Parts     *TakeoverParts `json:"medians_of_parts,omitempty"`
	Kills     []Takeover     `json:"kills,omitempty"`
	Checks    check.Results  `json:"checks"`

	record record.Run
}

// Takeover is what followed one kill.
type Takeover struct {
	Gap        float64 `json:"gap_ms"`
	Holder     string  `json:"holder"`
	WasPrimary bool    `json:"was_primary"`
	Next       string  `json:"next"`
	TakeoverParts

	killed    time.Time
	successor instance
	former    *formerHolder
}

// applicationRun is the state of one run.
type applicationRun struct {
	*ApplicationConfig
	cluster *cluster.Cluster
	folder  string               // the application's notes
	began   map[uint64]time.Time // each epoch's time in the log
	kills   []Takeover
}

// RunApplicationFailover starts a cluster with authentication, deploys the application, measures and
// checks. An error of type *check.Error comes with the result; the cluster's folder is then kept.
func RunApplicationFailover(ctx context.Context, cfg ApplicationConfig) (*ApplicationFailover, error) {
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Cluster.Schema, cfg.Cluster.Auth, cfg.Cluster.Deployed, cfg.Cluster.ExactLogs = applicationSchema, true, true, true
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.run)
}

func (cfg *ApplicationConfig) run(ctx context.Context, c *cluster.Cluster) (*ApplicationFailover, error) {
	folder, err := filepath.Abs(filepath.Join(c.Dir(), applicationTask))
	if err != nil {
		return nil, err
	}
	r := &applicationRun{ApplicationConfig: cfg, cluster: c, folder: folder, began: map[uint64]time.Time{}}
	if err := r.deploy(ctx); err != nil {
		return nil, fmt.Errorf("deploying the application: %w", err)
	}
	course := record.NewCourse()
	stop := course.Follow(ctx, r.commits)
	defer stop()
	for i := range cfg.Repeat {
		cfg.Progress(fmt.Sprintf("kill %d of %d", i+1, cfg.Repeat))
		if err := r.killHolder(ctx, i); err != nil {
			return nil, fmt.Errorf("kill %d: %w", i+1, err)
		}
		course.Note(report.Event{What: "kill", Fault: true}, r.kills[i].killed, time.Now())
	}
	stop()
	result := &ApplicationFailover{record: record.Run{Course: course,
		Settings: append(record.Facts("fault", "kill of the application's node", "times", strconv.Itoa(cfg.Repeat)), record.ClusterFacts(&cfg.Cluster)...)}}
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	if result.Checks, err = r.check(ctx); err != nil {
		return nil, err
	}
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	return result, result.sum(c, r.kills)
}

// deploy deploys the application, and waits for the end of its rollout.
func (r *applicationRun) deploy(ctx context.Context) error {
	r.Progress("deploying the application")
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if err := os.Mkdir(r.folder, 0o700); err != nil {
		return err
	}
	program, err := os.Open(r.Program)
	if err != nil {
		return err
	}
	defer program.Close()
	// healthy_for shortens only the rollout. No failover waits for it.
	definition := client.TaskDefinition{"group": r.cluster.Group, "role": "writer", "healthy_for": "1s", "run": []string{"bench", ApplicationCommand, r.folder}}
	d, err := r.cluster.Client().Deploy(ctx, applicationTask, definition, program, client.DeployOptions{})
	if err != nil {
		return err
	}
	return d.Await(ctx, nil)
}

// commits returns how often the application has committed.
func (r *applicationRun) commits() (sum int64) {
	all, _ := readInstances(r.folder) // the checks read them again, and report errors
	for _, one := range all {
		sum += int64(one.commits)
	}
	return sum
}

// killHolder kills the holder's node, waits for the successor, and restarts the node. Every second
// kill hits the primary too.
func (r *applicationRun) killHolder(ctx context.Context, number int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	kill := Takeover{WasPrimary: number%2 == 0}
	holder, err := r.prepare(ctx, kill.WasPrimary)
	if err != nil {
		return err
	}
	victim, err := r.cluster.Node(holder.Node)
	if err != nil {
		return err
	}
	if kill.former, err = startFormerHolder(ctx, r.cluster, holder, victim); err != nil {
		return err
	}
	defer kill.former.stop()
	await.Sleep(ctx, time.Duration(number%8)*killStep)
	kill.Holder, kill.killed = holder.Node, time.Now()
	r.cluster.Kill(victim)
	if kill.successor, err = r.awaitHolder(ctx, holder.Epoch); err != nil {
		return err
	}
	if err := kill.former.stop(); err != nil {
		return err
	}
	r.kills = append(r.kills, kill)
	if err := r.noteEpochs(ctx); err != nil {
		return err
	}
	return fault.Recover(ctx, r.cluster)
}

// prepare waits until all nodes could take over, moves the primary to the holder or away from it, and
// returns the holder.
func (r *applicationRun) prepare(ctx context.Context, onPrimary bool) (holder instance, err error) {
	err = await.Until(ctx, "all nodes could take over", func(ctx context.Context) error {
		if err := r.allEligible(ctx); err != nil {
			return err
		}
		t, err := r.cluster.Client().Task(ctx, r.cluster.Group, applicationTask)
		if err != nil {
			return err
		}
		if holder, err = r.awaitHolder(ctx, t.Epoch-1); err != nil {
			return err
		}
		primary, err := r.cluster.Primary(ctx)
		if err != nil || (primary == holder.Node) == onPrimary {
			return err
		}
		nodes := r.cluster.Nodes()
		to := nodes[slices.IndexFunc(nodes, func(n *cluster.Node) bool { return (n.Name == holder.Node) == onPrimary })]
		return errors.Join(r.cluster.MakePrimary(ctx, to.Name), errors.New("the primary is moving"))
	})
	return holder, err
}

// allEligible returns an error unless the policy could give the task to every node. A node that has
// restarted must first be heard for a while, and have the program ready.
func (r *applicationRun) allEligible(ctx context.Context) error {
	doc, err := r.cluster.Client().Explain(ctx, fmt.Appendf(nil, `{"group": %q, "task": %q}`, r.cluster.Group, applicationTask))
	if err != nil {
		return err
	}
	var e policy.Explanation
	if err := json.Unmarshal(doc, &e); err != nil {
		return fmt.Errorf("reading the candidates: %w", err)
	}
	for _, c := range e.Candidates {
		if !c.Eligible {
			return fmt.Errorf("%s: %s", c.Node, c.Reason)
		}
	}
	return nil
}

// awaitHolder returns the first process of a later epoch, once the application commits steadily.
func (r *applicationRun) awaitHolder(ctx context.Context, after uint64) (first instance, err error) {
	err = await.Until(ctx, fmt.Sprint("the application commits in an epoch after ", after), func(context.Context) error {
		all, err := readInstances(r.folder)
		if err = errors.Join(err, r.cluster.Fault()); err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(one instance) bool { return one.Epoch <= after })
		if !slices.ContainsFunc(all, func(one instance) bool { return one.commits >= steadyCommits }) {
			return errors.New("no holder has committed often enough")
		}
		first = slices.MinFunc(all, func(a, b instance) int { return a.Committed.Compare(b.Committed) })
		return nil
	})
	return first, err
}

// noteEpochs records when the task's epochs began. The group keeps only the last ones.
func (r *applicationRun) noteEpochs(ctx context.Context) error {
	t, err := r.cluster.Client().Task(ctx, r.cluster.Group, applicationTask)
	if err != nil {
		return fmt.Errorf("reading the task: %w", err)
	}
	r.began[t.Epoch] = t.Since
	for _, a := range t.History {
		r.began[a.Epoch] = a.Since
	}
	return nil
}

// sum computes the figures.
func (r *ApplicationFailover) sum(c *cluster.Cluster, kills []Takeover) error {
	events, err := allTakeoverEvents(c)
	if err != nil {
		return err
	}
	gaps := map[bool][]float64{}
	for _, k := range kills {
		k.Gap, k.Next, k.TakeoverParts = stats.Millis(k.successor.Committed.Sub(k.killed)), k.successor.Node, splitTakeover(&k, events)
		r.Kills, r.Gaps, gaps[k.WasPrimary] = append(r.Kills, k), append(r.Gaps, k.Gap), append(gaps[k.WasPrimary], k.Gap)
	}
	r.Median, r.P90, r.Max = new(stats.Median(r.Gaps)), new(stats.Percentile(r.Gaps, 0.9)), new(slices.Max(r.Gaps))
	if r.OnPrimary = new(stats.Median(gaps[true])); len(gaps[false]) > 0 {
		r.Elsewhere = new(stats.Median(gaps[false]))
	}
	r.Parts = &TakeoverParts{}
	for i, f := range r.partFigures() {
		*r.Parts.all()[i] = f.Value
	}
	return nil
}

// Report returns the result for the report page and for comparisons. It examines this machine.
func (r *ApplicationFailover) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "failover (application)", r.Checks)
	if r.Median != nil {
		all.Figures = append([]report.Figure{
			{Name: report.GapName, Unit: "ms, median", Value: *r.Median, Runs: r.Gaps},
			{Name: "longest gap", Unit: "ms", Value: *r.Max},
		}, r.partFigures()...)
	}
	return all
}
