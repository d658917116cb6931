package mirror

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// ownPrefix begins the names of what the mirror keeps beside the group's tables, whose names begin with a letter.
	ownPrefix     = "_lockstep"
	positionTable = ownPrefix + "_mirror"
	tablesTable   = ownPrefix + "_tables"

	connectTime = 10 * time.Second
	// lockPatience is how long the server may need to notice that a killed mirror has gone.
	lockPatience = 5 * time.Second
	lockEvery    = 50 * time.Millisecond
	// keepAlive makes both sides notice a lost host after about four times as long.
	keepAlive = 5 * time.Second
)

// CheckTarget returns an error if a target's address is invalid. The error has no password.
func CheckTarget(address string) error {
	_, err := parseTarget(address)
	return err
}

func parseTarget(address string) (*pgx.ConnConfig, error) {
	c, err := pgx.ParseConfig(address)
	if err != nil || strings.TrimSpace(address) == "" { // the library's message may quote a password
		return nil, errors.New("the target is no address of PostgreSQL, or names a file that can't be read: write postgres://USER:PASSWORD@HOST:PORT/DATABASE, with %XX for special characters")
	}
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = connectTime
	}
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: keepAlive, Interval: keepAlive, Count: 3}}
	c.DialFunc, c.RuntimeParams["client_encoding"] = dialer.DialContext, "UTF8"
	return c, nil
}

// CheckSchema returns an error if PostgreSQL can't have a schema of that name.
func CheckSchema(name string) error {
	if len(name) > maxName || strings.HasPrefix(name, "pg_") || name == "information_schema" || strings.ContainsRune(name, 0) {
		return fmt.Errorf("PostgreSQL can't have a schema %q: choose a name of up to %d bytes that doesn't begin with pg_, with --schema", name, maxName)
	}
	return nil
}

// target is a connection to the mirror's schema.
type target struct {
	*pgx.Conn
	schema string
	state  state // as last read or committed
}

// state is what the target says about itself.
type state struct {
	group, history string // empty before the first load
	revision       uint64
	time           time.Time
	choice         []string // Config.Tables
	tables         []*table
	dropped        []*table // by a user
}

// ErrUnreachable means that PostgreSQL doesn't answer, or takes no connection at the moment.
var ErrUnreachable = errors.New("connecting to PostgreSQL")

func (m *Mirror) open(ctx context.Context) (*target, error) {
	conn, err := pgx.ConnectConfig(ctx, m.connect)
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && passes(refused) {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, refused)
	} else if ok { // the library lists every attempt, with and without TLS
		return nil, fmt.Errorf("connecting to PostgreSQL: %w", refused)
	} else if err != nil {
		attempts := strings.Split(err.Error(), "\n\t")
		return nil, fmt.Errorf("%w: %s", ErrUnreachable, attempts[len(attempts)-1])
	}
	t := &target{Conn: conn, schema: m.cfg.Schema}
	if encoding := conn.PgConn().ParameterStatus("server_encoding"); encoding != "UTF8" {
		t.close()
		return nil, stopf("the database has the encoding %s, which can't hold all text: create one with ENCODING 'UTF8'", encoding)
	}
	// Limits for people's queries would end every long load.
	if _, err := conn.Exec(ctx, fmt.Sprintf(`SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET lock_timeout = %d;
		SET default_transaction_isolation = 'read committed'; SET jit = off; SET tcp_keepalives_idle = %d; SET tcp_keepalives_interval = %[2]d; SET tcp_keepalives_count = 3`,
		lockTime.Milliseconds(), keepAlive/time.Second)); err != nil {
		t.close()
		return nil, fmt.Errorf("setting up the session in PostgreSQL: %w", err)
	}
	return t, nil
}

func (t *target) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = t.Close(ctx) // the server undoes what isn't committed
}

// name quotes the name of a table in the mirror's schema.
func (t *target) name(table string) string { return pgx.Identifier{t.schema, table}.Sanitize() }

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }

// literal quotes a value where PostgreSQL takes no parameter. It doesn't depend on any setting.
func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// lock makes this the only mirror of the schema, until the connection ends. The session of an earlier
// holder may outlive it, if its host was lost or paused.
func (t *target) lock(ctx context.Context, owner string, epoch uint64) error {
	sum, who := sha256.Sum256([]byte("lockstep mirror "+t.schema)), sha256.Sum256([]byte(owner))
	high, low := int32(binary.BigEndian.Uint32(sum[:])>>1), int32(binary.BigEndian.Uint32(sum[4:])>>1)
	own := fmt.Sprintf("lockstep-mirror %x ", who[:8])
	if _, err := t.Exec(ctx, "SELECT set_config('application_name', $1, false)", fmt.Sprint(own, epoch)); err != nil {
		return err
	}
	for giveUp := time.Now().Add(lockPatience); ; {
		var locked bool
		if err := t.QueryRow(ctx, "SELECT pg_try_advisory_lock($1, $2)", high, low).Scan(&locked); err != nil || locked {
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
		select {
		case <-time.After(lockEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// read reads the state.
func (t *target) read(ctx context.Context) error {
	var exists bool
	if err := t.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", t.name(positionTable)).Scan(&exists); err != nil || !exists {
		return err
	}
	var s state
	var at *time.Time
	err := t.QueryRow(ctx, `SELECT "group", history, revision, time, choice FROM `+t.name(positionTable)).Scan(&s.group, &s.history, &s.revision, &at, &s.choice)
	if errors.Is(err, pgx.ErrNoRows) {
		return stopf("%s has lost its row, so the mirror's position is unknown: choose another schema with --schema", t.name(positionTable))
	} else if err != nil {
		return fmt.Errorf("reading the mirror's position: %w", err)
	}
	if at != nil {
		s.time = *at
	}
	rows, _ := t.Query(ctx, "SELECT definition, coalesce(relname::text, ''), coalesce(nspname::text, '') FROM "+t.name(tablesTable)+
		" LEFT JOIN pg_class c ON c.oid = relation LEFT JOIN pg_namespace n ON n.oid = relnamespace ORDER BY 2")
	defer rows.Close()
	for rows.Next() {
		d, name, schema := &table{}, "", ""
		switch err := rows.Scan(d, &name, &schema); {
		case err != nil:
			return err
		case name == "":
			s.dropped = append(s.dropped, d)
		case name != d.Name || schema != t.schema:
			return stopf("the mirror's table %s is now called %s: rename it back, or drop it", t.name(d.Name), pgx.Identifier{schema, name}.Sanitize())
		default:
			s.tables = append(s.tables, d)
		}
	}
	t.state = s
	return rows.Err()
}

// create makes the schema and the mirror's own tables. The column of type regclass identifies a table
// even after pg_dump and pg_upgrade.
func (t *target) create(ctx context.Context) error {
	var exists bool
	if err := t.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)", t.schema).Scan(&exists); err != nil {
		return err
	}
	var statements []string
	if !exists { // IF NOT EXISTS would need the right to create one
		statements = append(statements, "CREATE SCHEMA "+quote(t.schema))
	}
	return t.execAll(ctx, append(statements,
		"CREATE TABLE "+t.name(positionTable)+` ("group" text NOT NULL, history text NOT NULL, revision bigint NOT NULL, time timestamptz, choice text[])`,
		"INSERT INTO "+t.name(positionTable)+" VALUES ('', '', 0)",
		"CREATE TABLE "+t.name(tablesTable)+" (relation regclass NOT NULL, definition jsonb NOT NULL)")...)
}

func (t *target) execAll(ctx context.Context, statements ...string) error {
	for _, s := range statements {
		if _, err := t.Exec(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// errMoved means that the target isn't as this session left it.
var errMoved = errors.New("something else has changed the mirror's position or tables")

// commit ends the open transaction at a position. The transaction has locked the tables that it wrote,
// so this also proves that they are the mirror's own.
func (t *target) commit(ctx context.Context, next state) error {
	var at *time.Time
	if !next.time.IsZero() {
		at = &next.time
	}
	moved, err := t.Exec(ctx, "UPDATE "+t.name(positionTable)+` SET "group" = $1, history = $2, revision = $3, time = $4, choice = $9 WHERE history = $5 AND revision = $6
		AND $7 = `+t.countOwn("$8"),
		next.group, next.history, next.revision, at, t.state.history, t.state.revision, len(next.tables), t.schema, next.choice)
	if err == nil && moved.RowsAffected() != 1 {
		err = errMoved
	}
	if err == nil {
		_, err = t.Exec(ctx, "COMMIT")
	}
	if err == nil {
		t.state = next
	}
	return err
}

// countOwn is an expression for the number of the mirror's tables that are under their names. The parameter is the schema.
func (t *target) countOwn(parameter string) string {
	return "(SELECT count(*) FROM " + t.name(tablesTable) + " WHERE relation = to_regclass(format('%I.%I', " + parameter + "::text, definition->>'name')))"
}

// claim keeps users from replacing the mirror's tables until the transaction ends, and from indexing those
// that lose something. That would stop a VACUUM of the others too.
func (t *target) claim(ctx context.Context, changes []change) error {
	for _, c := range changes {
		if c.from == nil {
			continue
		}
		mode := "ACCESS SHARE"
		if c.to == nil || c.load || slices.ContainsFunc(c.columns, func(p columnChange) bool { return p.to == nil }) {
			mode = "SHARE UPDATE EXCLUSIVE"
		}
		_, err := t.Exec(ctx, "LOCK "+t.name(c.from.Name)+" IN "+mode+" MODE")
		if hasState(err, undefinedTable) {
			return errMoved
		} else if err != nil {
			return err
		}
	}
	var own int
	if err := t.QueryRow(ctx, "SELECT "+t.countOwn("$1"), t.schema).Scan(&own); err != nil || own == len(t.state.tables) {
		return err
	}
	return errMoved
}

// These are codes of PostgreSQL's errors.
const (
	uniqueViolation  = "23505"
	deadlock         = "40P01"
	undefinedTable   = "42P01"
	lockNotAvailable = "55P03"
)

func hasState(err error, codes ...string) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains(codes, refused.Code)
}

// rollback ends a transaction that has failed. If that fails too, so does the session's next statement.
func (t *target) rollback(ctx context.Context) {
	if t.PgConn().TxStatus() != 'I' {
		_, _ = t.Exec(ctx, "ROLLBACK")
	}
}
