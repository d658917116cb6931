package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/node/measure"
)

const (
	// jobTime limits one job. It is far more than any takes on 20,000,000 rows.
	jobTime = time.Hour
	// settleTurns is the longest wait for an idle machine, in multiples of Config.Duration. It is longer than
	// in the other rows, because a load or a dropped index leaves much to compact.
	settleTurns = 3
)

// TablesConfig configures the row with work on a whole table: one node of Lockstep beside one server of PostgreSQL.
type TablesConfig struct {
	Rows        int   // of the table orders; 0 leaves the row out
	OnlyReports bool  // leaves out the export and the index
	Memory      int64 // the node's setting, in bytes; 0: its default
	Postgres    func(context.Context) (Postgres, error)
}

func (c *TablesConfig) validate() error {
	switch {
	case c.Rows == 0:
		return nil
	case c.Rows < ordersPerCustomer:
		return fmt.Errorf("rows %d: must be at least %d, or 0 to leave the row out", c.Rows, ordersPerCustomer)
	case c.Memory != 0 && c.Memory < measure.MinMemory:
		return fmt.Errorf("memory of %d bytes: must be at least %dMiB", c.Memory, measure.MinMemory>>20)
	case c.Postgres == nil:
		return errors.New("the row tables needs the peer postgresql")
	}
	return nil
}

// TablesResult is the result of the row tables. Its ratios are of times, so above 1 Lockstep is slower.
type TablesResult struct {
	TableRows   int       `json:"tables_rows"`
	OwnSetup    string    `json:"tables_lockstep"`
	PeerSetup   string    `json:"tables_postgresql"`
	LoadedPeak  float64   `json:"node_peak_memory_mb_after_load,omitempty"` // only Linux reports peaks
	Peak        float64   `json:"node_peak_memory_mb,omitempty"`
	MedianRatio float64   `json:"six_reports_median_time_lockstep_to_postgresql,omitempty"` // only if all six were answered
	MaxRatio    float64   `json:"six_reports_max_time_lockstep_to_postgresql,omitempty"`
	SixReports  []JobLine `json:"six_reports"`
	MoreReports []JobLine `json:"more_reports"`
	Maintenance []JobLine `json:"maintenance,omitempty"`
}

