package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"lockstep/router/client"
)

// shownAdditions limits the objects that an error names.
const shownAdditions = 10

// rowError says which row PostgreSQL has refused. Its text lacks the key, which not everybody may see.
type rowError struct {
	error
	rowKey
	line string // the row's cells
}

func (e *rowError) Unwrap() error { return e.error }

func refusedRow(err error, t *table, row []byte) error {
	e := t.encoder()
	cells, _ := e.row(row) // it was sent that way
	return &rowError{err, e.rowKey(), string(appendLine(nil, cells))}
}

// blame finds the row of a refused statement by halves. PostgreSQL often doesn't even name its table.
func (s *session) blame(ctx context.Context, writes []write, err error) error {
	refused, _ := errors.AsType[*pgconn.PgError](err)
	fails := func(some []write) bool {
		defer s.target.rollback(ctx)
		if s.target.begin(ctx, readCommitted) != nil {
			return false
		}
		_, err := s.target.send(ctx, some, false)
		return hasState(err, refused.Code) && err.Error() == refused.Error()
	}
	for len(writes) > 1 {
		if half := len(writes) / 2; fails(writes[:half]) {
			writes = writes[:half]
		} else {
			writes = writes[half:]
		}
	}
	if len(writes) == 0 || writes[0].row == nil || !fails(writes) {
		return err
	}
	return refusedRow(fmt.Errorf("table %s: %w", writes[0].table.Name, err), writes[0].table, writes[0].row)
}

// getPast loads all tables if the group may have corrected what PostgreSQL has refused. The feed would repeat it.
func (s *session) getPast(ctx context.Context, refused error) error {
	if r, ok := errors.AsType[*rowError](refused); ok {
		if row, _, err := s.source.Row(ctx, s.cfg.Group, r.table.Name, r.keyTexts(), client.ReadOptions{}); err == nil {
			if cells, err := r.table.encoder().row(row); err == nil && string(appendLine(nil, cells)) == r.line {
				return refused
			}
		}
	}
	if present, err := s.present(ctx); err != nil || present.Revision <= s.attempted {
		return refused
	}
	return s.reload(ctx, "PostgreSQL has refused a row of the feed")
}

// withRemedy adds what to do to an error of PostgreSQL that needs a person.
func (s *session) withRemedy(ctx context.Context, err error) error {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || passes(err) || errors.As(err, new(stopError)) {
		return err
	}
	inFunction := refused.Where != "" && !strings.HasPrefix(refused.Where, "COPY ")
	switch {
	case inFunction:
	case lacksIdentity(err):
		return stopf("%w: %s Publish all columns of that table%s", err, refused.Detail, s.target.columnLists(ctx))
	case refused.Routine == "ExecWithCheckOptions":
		return stopf("%w: %s", err, exemptOwner)
	case refused.Code == notPermitted:
		return stopf("%w: %s", err, neededRights)
	case refused.Code == tooBig && refused.Routine == "RelationGetBufferForTuple":
		return stopf("%w: shorten or delete the row, or leave the table out with --tables", err)
	case hasState(err, "23", tooBig) && refused.TableName != "" && !strings.HasPrefix(refused.ConstraintName, ownPrefix):
		return stopf("%w: drop that constraint or index in PostgreSQL, because the group doesn't have it", err)
	case hasState(err, "42") && (refused.Position > 0 || hasState(err, "42P", "42701", "42703")):
		return stopf("%w: if somebody has changed a mirrored table, drop it in PostgreSQL; if one that begins with %s, choose another --schema", err, ownPrefix)
	}
	table := ""
	if r, ok := errors.AsType[*rowError](err); ok {
		table = r.table.Name
	}
	s.target.rollback(ctx)
	return stopf("%w: %s", err, s.target.suspectAdditions(ctx, table, true))
}

// suspectAdditions advises to remove what users have added to a table, or to any. Without refusing, that is
// only what can change rows.
func (t *target) suspectAdditions(ctx context.Context, table string, refusing bool) string {
	names, _ := t.texts(ctx, `SELECT pg_describe_object(class, id, 0) FROM (
		SELECT tableoid, oid, tgrelid FROM pg_trigger WHERE NOT tgisinternal AND tgenabled <> 'D'
		UNION ALL SELECT tableoid, oid, ev_class FROM pg_rewrite
		UNION ALL SELECT tableoid, oid, conrelid FROM pg_constraint WHERE `+actingKey+` OR $2 AND contype = 'c'
		UNION ALL SELECT tableoid, oid, adrelid FROM pg_attrdef WHERE $2
		UNION ALL SELECT 'pg_class'::regclass::oid, indexrelid, indrelid FROM pg_index WHERE $2 AND NOT indisprimary
		) AS added (class, id, target) JOIN `+t.name(tablesTable)+` ON relation = target WHERE $1 IN ('', definition->>'name') ORDER BY 1`, table, refusing) // the advice holds without them
	const changed = "if somebody has changed the columns of a mirrored table, drop it in PostgreSQL"
	if len(names) == 0 {
		return "look at PostgreSQL's log; " + changed
	}
	if len(names) > shownAdditions {
		names = append(slices.Clip(names[:shownAdditions]), "…")
	}
	return "change or drop the cause in PostgreSQL, which is probably among these: " + strings.Join(names, ", ") + "; " + changed
}
