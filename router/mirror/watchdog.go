package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// statementTime is the deadline of a statement without Config.Patience.
	statementTime = 30 * time.Second
	// longestStatement limits one at which PostgreSQL works. The feed has passed its revision by then.
	longestStatement = time.Hour
	// probeTime limits the question what a late statement is doing.
	probeTime = 2 * time.Second
)

// errStalled means that a statement has missed its deadline.
var errStalled = errors.New("PostgreSQL hasn't answered")

// watchdog gives each statement a deadline. No fixed one suits both a commit and the index of a big table,
// so it extends the deadline while a second connection shows that PostgreSQL is working.
type watchdog struct {
	connect *pgx.ConnConfig
	limit   time.Duration
	strict  bool // only statements about whole tables get more time
	timer   *time.Timer
	stop    func()

	pid   atomic.Uint32
	began atomic.Pointer[time.Time] // nil between statements
	whole atomic.Bool               // the transaction reads or writes whole tables
}

func (m *Mirror) newWatchdog() *watchdog {
	limit := cmp.Or(m.cfg.Patience, statementTime)
	return &watchdog{connect: m.connect, limit: limit, strict: m.cfg.Once, timer: time.NewTimer(limit)}
}

// arm begins the time of a statement, or begins it again after progress.
func (w *watchdog) arm() {
	w.began.Store(new(time.Now()))
	w.timer.Reset(w.limit)
}

func (w *watchdog) disarm() { w.began.Store(nil) }

func (w *watchdog) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	w.arm()
	return ctx
}

func (w *watchdog) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) { w.disarm() }

func (w *watchdog) start(ctx context.Context, abort context.CancelCauseFunc) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	w.stop = func() { cancel(); <-ended }
	go func() {
		defer close(ended)
		for {
			select {
			case <-ctx.Done():
				return
			case <-w.timer.C:
			}
			began := w.began.Load()
			if began == nil || time.Since(*began) < w.limit {
				continue
			}
			waited := time.Since(*began)
			switch why, works := w.probe(ctx); {
			case w.began.Load() != began:
			case works && waited < longestStatement && (!w.strict || w.whole.Load()):
				w.timer.Reset(w.limit)
			default:
				abort(fmt.Errorf("%w for %s: %s", errStalled, waited.Round(100*time.Millisecond), why))
			}
		}
	}()
}

// probe says what the statement is doing.
func (w *watchdog) probe(ctx context.Context) (why string, works bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	var kind, event string
	conn, err := pgx.ConnectConfig(ctx, w.connect)
	if err == nil {
		defer conn.Close(ctx)
		err = conn.QueryRow(ctx, "SELECT coalesce(wait_event_type, ''), coalesce(wait_event, '') FROM pg_stat_activity WHERE pid = $1",
			pgx.QueryExecModeExec, w.pid.Load()).Scan(&kind, &event)
	}
	switch {
	case hasState(err, tooManyConnections, cancelled):
		return "its limits keep a second connection from asking why: look at pg_stat_activity", w.whole.Load()
	case err != nil:
		return "a second connection can't find out why: check the server and the network, and that a pool has two free sessions", false
	case event == "SyncRep":
		return "the commit waits for a synchronous standby: bring that back, or set synchronous_commit = local for the mirror's user", false
	case kind == "Client":
		return "it waits for data: check the network and the group's nodes", false
	case event == "PgSleep", kind == "Extension":
		return "a trigger or function waits (" + event + "): change or drop it", false
	}
	return "it is still working: look at its load, its triggers, and foreign keys without an index", true
}

// orStalled returns the watchdog's error if that has ended ctx.
func orStalled(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, errStalled) {
		return cause
	}
	return err
}
