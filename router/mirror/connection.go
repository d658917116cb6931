package mirror

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"lockstep/txlog/sleep"
)

const (
	// lockPatience is how long the server may need to notice that a killed mirror has gone.
	lockPatience = 5 * time.Second
	lockEvery    = 50 * time.Millisecond

	readCommitted  = "BEGIN ISOLATION LEVEL READ COMMITTED"
	repeatableRead = "BEGIN ISOLATION LEVEL REPEATABLE READ"
)

// target is a connection to the mirror's schema.
type target struct {
	*pgx.Conn
	schema string
	state  state // as last read or committed
	watch  *watchdog
	// A pool may lend the server's session to others between two transactions. So a pooled connection
	// begins the next one as it ends the last, and its settings and its lock last for only one.
	pooled bool
	setup  string // the statements that follow each BEGIN of a pooled connection
}

// ErrUnreachable means that PostgreSQL doesn't answer, or takes no connection at the moment.
var ErrUnreachable = errors.New("connecting to PostgreSQL")

// open connects. abort must end ctx, and is called if a statement has missed its deadline.
func (m *Mirror) open(ctx context.Context, abort context.CancelCauseFunc) (*target, error) {
	watch, cfg := m.newWatchdog(), m.connect.Copy()
	cfg.Tracer, cfg.ConnectTimeout = watch, min(cfg.ConnectTimeout, watch.limit)
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, connectError(err)
	}
	watch.start(ctx, abort)
	t := &target{Conn: conn, schema: m.cfg.Schema, watch: watch}
	if err := t.setUp(ctx); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

// connectError keeps only the last attempt. The library lists all, with and without TLS.
func connectError(err error) error {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case !ok:
		attempts := strings.Split(err.Error(), "\n\t")
		return fmt.Errorf("%w: %s", ErrUnreachable, attempts[len(attempts)-1])
	case refused.Code == undefinedObject, strings.Contains(refused.Message, "unsupported startup parameter"):
		return stopf("connecting to PostgreSQL: %w: the mirror doesn't support this option or its value: remove it from the address", refused)
	case passes(refused):
		return fmt.Errorf("%w: %w", ErrUnreachable, refused)
	case refused.Code == notPermitted:
		return stopf("connecting to PostgreSQL: %w: %s", refused, neededRights)
	}
	return stopf("connecting to PostgreSQL: %w", refused)
}

func (t *target) setUp(ctx context.Context) error {
	if encoding := t.PgConn().ParameterStatus("server_encoding"); encoding != "UTF8" {
		return stopf("the database has the encoding %s, which can't hold all text: create one with ENCODING 'UTF8'", encoding)
	}
	// Limits for people's queries would end every long load. The watchdog takes their place.
	settings := []string{
		"", "statement_timeout = 0", "idle_in_transaction_session_timeout = 0", fmt.Sprint("lock_timeout = ", lockTime.Milliseconds()), "jit = off",
		fmt.Sprint("tcp_keepalives_idle = ", keepAlive.Seconds()), fmt.Sprint("tcp_keepalives_interval = ", keepAlive.Seconds()), "tcp_keepalives_count = 3",
	}
	var version int
	_, _ = fmt.Sscanf(t.PgConn().ParameterStatus("server_version"), "%d", &version) // an unknown one counts as old
	for setting, since := range map[string]int{"idle_session_timeout": 14, "transaction_timeout": 17} {
		if version >= since {
			settings = append(settings, setting+" = 0")
		}
	}
	t.setup = strings.Join(settings, "; SET LOCAL ")
	var pid uint32
	err := t.execAll(ctx, readCommitted+t.setup)
	if err == nil {
		err = t.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid)
	}
	t.watch.pid.Store(pid)
	// A pool makes up the process id that it announces.
	if t.pooled = pid != t.PgConn().PID(); err == nil && !t.pooled {
		err = t.execAll(ctx, strings.Join(settings, "; SET ")+"; COMMIT")
	}
	if err != nil && strings.Contains(err.Error(), "statement pooling") {
		return stopf("%w: the mirror needs transactions: give its pool the pool_mode transaction or session, or connect it directly", err)
	} else if err != nil {
		return fmt.Errorf("%w: %w", errSetup, err)
	}
	return nil
}

