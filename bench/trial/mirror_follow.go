package trial

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/stats"
	"lockstep/router/client"
	"lockstep/router/testkit/postgres"
)

const (
	delayGoalMillis = 2000
	// readEvery is the pause of the readers in PostgreSQL, which leaves the machine to the others.
	readEvery = 20 * time.Millisecond
	sumEvery  = 100 * time.Millisecond
	// mirrorPatience limits the wait for a mirror after a fault.
	mirrorPatience = 5 * time.Minute
)

// noteColumns are the forms that a column of the accounts goes through: added, renamed, converted, dropped.
var noteColumns = []string{
	`note: {type: int, default: "7"}`,
	`mark: {type: int, default: "7", renamed_from: note}`,
	`mark: {type: string, default: "'new'", from: "string(old.mark)"}`,
	``,
}

// following is a mirror that runs beside transfers.
type following struct {
	*mirrorTrial
	bank    *load.Bank
	process *exec.Cmd
	said    bytes.Buffer // by the process
	ended   chan error
	wrong   check.Finding
	sums    int
}

// follow runs work beside transfers, the mirror and a reader of the total.
func (m *mirrorTrial) follow(ctx context.Context, work func(context.Context, *following) error) (check.Results, error) {
	bank, err := load.OpenBank(ctx, m.cluster, load.BankConfig{Accounts: m.Accounts, Connections: m.Connections, Seed: m.Seed, Progress: m.Progress})
	if err != nil {
		return nil, err
	}
	defer bank.Close()
	balances, err := bank.Balances(ctx)
	if err != nil {
		return nil, err
	}
	var total int64
	for _, b := range balances {
		total += b
	}
	if _, err := timed(m.mirror(ctx, "run", "--once")); err != nil {
		return nil, err
	}
	f := &following{mirrorTrial: m, bank: bank}
	if err := f.start(ctx); err != nil {
		return nil, err
	}
	err = bank.During(ctx, m.cluster, func(ctx context.Context) error {
		return await.Beside(ctx, f.readTotal(total), func(ctx context.Context) error { return work(ctx, f) })
	})
	if f.kill(); err != nil {
		return nil, fmt.Errorf("%w\nthe mirror said:\n%s", err, &f.said)
	}
	if f.sums == 0 {
		f.wrong.Add("no read succeeded")
	}
	checks, err := m.checkEqual(ctx, bank)
	return append(checks, f.wrong.Result("total_right", "%d reads in PostgreSQL during %d transfers", f.sums, bank.Acknowledged())), err
}

func (f *following) start(ctx context.Context) error {
	process, ended := f.mirror(ctx, "run"), make(chan error, 1)
	process.Stderr = &f.said
	if err := process.Start(); err != nil {
		return err
	}
	f.process, f.ended = process, ended
	go func() {
		ended <- process.Wait()
		close(ended)
	}()
	return nil
}

func (f *following) kill() {
	_ = f.process.Process.Kill() // it may have ended
	<-f.ended
}

// readTotal returns a reader that checks each answer of PostgreSQL, and goes on while there are none.
func (f *following) readTotal(total int64) func(context.Context, <-chan struct{}) error {
	return func(ctx context.Context, stop <-chan struct{}) error {
		var last uint64
		r := &reconnecting{server: f.pg}
		defer r.close()
		return await.Repeat(ctx, stop, func() error {
			await.Sleep(ctx, sumEvery)
			text, err := r.query(ctx, "SELECT sum(balance), (SELECT revision FROM m._lockstep_mirror) FROM m.accounts")
			if err != nil {
				return nil
			}
			sum, at, _ := strings.Cut(text, "|")
			revision, _ := strconv.ParseUint(at, 10, 64)
			if f.sums++; sum != strconv.FormatInt(total, 10) || revision < last {
				f.wrong.Add("the total is %s at revision %d, after revision %d; want %d", sum, revision, last, total)
			}
			last = revision
			return nil
		})
	}
}

// reconnecting is a session that begins again after an error.
type reconnecting struct {
	server  *postgres.Server
	session *postgres.Session
}

