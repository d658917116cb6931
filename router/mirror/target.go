package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// ownPrefix begins the names of what the mirror keeps beside the group's tables, whose names begin with a letter.
	ownPrefix     = "_lockstep"
	positionTable = ownPrefix + "_mirror"
	tablesTable   = ownPrefix + "_tables"
)

// state is what the target says about itself.
type state struct {
	group, history string // empty before the first load
	revision       uint64
	time           time.Time
	choice         []string // Config.Tables
	tables         []*table
	dropped        []*table // by a user
	evidence       evidence
	outdated       bool // an earlier version has created the mirror's own tables
}

// evidence lets the mirror notice what has happened behind its back.
type evidence struct {
	Witness witness  `json:"witness"`
	Lost    bool     `json:"lost,omitempty"`  // see errLost
	Files   []uint32 `json:"files,omitempty"` // of the tables: see tally
}

// name quotes the name of a table in the mirror's schema.
func (t *target) name(table string) string { return pgx.Identifier{t.schema, table}.Sanitize() }

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }

// literal quotes a value where PostgreSQL takes no parameter. It doesn't depend on any setting.
func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// read reads the state.
func (t *target) read(ctx context.Context) error {
	var exists bool
	if err := t.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", t.name(positionTable)).Scan(&exists); err != nil || !exists {
		t.state = state{}
		return err
	}
	if err := t.checkPolicies(ctx, positionTable, tablesTable); err != nil {
		return err
	}
	var s state
	var at *time.Time
	var positions int
	err := t.QueryRow(ctx, `SELECT "group", history, revision, time, choice, coalesce(to_jsonb(p)->'evidence', '{}'), NOT to_jsonb(p) ? 'evidence', count(*) OVER () FROM `+t.name(positionTable)+" p").
		Scan(&s.group, &s.history, &s.revision, &at, &s.choice, &s.evidence, &s.outdated, &positions)
	if errors.Is(err, pgx.ErrNoRows) || positions > 1 {
		return stopf("%s has %d rows, so the mirror's position is unknown: let a running restore end, or choose another schema with --schema", t.name(positionTable), positions)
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

// resume reads the state in order to write.
func (t *target) resume(ctx context.Context) error {
	err := t.begin(ctx, readCommitted)
	if err == nil {
		err = t.read(ctx)
	}
	if err == nil && t.state.outdated {
		err = t.upgrade(ctx)
	}
	if err != nil {
		return err
	}
	return t.end(ctx, "COMMIT")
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
	err := t.execAll(ctx, append(statements,
		"CREATE TABLE "+t.name(positionTable)+` ("group" text NOT NULL, history text NOT NULL, revision bigint NOT NULL, time timestamptz, choice text[])`,
		"INSERT INTO "+t.name(positionTable)+" VALUES ('', '', 0)",
		"CREATE TABLE "+t.name(tablesTable)+" (relation regclass NOT NULL, definition jsonb NOT NULL)")...)
	if err != nil {
		return err
	}
	return t.upgrade(ctx)
}

// upgrade completes the mirror's own tables. They have no key, and a publication needs an identity of their rows.
func (t *target) upgrade(ctx context.Context) error {
	return t.execAll(ctx,
		"ALTER TABLE "+t.name(positionTable)+" ADD COLUMN evidence jsonb NOT NULL DEFAULT '{}', REPLICA IDENTITY FULL",
		"ALTER TABLE "+t.name(tablesTable)+" REPLICA IDENTITY FULL")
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
	moved, err := t.Exec(ctx, "UPDATE "+t.name(positionTable)+` SET "group" = $1, history = $2, revision = $3, time = $4, choice = $9, evidence = $10 WHERE history = $5 AND revision = $6
		AND $7 = `+t.countOwn("$8"),
		next.group, next.history, next.revision, at, t.state.history, t.state.revision, len(next.tables), t.schema, next.choice, next.evidence)
	if err == nil && moved.RowsAffected() != 1 {
		err = errMoved
	}
	if err == nil {
		t.watch.whole.Store(false)
		err = t.end(ctx, "COMMIT")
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