// errSetup means that the address is right, but the first statements failed, as by a timeout of the database.
var errSetup = errors.New("setting up the session in PostgreSQL")

func (t *target) close() {
	t.watch.stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = t.Close(ctx) // the server undoes what isn't committed
	select {
	case <-t.PgConn().CleanupDone(): // an abandoned statement is cancelled, or its session would keep the lock
	case <-ctx.Done():
	}
}

func (t *target) execAll(ctx context.Context, statements ...string) error {
	for _, s := range statements {
		if _, err := t.Exec(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// texts returns the only column of a query.
func (t *target) texts(ctx context.Context, query string, args ...any) ([]string, error) {
	rows, _ := t.Query(ctx, query, args...)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// begin takes readCommitted or repeatableRead.
func (t *target) begin(ctx context.Context, statement string) error {
	if t.pooled {
		statement = "ROLLBACK; " + statement + t.setup
	}
	return t.execAll(ctx, statement)
}

// end takes COMMIT or ROLLBACK.
func (t *target) end(ctx context.Context, statement string) error {
	if t.pooled {
		statement += "; " + readCommitted + t.setup
	}
	return t.execAll(ctx, statement)
}

// rollback ends a transaction that has failed. If that fails too, so does the session's next statement.
func (t *target) rollback(ctx context.Context) {
	if t.pooled || t.PgConn().TxStatus() != 'I' {
		_ = t.end(ctx, "ROLLBACK")
	}
}

// lock makes this the only mirror of the schema, until the connection ends. The session of an earlier
// holder may outlive it, if its host was lost or paused.
func (t *target) lock(ctx context.Context, owner string, epoch uint64) error {
	sum, who := sha256.Sum256([]byte("lockstep mirror "+t.schema)), sha256.Sum256([]byte(owner))
	high, low := int32(binary.BigEndian.Uint32(sum[:])>>1), int32(binary.BigEndian.Uint32(sum[4:])>>1)
	own := fmt.Sprintf("lockstep-mirror %x ", who[:8])
	name, try := "application_name = "+literal(fmt.Sprint(own, epoch)), "SELECT pg_try_advisory_lock($1, $2)"
	if t.pooled {
		t.setup, try = t.setup+"; SET LOCAL "+name, "SELECT pg_try_advisory_xact_lock($1, $2)"
	} else if err := t.execAll(ctx, "SET "+name); err != nil {
		return err
	}
	for giveUp := time.Now().Add(lockPatience); ; {
		t.rollback(ctx) // a transaction sees pg_stat_activity as it first was
		var locked bool
		if err := t.QueryRow(ctx, try, high, low).Scan(&locked); err != nil || locked {
			t.setup += fmt.Sprintf("; SELECT pg_advisory_xact_lock(%d, %d)", high, low)
			return err
		}
		var pid int32
		var application, from string
		err := t.QueryRow(ctx, `SELECT pid, coalesce(application_name, ''), coalesce(host(client_addr), 'an unknown host') FROM pg_locks JOIN pg_stat_activity USING (pid)
			WHERE locktype = 'advisory' AND granted AND classid::int8 = $1 AND objid::int8 = $2 AND objsubid = 2 AND datname = current_database()`, high, low).Scan(&pid, &application, &from)
		rest, ours := strings.CutPrefix(application, own)
		if held, bad := strconv.ParseUint(rest, 10, 64); err == nil && ours && bad == nil && held <= epoch {
			_, err = t.Exec(ctx, "SELECT pg_terminate_backend($1)", pid)
		} else if err == nil && time.Now().After(giveUp) {
			return stopf("another mirror writes to the schema %s (session %d, from %s): stop that one, or choose another schema with --schema", t.schema, pid, from)
		}
		if err != nil && !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		if !sleep.For(ctx, lockEvery) {
			return ctx.Err()
		}
	}
}
