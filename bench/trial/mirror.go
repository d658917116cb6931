package trial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/router/testkit/postgres"
)

// longestMirrorTime keeps the ledger within what one machine compares in minutes.
const longestMirrorTime = time.Hour

// MirrorConfig configures the scenarios of a mirror in PostgreSQL.
type MirrorConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Only        []string       // of load, delay and faults; none: all
	Time        time.Duration
	Connections int
	Accounts    int
	Rows        int // of load
	Seed        uint64

	// Progress receives messages about the progress, and OnGoal each figure with a goal. nil: none.
	Progress func(string)
	OnGoal   func(string)
}

var mirrorScenarios = []string{"load", "delay", "faults"}

// Validate returns an error that names the first invalid field and the valid values.
func (c *MirrorConfig) Validate() error {
	for _, name := range c.Only {
		if !slices.Contains(mirrorScenarios, name) {
			return fmt.Errorf("scenario %q: there are %s", name, strings.Join(mirrorScenarios, ", "))
		}
	}
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("a mirror needs nodes that bench started itself: leave the servers out")
	case c.Time < shortestFault || c.Time > longestMirrorTime:
		return fmt.Errorf("time %v: must be %v to %v", c.Time, shortestFault, longestMirrorTime)
	}
	return errors.Join(load.ValidWork(c.Connections, c.Accounts), load.ValidWork(1, c.Rows))
}

// Mirror is the result of RunMirror. It has no figures if a check failed.
type Mirror struct {
	Figures []Figure      `json:"figures,omitempty"`
	Checks  check.Results `json:"checks"`

	record record.Run
}

// Report shows the figures, and those with a goal once more.
func (r *Mirror) Report(ctx context.Context) report.Result {
	return withGoals(r.record.Report(ctx, "a mirror in PostgreSQL", r.Checks), r.Figures)
}

// RunMirror runs each scenario with a new cluster and a new PostgreSQL. It returns postgres.ErrMissing if
// that isn't installed. An error of type *check.Error comes with the result.
func RunMirror(ctx context.Context, cfg MirrorConfig) (*Mirror, error) {
	cfg.Cluster.Schema = trialSchema
	cfg.Progress, cfg.OnGoal = load.OrDiscard(cfg.Progress), load.OrDiscard(cfg.OnGoal)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	result := &Mirror{record: record.New(record.NewCourse(), &cfg.Cluster, cfg.Connections, cfg.Seed,
		"what it does", "transfers with a ledger, mirrored into PostgreSQL", "data", record.Accounts(cfg.Accounts), "rows of the load", strconv.Itoa(cfg.Rows))}
	runs := []func(*mirrorTrial, context.Context) (check.Results, error){(*mirrorTrial).load, (*mirrorTrial).delay, (*mirrorTrial).faults}
	for i, name := range mirrorScenarios {
		if len(cfg.Only) > 0 && !slices.Contains(cfg.Only, name) {
			continue
		}
		if err := cfg.runOne(ctx, name, runs[i], result); err != nil {
			if result.Figures = nil; !errors.As(err, new(*check.Error)) {
				result = nil
			}
			return result, fmt.Errorf("scenario %s: %w", name, err)
		}
	}
	return result, nil
}

func (cfg MirrorConfig) runOne(ctx context.Context, name string, run func(*mirrorTrial, context.Context) (check.Results, error), result *Mirror) (err error) {
	progress := cfg.Progress
	cfg.Progress = func(text string) { progress(name + ": " + text) }
	pg, err := postgres.New(ctx, cfg.Cluster.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pg.Close()) }()
	_, err = cluster.With(ctx, cfg.Cluster, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (_ *Mirror, err error) {
		if result.record.Version, err = c.Version(ctx); err != nil {
			return nil, err
		}
		m := &mirrorTrial{MirrorConfig: &cfg, cluster: c, group: c.Group, pg: pg}
		checks, err := run(m, ctx)
		if err != nil {
			return nil, errors.Join(err, c.Fault())
		}
		return result, m.hand(name, checks, &result.Checks, &result.Figures, cfg.OnGoal)
	})
	return err
}

// mirrorTrial is the state of one scenario. The mirror writes to the schema m.
type mirrorTrial struct {
	*MirrorConfig
	figures
	cluster *cluster.Cluster
	group   string
	pg      *postgres.Server
}

// lockstep returns a command that uses all nodes.
func (m *mirrorTrial) lockstep(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, m.cluster.Binary(), args...)
	cmd.Env = m.cluster.Environment(m.cluster.Servers()...)
	return cmd
}

func (m *mirrorTrial) mirror(ctx context.Context, verb string, more ...string) *exec.Cmd {
	return m.lockstep(ctx, append([]string{"mirror", verb, m.group, "--schema", "m", "--to", m.pg.URL("postgres", "postgres")}, more...)...)
}

// timed runs a command that must succeed.
func timed(cmd *exec.Cmd) (seconds float64, err error) {
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return time.Since(began).Seconds(), nil
}

// verify lets the mirror catch up, and compare all rows.
func (m *mirrorTrial) verify(ctx context.Context, name string) (check.Result, error) {
	m.Progress("comparing all rows with those in PostgreSQL")
	if _, err := timed(m.mirror(ctx, "run", "--once")); err != nil {
		return check.Result{}, err
	}
	var f check.Finding
	out, err := m.mirror(ctx, "verify").CombinedOutput()
	if err != nil {
		f.Add("%v: %s", err, out)
	}
	lines := bytes.Split(bytes.TrimSpace(out), []byte("\n"))
	return f.Result(name, "%s", lines[len(lines)-1]), nil
}

// checkEqual also compares the balances itself, because verify shares code with the mirror.
func (m *mirrorTrial) checkEqual(ctx context.Context, bank *load.Bank) (check.Results, error) {
	rows, err := m.verify(ctx, "rows_equal")
	if err != nil {
		return nil, err
	}
	var same check.Finding
	balances, err := bank.Balances(ctx)
	if err != nil {
		return nil, err
	}
	text, err := m.pg.Query(ctx, "SELECT id, balance FROM m.accounts")
	if err != nil {
		return nil, err
	}
	mirrored := map[string]string{}
	for line := range strings.Lines(text) {
		id, balance, _ := strings.Cut(strings.TrimSpace(line), "|")
		mirrored[id] = balance
	}
	for i, balance := range balances {
		if got := mirrored[bank.Account(i)]; got != strconv.FormatInt(balance, 10) {
			same.Add("%s has %q in PostgreSQL, and %d in the group", bank.Account(i), got, balance)
		}
	}
	return check.Results{rows, same.Result("balances_equal", "%d accounts", len(balances))}, nil
}