// JobLine has the medians of one job over its turns. It has no figures if a system failed to do the job.
type JobLine struct {
	Row      string    `json:"row"`
	Work     string    `json:"work"`
	Own      float64   `json:"lockstep_seconds,omitempty"`
	Postgres float64   `json:"postgresql_seconds,omitempty"`
	Ratio    float64   `json:"time_lockstep_to_postgresql,omitempty"`
	OwnTurns []float64 `json:"lockstep_turns,omitempty"`
	PGTurns  []float64 `json:"postgresql_turns,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// jobTurns is a job with what its turns have shown.
type jobTurns struct {
	job
	seconds [2][]float64 // by side and turn
	answers [2][]answer
	failed  error
}

// addTables measures the row tables. A job that fails is an error, but the others keep their figures:
// a large table takes long to load, and a report may meet one of the node's limits.
func (r *Result) addTables(ctx context.Context, cfg Config) error {
	own := cfg.Cluster
	own.Nodes, own.Schema, own.Memory = 1, tablesSchema, cfg.Tables.Memory
	if own.Memory == 0 {
		own.Memory = cluster.NodeMemory(1)
	}
	return withPair(ctx, own, cfg.Tables.Postgres, func(p *pair) error {
		if err := p.loadTables(ctx, &cfg); err != nil {
			return err
		}
		pid, about := p.cluster.Nodes()[0].PID(), p.postgres.About()
		result := &TablesResult{
			TableRows: cfg.Tables.Rows, LoadedPeak: harness.PeakMemory(pid),
			OwnSetup:  fmt.Sprintf("%s; one node; --memory %dMiB", p.version, own.Memory>>20),
			PeerSetup: about.Version + "; " + about.Settings,
		}
		all, err := r.runJobs(ctx, &cfg, p.jobs(cfg.Tables.OnlyReports))
		if err != nil {
			return err
		}
		result.Peak = harness.PeakMemory(pid)
		var jobErrors error
		for _, j := range all {
			result.add(j)
			jobErrors = errors.Join(jobErrors, j.failed)
		}
		result.summarize()
		r.TablesResult = result
		r.addChecks(check.Results{checkAnswers(all), p.cluster.CheckNodes()}, "_tables")
		return errors.Join(r.Checks.Failure(), jobErrors) // that keeps the node's log
	})
}

// runJobs lets the systems take turns, each with all jobs.
func (r *Result) runJobs(ctx context.Context, cfg *Config, jobs []job) (all []*jobTurns, err error) {
	for _, j := range jobs {
		all = append(all, &jobTurns{job: j})
	}
	for side, name := range sideNames {
		cfg.Progress("warming the caches: " + name)
		(&jobTurns{job: jobs[0]}).turn(ctx, side) // an error recurs in the first turn
	}
	for turn := range cfg.Repeat {
		for side, name := range sideNames {
			cfg.Progress("waiting for an idle machine")
			if err := r.beginTurn(ctx, settleTurns*cfg.Duration); err != nil {
				return nil, err
			}
			for _, j := range all {
				cfg.Progress(fmt.Sprintf("turn %d of %d: %s: %s", turn+1, cfg.Repeat, name, j.name))
				j.turn(ctx, side)
			}
		}
	}
	return all, context.Cause(ctx)
}

func (j *jobTurns) turn(ctx context.Context, side int) {
	if j.failed != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, jobTime)
	defer cancel()
	var w stopwatch
	rows, err := j.do[side](ctx, &w)
	if err != nil {
		j.failed = fmt.Errorf("%s: %s: %w", j.name, sideNames[side], err)
		return
	}
	j.seconds[side] = append(j.seconds[side], w.seconds)
	j.answers[side] = append(j.answers[side], rows)
}

// checkAnswers compares the answers of every turn that both systems finished.
func checkAnswers(all []*jobTurns) check.Result {
	var f check.Finding
	compared := 0
	for _, j := range all {
		for turn, theirs := range j.answers[postgresSide] {
			compared++
			if difference := j.difference(j.answers[ownSide][turn], theirs); difference != "" {
				f.Add("%s: %s", j.name, difference)
				break // later turns would hide the other jobs' differences
			}
		}
	}
	return f.Result("answers_equal", "%d answers of %d jobs", compared, len(all))
}

func (t *TablesResult) add(j *jobTurns) {
	line := JobLine{Row: j.kind, Work: j.name}
	if j.failed != nil {
		line.Error = j.failed.Error()
	} else {
		line.OwnTurns, line.PGTurns = j.seconds[ownSide], j.seconds[postgresSide]
		line.Own, line.Postgres = stats.Median(line.OwnTurns), stats.Median(line.PGTurns)
		line.Ratio = medianRatio(line.OwnTurns, line.PGTurns)
	}
	switch j.kind {
	case sixReports:
		t.SixReports = append(t.SixReports, line)
	case moreReports:
		t.MoreReports = append(t.MoreReports, line)
	default:
		t.Maintenance = append(t.Maintenance, line)
	}
}

func (t *TablesResult) summarize() {
	var ratios []float64
	for _, line := range t.SixReports {
		if line.Error != "" {
			return // the other ratios would look better than the truth
		}
		ratios = append(ratios, line.Ratio)
	}
	t.MedianRatio, t.MaxRatio = stats.Median(ratios), slices.Max(ratios)
}

// tables returns the row's tables for the report. t is nil if the row wasn't measured.
func (t *TablesResult) tables() (all []report.Table) {
	if t == nil {
		return nil
	}
	for _, lines := range [][]JobLine{t.SixReports, t.MoreReports, t.Maintenance} {
		if len(lines) == 0 {
			continue
		}
		table := report.Table{
			Title:   fmt.Sprintf("Row “tables”, with %d orders: %s", t.TableRows, lines[0].Row),
			Columns: []string{"work", "Lockstep, seconds", "PostgreSQL, seconds", "time, Lockstep / PostgreSQL"},
		}
		for _, l := range lines {
			cells := []any{l.Work, l.Own, l.Postgres, l.Ratio}
			if l.Error != "" {
				cells = []any{l.Work, "", "", l.Error}
			}
			table.Rows = append(table.Rows, cells)
		}
		all = append(all, table)
	}
	if t.MaxRatio > 0 {
		all[0].Rows = append(all[0].Rows, []any{"median of the six", "", "", t.MedianRatio}, []any{"maximum of the six", "", "", t.MaxRatio})
	}
	return append(all, report.Table{
		Title: "Row “tables”: the systems", Columns: []string{"system", "settings", "peak memory, MB"},
		Rows: [][]any{{"lockstep", t.OwnSetup, t.Peak}, {"postgresql", t.PeerSetup, ""}},
	})
}
