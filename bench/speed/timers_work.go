package speed

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/router/client"
)

const (
	// dueAfter is when the work is due, from the start of the loading. Nobody waits for that: the
	// clocks are set forward. So all of it is due at once, however long the loading takes.
	dueAfter = 6 * time.Hour
	// timersPerTransaction is how many calls or rows one transaction creates.
	timersPerTransaction = 500
	timerAccounts        = 10_000
)

// A repeated call would fail, because its row exists. The long ids sort like their numbers.
const (
	callsTable = `
  made: {columns: {n: {type: int}}, key: [n]}`
	callsProcedures = `
  note:
    params: {n: int}
    steps:
      - insert: {table: made, row: {n: params.n}}
  create:
    params: {due: timestamp, numbers: [int]}
    steps:
      - each:
          in: params.numbers
          as: number
          do:
            - later: {id: "string(100000000 + number)", at: params.due, call: note, params: {n: number}}`

	rowsTable = `
  sessions: {columns: {n: {type: int}, ends: {type: timestamp}}, key: [n], expires: ends}`
	rowsProcedures = `
  visible:
    params: {n: int}
    steps:
      - get: {table: sessions, key: [params.n], as: session, optional: true}
    return: "session != null"
  create:
    params: {due: timestamp, numbers: [int]}
    steps:
      - each:
          in: params.numbers
          as: number
          do:
            - insert: {table: sessions, row: {n: number, ends: params.due}}`
)