func (r *reconnecting) query(ctx context.Context, statement string) (text string, err error) {
	if r.session == nil {
		if r.session, err = r.server.Connect(ctx); err != nil {
			r.session = nil
			return "", err
		}
	}
	if text, err = r.session.Query(ctx, statement); err != nil {
		r.close()
	}
	return text, err
}

func (r *reconnecting) close() {
	if r.session != nil {
		r.session.Close()
		r.session = nil
	}
}

// awaitWrite makes a write, and returns the time from its acknowledgement until PostgreSQL has it.
func (f *following) awaitWrite(ctx context.Context, r *reconnecting) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, mirrorPatience)
	defer cancel()
	o, err := f.cluster.Client().Transact(ctx, f.cluster.Group, []byte(`{"procedure":"write","params":{"id":"marker","value":1}}`), "")
	if err != nil {
		return 0, fmt.Errorf("writing a marker: %w", err)
	}
	for written := time.Now(); await.Sleep(ctx, readEvery); {
		select {
		case err := <-f.ended:
			return 0, fmt.Errorf("the mirror has ended by itself: %w", err)
		default:
		}
		if text, _ := r.query(ctx, fmt.Sprint("SELECT revision >= ", o.Revision, " FROM m._lockstep_mirror")); text == "t" {
			return time.Since(written), nil
		}
	}
	return 0, fmt.Errorf("waiting for revision %d in PostgreSQL: %w", o.Revision, context.Cause(ctx))
}

func (m *mirrorTrial) delay(ctx context.Context) (check.Results, error) {
	return m.follow(ctx, func(ctx context.Context, f *following) error {
		m.Progress("transfers at the full rate")
		r, span := &reconnecting{server: m.pg}, f.bank.Span()
		defer r.close()
		var delays []float64
		for end := time.Now().Add(m.Time); time.Now().Before(end); {
			took, err := f.awaitWrite(ctx, r)
			if err != nil {
				return err
			}
			delays = append(delays, stats.Millis(took))
		}
		m.note("rate", span.End().PerSecond, perSecond)
		m.note("behind, median", stats.Median(delays), "ms")
		m.note("behind, most", slices.Max(delays), "ms").below(delayGoalMillis)
		return nil
	})
}

// faults changes the schema in each round, and then kills a part while the mirror may be following that.
func (m *mirrorTrial) faults(ctx context.Context) (check.Results, error) {
	return m.follow(ctx, func(ctx context.Context, f *following) error {
		r, random := &reconnecting{server: m.pg}, rand.New(rand.NewPCG(m.Seed, 0))
		defer r.close()
		kills := []func() error{
			func() error { f.kill(); return f.start(ctx) },
			func() error { m.pg.Kill(); return m.pg.Start(ctx) },
			func() error { return m.killNode(ctx, m.cluster.Nodes()[random.IntN(len(m.cluster.Nodes()))]) },
		}
		round := 0
		for end := time.Now().Add(m.Time); round < len(noteColumns) || time.Now().Before(end); round++ {
			m.Progress(fmt.Sprint("round ", round+1))
			const balance = "      balance: {type: int}\n"
			schema := strings.Replace(trialSchema, balance, balance+"      "+noteColumns[round%len(noteColumns)]+"\n", 1)
			err := persist(ctx, 0, func() error {
				_, err := m.cluster.Client().PutSchema(ctx, m.cluster.Group, []byte(schema), client.SchemaOptions{AllowDrops: true, AllowBreaks: true})
				return err
			})
			if err != nil {
				return fmt.Errorf("changing the schema: %w", err)
			}
			await.Sleep(ctx, time.Duration(random.Int64N(int64(300*time.Millisecond))))
			if err := kills[round%len(kills)](); err != nil {
				return err
			}
			if _, err := f.awaitWrite(ctx, r); err != nil {
				return err
			}
		}
		m.note("schema changes, each followed by a kill", float64(round), "rounds")
		return nil
	})
}

func (m *mirrorTrial) killNode(ctx context.Context, n *cluster.Node) error {
	m.cluster.Kill(n)
	return m.cluster.Revive(ctx, n)
}
