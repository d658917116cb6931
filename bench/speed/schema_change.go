package speed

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
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

const (
	// changeBefore is how long the workload is measured before the change.
	changeBefore = 3 * time.Second
	// changeTime limits a change. For a million rows it takes well under a minute.
	changeTime = 30 * time.Minute
	// changeSamples accounts are looked up in the new index.
	changeSamples = 300
)

// SchemaChangeConfig configures a run that changes the schema of a large table under load: it adds
// two indexes, one of them unique, and a check.
type SchemaChangeConfig struct {
	Cluster     cluster.Config
	Rows        int    // number of accounts, all of which the change must read
	Connections int    // each sends one transfer after another; spread over the nodes
	Check       string // expression of the new check on a row; empty: a cheap one
	Convert     bool   // rename a column and convert others instead
	Kill        bool   // kill the primary during the change, and restart it afterwards
	Seed        uint64

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *SchemaChangeConfig) Validate() error {
	if c.Kill && len(c.Cluster.Servers) > 0 {
		return fmt.Errorf("kill: %w on a running cluster: bench must start the processes itself, so leave the servers out", cluster.ErrFault)
	}
	return load.ValidWork(c.Connections, c.Rows)
}

// SchemaChange is the result of RunSchemaChange. It has no figures if a check failed. A gap is the
// longest time between two successive commits seen by any client.
type SchemaChange struct {
	Rows        int              `json:"rows"`
	Connections int              `json:"connections"`
	Killed      int              `json:"killed"`
	Seconds     *float64         `json:"seconds,omitempty"`       // until the change was complete
	Gap         *float64         `json:"gap_ms,omitempty"`        // meanwhile
	GapBefore   *float64         `json:"gap_before_ms,omitempty"` // before the change
	PerSecond   *float64         `json:"tx_per_second,omitempty"` // committed meanwhile
	Before      *float64         `json:"tx_per_second_before,omitempty"`
	Errors      map[string]int64 `json:"errors"` // answers that were no outcome, by code
	Checks      check.Results    `json:"checks"`

	record record.Run
}

// changedSchema returns the bank's schema with the additions.
func (c *SchemaChangeConfig) changedSchema() []byte {
	if c.Convert {
		return []byte(convertedSchema())
	}
	const index, check = "      by_owner: {columns: [owner]}\n", "    checks:\n"
	text := strings.Replace(bank.Schema, index, index+
		"      by_balance: {columns: [balance]}\n"+
		"      by_owner_id: {columns: [owner, id], unique: true}\n", 1)
	expr := c.Check
	if expr == "" {
		expr = "row.balance < 1000000000000"
	}
	return []byte(strings.Replace(text, check, check+fmt.Sprintf("      - {expr: %q, code: unlikely}\n", expr), 1))
}

// RunSchemaChange opens the cluster, measures and checks. An error of type *check.Error comes with
// the result; the folder of a cluster that bench started is then kept.
func RunSchemaChange(ctx context.Context, cfg SchemaChangeConfig) (*SchemaChange, error) {
	cfg.Cluster.Schema = bank.Schema
	if cfg.Convert {
		cfg.Cluster.Schema = convertibleSchema()
	}
	cfg.Progress = load.OrDiscard(cfg.Progress)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.measure)
}

