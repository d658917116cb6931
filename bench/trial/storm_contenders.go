package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

const (
	// contendingClients increment contendedRows counters: enough for conflicts, few enough to leave
	// the machine to the transfers.
	contendingClients = 4
	contendedRows     = 3
	contendedPause    = 100 * time.Millisecond
	// functionsFormat is the first format with transaction functions.
	functionsFormat = 9
)

// contenders are clients of a trial that increment the same few counters with certified writes,
// like RunCertify's, and with transaction functions. Because counters only grow, each client also detects whether its session ever
// goes back in time, whichever node it reads from.
type contenders struct {
	cluster *cluster.Cluster
	run     string
	seed    uint64

	hasFunctions bool

	added   [contendedRows]atomic.Int64 // the acknowledged increments
	commits atomic.Int64
	reads   atomic.Int64 // session reads

	mu    sync.Mutex
	stale check.Finding
}

func (c *contenders) row(i int) string { return fmt.Sprintf("%s-k%d", c.run, i) }

// prepare sets all counters to 0.
func (c *contenders) prepare(ctx context.Context) (err error) {
	if c.hasFunctions, err = c.cluster.HasFormat(ctx, functionsFormat); err != nil {
		return err
	}
	for i := range contendedRows {
		doc := fmt.Appendf(nil, `{"procedure":"write","params":{"id":%q,"value":0}}`, c.row(i))
		if _, err := c.cluster.Client().Transact(ctx, c.cluster.Group, doc, ""); err != nil {
			return fmt.Errorf("preparing counters: %w", err)
		}
	}
	return nil
}

// work runs all clients until stop closes.
func (c *contenders) work(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, contendingClients, "contending client %d", c.client)
}

func (c *contenders) client(ctx context.Context, number int, stop <-chan struct{}) error {
	nodes, err := c.cluster.Clients()
	if err != nil {
		return err
	}
	defer cluster.CloseClients(nodes)
	random := rand.New(rand.NewPCG(c.seed, 0xc047e4d+uint64(number)))
	session := session{contenders: c, number: number}
	for {
		if err := session.read(ctx, nodes[random.IntN(len(nodes))], random.IntN(contendedRows)); err != nil {
			return err
		}
		increment := session.increment
		if c.hasFunctions && random.IntN(2) == 0 {
			increment = session.incrementInFunction
		}
		if err := increment(ctx, nodes[random.IntN(len(nodes))], random); err != nil {
			return err
		}
		if harness.Stopped(stop) {
			return nil
		}
		if !await.Sleep(ctx, time.Duration(random.Int64N(int64(contendedPause)))) {
			return context.Cause(ctx)
		}
	}
}

// session is the state of one client: the newest revision and values that it has seen.
type session struct {
	*contenders
	number int
	seen   uint64 // the newest revision seen
	values [contendedRows]int64
}

// counter is a row of a counter.
type counter struct {
	Value int64 `json:"value"`
}

// read reads a counter at the revision that this session has seen, or a newer one.
func (s *session) read(ctx context.Context, node *client.Client, row int) error {
	doc, revision, err := node.Row(ctx, s.cluster.Group, "cells", []string{s.row(row)}, client.ReadOptions{Consistency: "session", MinRevision: s.seen})
	if err != nil {
		return fmt.Errorf("reading a counter: %w", err)
	}
	var now counter
	if err := json.Unmarshal(doc, &now); err != nil {
		return fmt.Errorf("reading a counter: %w: %s", err, doc)
	}
	s.reads.Add(1)
	if now.Value < s.values[row] {
		s.mu.Lock()
		s.stale.Add("client %d read %d of counter %d at revision %d, but had already seen %d by revision %d", s.number, now.Value, row, revision, s.values[row], s.seen)
		s.mu.Unlock()
	}
	s.seen, s.values[row] = max(s.seen, revision), max(s.values[row], now.Value)
	return nil
}

// increment reads a counter, computes the new value here, and writes it.
func (s *session) increment(ctx context.Context, node *client.Client, random *rand.Rand) error {
	row, amount := random.IntN(contendedRows), 1+random.Int64N(load.MaxAmount)
	how := client.ReadOptions{Consistency: load.Consistencies()[random.IntN(len(load.Consistencies()))]}
	switch how.Consistency {
	case "session":
		how.MinRevision = s.seen
	case "bounded":
		how.MaxLag = load.BoundedLag
	}
	var wrote int64
	done, err := node.Certify(ctx, s.cluster.Group, client.CertifyOptions{Read: how}, func(a *client.Attempt) error {
		var now counter
		if _, err := a.Row("cells", &now, s.row(row)); err != nil {
			return err
		}
		wrote = now.Value + amount
		a.Update("cells", map[string]any{"value": wrote}, s.row(row))
		return nil
	})
	var lost *client.Contended
	if errors.As(err, &lost) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("adding to a counter: %w", err)
	}
	s.noteIncrement(row, amount, wrote, done.Revision)
	return nil
}

// incrementInFunction does the same in SQL.
func (s *session) incrementInFunction(ctx context.Context, node *client.Client, random *rand.Rand) error {
	row, amount := random.IntN(contendedRows), 1+random.Int64N(load.MaxAmount)
	done, err := client.InTransaction(ctx, node, s.cluster.Group, "", func(tx *client.Tx) (int64, error) {
		var now []counter
		if err := tx.Select(ctx, &now, client.Statement{SQL: "select value from cells where id = ?", Params: []any{s.row(row)}}); err != nil {
			return 0, err
		}
		if len(now) != 1 {
			return 0, fmt.Errorf("counter %d has %d rows", row, len(now))
		}
		wrote := now[0].Value + amount
		_, err := tx.Execute(ctx, client.Statement{SQL: "update cells set value = ? where id = ?", Params: []any{wrote, s.row(row)}})
		return wrote, err
	})
	if client.HasCode(err, "contended") {
		return nil
	}
	if err != nil {
		return fmt.Errorf("adding to a counter in a function: %w", err)
	}
	s.noteIncrement(row, amount, done.Value, done.Outcome.Revision)
	return nil
}

func (s *session) noteIncrement(row int, amount, wrote int64, revision uint64) {
	s.added[row].Add(amount)
	s.commits.Add(1)
	s.seen, s.values[row] = max(s.seen, revision), max(s.values[row], wrote)
}

// check checks that each counter is the sum of its acknowledged increments and that no session went
// back in time.
func (c *contenders) check(ctx context.Context) (check.Results, error) {
	var f check.Finding
	for i := range contendedRows {
		doc, _, err := c.cluster.Client().Row(ctx, c.cluster.Group, "cells", []string{c.row(i)}, client.ReadOptions{})
		if err != nil {
			return nil, fmt.Errorf("reading a counter: %w", err)
		}
		var now counter
		if err := json.Unmarshal(doc, &now); err != nil {
			return nil, fmt.Errorf("reading a counter: %w: %s", err, doc)
		}
		if want := c.added[i].Load(); now.Value != want {
			f.Add("counter %d has %d, but the acknowledged increments give %d", i, now.Value, want)
		}
	}
	if c.commits.Load() == 0 {
		f.Add("nothing was committed")
	}
	return check.Results{
		f.Result("no_update_lost", "%d certified increments of %d counters", c.commits.Load(), contendedRows),
		c.stale.Result("sessions_monotonic", "%d session reads, from any node", c.reads.Load()),
	}, nil
}