// Handling is one phase of the work on delayed calls or expiring rows.
type Handling struct {
	Of        string  `json:"of"`
	Phase     string  `json:"phase"` // created, handled with transfers, or handled alone
	Count     int64   `json:"count"`
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"per_second"`
}

// TransferCost has the transfers per second before the work is due, while it is handled, and after it.
type TransferCost struct {
	Beside string  `json:"beside"`
	Before float64 `json:"before"`
	During float64 `json:"during"`
	After  float64 `json:"after"`
	Ratio  float64 `json:"ratio"` // of During to the mean of the other two
}

// dueWork is many delayed calls or expiring rows with one due time.
type dueWork struct {
	*TimersConfig
	cluster *cluster.Cluster
	result  *Timers
	what    string
	count   int64
	handled func(client.TimersInfo) int64
	// begun runs once, as soon as the group has handled some of the work; nil: nothing.
	begun func(context.Context) error
	state client.TimersInfo // as last read
}

func (cfg *TimersConfig) calls(ctx context.Context, c *cluster.Cluster, result *Timers) (check.Results, error) {
	w := dueWork{
		TimersConfig: cfg, cluster: c, result: result, what: "calls", count: int64(cfg.Calls),
		handled: func(s client.TimersInfo) int64 { return int64(cfg.Calls) - int64(s.Calls.Pending) },
	}
	checks, err := w.measure(ctx)
	if err != nil {
		return nil, err
	}
	cfg.Progress("checking the calls")
	var f check.Finding
	next := 0
	_, _, err = cluster.EachRawRow(ctx, c, c.Group, "made", func(raw json.RawMessage) error {
		var row struct{ N int }
		err := json.Unmarshal(raw, &row)
		if row.N != next {
			f.Add("the calls %d to %d were not made", next, row.N-1)
		}
		next = row.N + 1
		return err
	})
	if next != cfg.Calls {
		f.Add("the last call made is %d, but must be %d", next-1, cfg.Calls-1)
	}
	if s := w.state.Calls; int64(s.Made) != w.count || s.Failed > 0 {
		f.Add("the group counts %d calls made and %d failed", s.Made, s.Failed)
	}
	return append(checks, f.Result("made_once", "%d calls", cfg.Calls)), err
}

func (cfg *TimersConfig) rows(ctx context.Context, c *cluster.Cluster, result *Timers) (check.Results, error) {
	var f check.Finding
	w := dueWork{
		TimersConfig: cfg, cluster: c, result: result, what: "rows", count: int64(cfg.Rows),
		handled: func(s client.TimersInfo) int64 { return int64(s.Expiry.Removed) },
	}
	// The last row is removed last, so it is still in the store when the removal begins.
	w.begun = func(ctx context.Context) error {
		query := fmt.Appendf(nil, `{"procedure": "visible", "params": {"n": %d}}`, cfg.Rows-1)
		answer, err := c.Client().Query(ctx, c.Group, query, client.ReadOptions{})
		if err == nil && string(answer.Result) != "false" {
			f.Add("row %d is visible after its expiry", cfg.Rows-1)
		}
		return err
	}
	checks, err := w.measure(ctx)
	if err != nil {
		return nil, err
	}
	cfg.Progress("checking the rows")
	_, _, err = cluster.EachRawRow(ctx, c, c.Group, "sessions", func(raw json.RawMessage) error {
		f.Add("the row %s is visible", raw)
		return nil
	})
	if w.handled(w.state) != w.count {
		f.Add("the group counts %d removed rows", w.state.Expiry.Removed)
	}
	return append(checks, f.Result("hidden_and_removed", "%d rows", cfg.Rows)), err
}

// measure creates the work, lets it come due, and checks the transfers and the copies.
func (w *dueWork) measure(ctx context.Context) (check.Results, error) {
	c, due := w.cluster, time.Now().Add(dueAfter).Truncate(time.Second)
	pool, err := load.OpenBank(ctx, c, load.BankConfig{Accounts: timerAccounts, Connections: w.Connections, Seed: w.Seed, Progress: w.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	if err := w.create(ctx, pool, due); err != nil {
		return nil, err
	}
	cost := TransferCost{Beside: w.what}
	if _, err := w.alone(ctx, pool, "to warm up", w.Duration/2); err != nil {
		return nil, err
	}
	if cost.Before, err = w.alone(ctx, pool, "before", w.Duration); err != nil {
		return nil, err
	}
	if w.state, err = readTimers(ctx, c); err != nil {
		return nil, err
	}
	if early := w.handled(w.state); early != 0 {
		return nil, fmt.Errorf("%d %s are gone before they are due", early, w.what)
	}
	cost.During, err = pool.RateWhile(ctx, func(ctx context.Context) error {
		if err := setClocks(c, time.Until(due)); err != nil {
			return err
		}
		return w.follow(ctx, "handled with transfers", w.Loaded)
	})
	if err == nil && w.handled(w.state) < w.count {
		err = w.follow(ctx, "handled alone", 0)
	}
	if err != nil {
		return nil, err
	}
	if cost.After, err = w.alone(ctx, pool, "after", w.Duration); err != nil {
		return nil, err
	}
	cost.Ratio = cost.During / max(1, (cost.Before+cost.After)/2)
	w.result.Transfers = append(w.result.Transfers, cost)
	if w.state, err = readTimers(ctx, c); err != nil {
		return nil, err
	}
	return pool.Audit(ctx)
}

// create sends the transactions that make the calls or rows.
func (w *dueWork) create(ctx context.Context, pool *load.Bank, due time.Time) error {
	began, count := time.Now(), int(w.count)
	what := fmt.Sprintf("%s, %d at a time", w.what, timersPerTransaction)
	err := pool.Load(ctx, what, (count+timersPerTransaction-1)/timersPerTransaction, 2, func(dst, id []byte, i int) []byte {
		dst = fmt.Appendf(dst, `{"id":"%s","procedure":"create","params":{"due":"%s","numbers":[`, id, due.UTC().Format(time.RFC3339))
		for n := i * timersPerTransaction; n < min(count, (i+1)*timersPerTransaction); n++ {
			dst = append(strconv.AppendInt(dst, int64(n), 10), ',')
		}
		return append(dst[:len(dst)-1], `]}}`...)
	})
	w.note("created", w.count, began)
	return err
}

func (w *dueWork) note(phase string, count int64, began time.Time) {
	seconds := time.Since(began).Seconds()
	w.result.Handling = append(w.result.Handling, Handling{w.what, phase, count, seconds, float64(count) / seconds})
}

// follow waits until the work is done, or for a time if that isn't 0.
func (w *dueWork) follow(ctx context.Context, phase string, longest time.Duration) (err error) {
	began, first := time.Now(), w.handled(w.state)
	done, moved := first, began
	for done < w.count && (longest == 0 || time.Since(began) < longest) {
		if !await.Sleep(ctx, timersEvery) {
			return context.Cause(ctx)
		}
		if w.state, err = readTimers(ctx, w.cluster); err != nil {
			return err
		}
		before := done
		if done = w.handled(w.state); done > before {
			moved = time.Now()
		} else if time.Since(moved) > cluster.Patience {
			return fmt.Errorf("the group has handled %d of %d %s, and none for %v", done, w.count, w.what, cluster.Patience)
		}
		if before == 0 && done > 0 && w.begun != nil {
			if err := w.begun(ctx); err != nil {
				return err
			}
		}
		w.Progress(fmt.Sprintf("%s %s: %d of %d, %d in the last second", w.what, phase, done, w.count, done-before))
	}
	w.note(phase, done-first, began)
	return nil
}

// alone measures transfers while no work is due.
func (w *dueWork) alone(ctx context.Context, pool *load.Bank, when string, d time.Duration) (float64, error) {
	w.Progress(fmt.Sprintf("transfers %s, for %v", when, d))
	return pool.RateWhile(ctx, func(ctx context.Context) error {
		await.Sleep(ctx, d)
		return context.Cause(ctx)
	})
}
