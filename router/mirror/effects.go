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
	// actingKey is the condition for a foreign key in pg_constraint that deletes or changes rows.
	actingKey   = "(confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd'))"
	exemptOwner = "exempt the mirror's user with ALTER TABLE … NO FORCE ROW LEVEL SECURITY; the policies still apply to others"
)

// tally is what PostgreSQL knows about a mirrored table.
type tally struct {
	Name string
	// File changes when the table is emptied, rewritten, or restored from a dump.
	File uint32
	// Writes counts the rows that this session has written, also through triggers and foreign keys.
	Writes int64
	// Uncounted means that a trigger may have written, and PostgreSQL doesn't count.
	Uncounted bool
	// Outside names a foreign key by which a table that isn't the mirror's changes this one.
	Outside *string
}

func (t *target) tallies(ctx context.Context) ([]tally, error) {
	rows, _ := t.Query(ctx, fmt.Sprintf(`SELECT relname::text, relfilenode,
		pg_stat_get_xact_tuples_inserted(c.oid) + pg_stat_get_xact_tuples_updated(c.oid) + pg_stat_get_xact_tuples_deleted(c.oid),
		bool_or(relhastriggers) OVER () AND NOT current_setting('track_counts')::bool,
		(SELECT min(conname::text) FROM pg_constraint WHERE conrelid = c.oid AND %[2]s AND confrelid NOT IN (SELECT relation::oid FROM %[1]s))
		FROM %[1]s JOIN pg_class c ON c.oid = relation`, t.name(tablesTable), actingKey))
	return pgx.CollectRows(rows, pgx.RowToStructByPos[tally])
}

// commitChecked commits unless something else has changed the tables. own counts the mirror's writes since
// the tallies before, and proven names tables that are known to be equal. A table in doubt is compared with the group's.
func (s *session) commitChecked(ctx context.Context, next state, before []tally, own map[string]int64, proven []string) error {
	t := s.target
	after, err := t.tallies(ctx)
	if err != nil {
		return err
	}
	earlier := map[uint32]int64{}
	for _, was := range before {
		earlier[was.File] = was.Writes
	}
	next.evidence.Files = nil
	for _, is := range after {
		i := slices.IndexFunc(next.tables, func(t *table) bool { return t.Name == is.Name })
		if i < 0 {
			return errMoved
		}
		if is.Outside != nil {
			return stopf("the foreign key %s lets a table outside the mirror change the rows of %s: drop that constraint, or its ON DELETE and ON UPDATE", *is.Outside, is.Name)
		}
		next.evidence.Files = append(next.evidence.Files, is.File)
		replaced := t.state.evidence.Files != nil && !slices.Contains(t.state.evidence.Files, is.File)
		written := is.Writes-earlier[is.File] > own[is.Name] || is.Uncounted && len(own)+len(proven) > 0
		if !replaced && !written || slices.Contains(proven, is.Name) {
			continue
		}
		s.enter(Loading)
		staged, err := s.stage(ctx, t, next.tables[i], next.revision, "")
		if err == nil {
			err = t.checkEqual(ctx, next.tables[i], staged)
		}
		if replaced && errors.Is(err, errDiffers) {
			return stopf("the table %s was emptied, restored or rewritten in PostgreSQL, and differs from the group's: let a running restore end, or drop the table, and the mirror loads it again", is.Name)
		} else if err != nil {
			return err
		}
	}
	return t.commit(ctx, next)
}

var errDiffers = errors.New("would differ from the group's")

// differs is the error for writes that PostgreSQL has skipped, changed or passed on.
func (t *target) differs(ctx context.Context, of *table) error {
	return stopf("the rows of %s %w, so the mirror has undone its writes: %s", of.Name, errDiffers, t.suspectAdditions(ctx, "", false))
}

// checkEqual compares a table with its staged rows, and drops those.
func (t *target) checkEqual(ctx context.Context, of *table, staged string) error {
	found, err := compare(ctx, t, of, staged, time.Now())
	if err == nil && found.Differing > 0 {
		return t.differs(ctx, of)
	}
	return err
}

// checkPolicies refuses tables of which row security may hide rows from the mirror. It could neither delete
// those, nor notice that.
func (t *target) checkPolicies(ctx context.Context, tables ...string) error {
	names, err := t.texts(ctx, `SELECT DISTINCT relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, unnest(ARRAY['r', 'd']) AS command
		WHERE nspname = $1 AND relname = ANY ($2) AND row_security_active(c.oid) AND (
			SELECT bool_or(polpermissive AND total) AND bool_and(polpermissive OR total)
			FROM pg_policy, LATERAL (SELECT pg_get_expr(polqual, polrelid) = 'true') AS p (total) WHERE polrelid = c.oid AND polcmd::text IN ('*', command)
			AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE r = 0 OR pg_has_role(r, 'USAGE'))
		) IS NOT TRUE ORDER BY 1`, t.schema, tables)
	if err != nil || len(names) == 0 {
		return err
	}
	return stopf("a row-level security policy may hide rows of %s from the mirror: %s", strings.Join(names, ", "), exemptOwner)
}