func (cfg *SchemaChangeConfig) measure(ctx context.Context, c *cluster.Cluster) (*SchemaChange, error) {
	pool, err := load.OpenBank(ctx, c, load.BankConfig{Accounts: cfg.Rows, Connections: cfg.Connections, Seed: cfg.Seed, Progress: cfg.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	course := record.NewCourse()
	stop := course.Follow(ctx, pool.Commits)
	defer stop()
	result := &SchemaChange{Rows: cfg.Rows, Connections: cfg.Connections, record: cfg.record(course)}
	var before, during window
	err = pool.During(ctx, c, func(ctx context.Context) error {
		if err := pool.Gaps.AwaitCommit(ctx, 0); err != nil {
			return err
		}
		cfg.Progress("measuring before the change")
		if err := windowOf(pool.Pool, &before, func() error {
			await.Sleep(ctx, changeBefore)
			return ctx.Err()
		}); err != nil {
			return err
		}
		began := time.Now()
		err := windowOf(pool.Pool, &during, func() error { return cfg.change(ctx, c, result) })
		course.Note(report.Event{What: "schema change"}, began, time.Now())
		if err != nil || !cfg.Kill {
			return err
		}
		return fault.Recover(ctx, c)
	})
	if err != nil {
		return nil, err
	}
	stop()
	if result.record.Version, err = c.Version(ctx); err != nil {
		return nil, err
	}
	result.Errors = pool.Counts().Errors
	if result.Checks, err = pool.Audit(ctx); err != nil {
		return nil, err
	}
	var held check.Result
	if cfg.Convert {
		if !cfg.Kill {
			result.Checks = append(result.Checks, checkNoneRejected(result.Errors))
		}
		held, err = checkConverted(ctx, c)
	} else {
		held, err = checkIndex(ctx, c, pool, cfg.Rows)
	}
	if err != nil {
		return nil, err
	}
	result.Checks = append(result.Checks, held)
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	seconds := during.took.Seconds()
	result.Seconds, result.Gap, result.GapBefore = &seconds, &during.gap, &before.gap
	result.PerSecond, result.Before = &during.rate, &before.rate
	return result, nil
}

// window is what clients saw in a period.
type window struct {
	took time.Duration
	gap  float64 // in milliseconds
	rate float64 // commits per second
}

// windowOf measures while f runs.
func windowOf(pool *load.Pool, w *window, f func() error) error {
	pool.Gaps.Reset()
	count, began := pool.Commits(), time.Now()
	err := f()
	w.took = time.Since(began)
	w.gap = stats.Millis(pool.Gaps.Longest())
	w.rate = float64(pool.Commits()-count) / w.took.Seconds()
	return err
}

// change changes the schema and waits until that is complete. With Kill, it kills the primary when
// the change has read some rows, but not all.
func (cfg *SchemaChangeConfig) change(ctx context.Context, c *cluster.Cluster, result *SchemaChange) error {
	ctx, cancel := context.WithTimeout(ctx, changeTime)
	defer cancel()
	put := make(chan error, 1)
	go func() {
		_, err := c.Client().PutSchema(ctx, c.Group, cluster.WithSteps(string(cfg.changedSchema())), client.SchemaOptions{AllowDrops: true, AllowBreaks: true})
		put <- err
	}()
	if err := cfg.follow(ctx, c, result, put); err != nil {
		return fmt.Errorf("changing the schema: %w", err)
	}
	return nil
}

// follow polls the change's progress until it has ended.
func (cfg *SchemaChangeConfig) follow(ctx context.Context, c *cluster.Cluster, result *SchemaChange, put <-chan error) error {
	for {
		select {
		case err := <-put:
			return err
		case <-time.After(await.PollEvery):
		}
		probe, cancel := context.WithTimeout(ctx, await.ProbeTime)
		g, err := harness.Group(probe, c, c.Group)
		cancel()
		if err != nil || g.Primary == "" || g.SchemaChange == nil {
			continue // the change hasn't begun or has ended, or a node is down
		}
		cfg.Progress("changing the schema: " + g.SchemaChange.String())
		if !cfg.Kill || result.Killed > 0 || g.SchemaChange.State != "building" || g.SchemaChange.RowsDone == 0 {
			continue
		}
		n, err := c.Node(g.Primary)
		if err != nil {
			return err
		}
		result.Killed = c.Kill(n)
	}
}

// checkIndex checks that the new index finds accounts by their current values, each exactly once.
func checkIndex(ctx context.Context, c *cluster.Cluster, pool *load.Bank, accounts int) (check.Result, error) {
	var f check.Finding
	asked := 0
	for i := 0; i < accounts; i += max(1, accounts/changeSamples) {
		asked++
		query, err := json.Marshal(map[string]any{
			"params": map[string]any{"id": pool.Account(i)},
			"steps": []any{
				map[string]any{"get": map[string]any{"table": "accounts", "key": []string{"params.id"}, "as": "a"}},
				map[string]any{"scan": map[string]any{"table": "accounts", "index": "by_balance", "prefix": []string{"a.balance", "params.id"}, "count": true, "as": "n"}},
			},
			"return": "n",
		})
		if err != nil {
			return check.Result{}, fmt.Errorf("writing a query: %w", err)
		}
		r, err := c.Client().Query(ctx, c.Group, query, client.ReadOptions{})
		switch {
		case err != nil:
			return check.Result{}, fmt.Errorf("querying the new index: %w", err)
		case string(r.Result) != "1":
			f.Add("account %d is found %s times", i, r.Result)
		}
	}
	return f.Result("index_finds_rows", "%d accounts looked up by balance", asked), nil
}

// convertibleSchema is the bank with a number in each account, and the text that it must become.
func convertibleSchema() string {
	const id = "      id:      {type: string}\n"
	return strings.Replace(bank.Schema, id, id+
		"      zip: {type: int, default: tx.revision}\n"+
		"      expected: {type: string, default: string(tx.revision)}\n", 1)
}

// convertedSchema renames owner and changes the type of zip. It also copies balance, so that the
// audit notices if a conversion misses a concurrent transfer.
func convertedSchema() string {
	text := strings.Replace(convertibleSchema(), "balance: {type: int}", "balance: {type: int, from: old.balance}", 1)
	return strings.NewReplacer(
		"owner:   {type: string}", "holder: {type: string, renamed_from: owner}",
		"columns: [owner]", "columns: [holder]",
		"zip: {type: int, default: tx.revision}", "zip: {type: string, default: string(tx.revision), from: string(old.zip)}",
	).Replace(text)
}

// checkConverted checks the renamed and the converted column of every account.
func checkConverted(ctx context.Context, c *cluster.Cluster) (check.Result, error) {
	var f check.Finding
	read := 0
	_, _, err := cluster.EachRawRow(ctx, c, c.Group, "accounts", func(raw json.RawMessage) error {
		var row struct{ Owner, Holder, Zip, Expected string }
		if json.Unmarshal(raw, &row) != nil || row.Zip == "" || row.Zip != row.Expected || row.Holder != "bench" || row.Owner != row.Holder {
			f.Add("an account has wrong values: %s", string(raw))
		}
		read++
		return nil
	})
	if err != nil {
		return check.Result{}, fmt.Errorf("reading the converted accounts: %w", err)
	}
	return f.Result("rows_converted", "%d accounts have the converted value and both names", read), nil
}

// checkNoneRejected checks that each request got an outcome at its first attempt.
func checkNoneRejected(errors map[string]int64) check.Result {
	var f check.Finding
	if len(errors) > 0 {
		f.Add("requests got no outcome: %v", errors)
	}
	return f.Result("none_rejected", "every request got an outcome")
}

func (c *SchemaChangeConfig) record(of *record.Course) record.Run {
	what := "two indexes and a check on the table that transfers change"
	if c.Convert {
		what = "a renamed column and two converted ones in the table that transfers change"
	}
	if c.Kill {
		what += "; the primary is killed in the middle"
	}
	return record.New(of, &c.Cluster, c.Connections, c.Seed, "change", what, "data", record.Accounts(c.Rows))
}

// Report shows the gap and the rate before and during the change.
func (r *SchemaChange) Report(ctx context.Context) report.Result {
	all := r.record.Report(ctx, "a schema change under load", r.Checks)
	all.Errors = r.Errors
	all.Figures = slices.Concat(
		record.Single("the change held after", "s", false, r.Seconds), record.Single("longest gap meanwhile", "ms", false, r.Gap),
		record.Single("longest gap before", "ms", false, r.GapBefore), record.Single("throughput meanwhile", "transactions per second", true, r.PerSecond),
		record.Single("throughput before", "transactions per second", true, r.Before))
	return all
}
