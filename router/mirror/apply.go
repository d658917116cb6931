package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// apply commits a batch with the next position.
func (s *session) apply(ctx context.Context, b *batch, next state) error {
	err := s.applyRows(ctx, b, next, false)
	if hasState(err, uniqueViolation) {
		// A user's unique index sees rows one by one, and two of them may have exchanged their values.
		for _, t := range next.tables {
			if refers := s.target.checkReferrers(ctx, t); refers != nil && b.rows[t.Name] != nil {
				return fmt.Errorf("%v; %w", err, refers)
			}
		}
		err = s.applyRows(ctx, b, next, true)
	}
	if err != nil && !passes(err) {
		if again := s.target.read(ctx); again != nil || s.target.state.dropped != nil {
			return errMoved // the next session loads a dropped table again
		}
	}
	return err
}

// applyRows updates rows in place, unless it is to delete them first.
func (s *session) applyRows(ctx context.Context, b *batch, next state, deletes bool) error {
	var statements pgx.Batch
	statements.Queue("BEGIN")
	for _, t := range next.tables {
		if err := s.queueRows(&statements, t, b.rows[t.Name], deletes); err != nil {
			return err
		}
	}
	defer s.target.rollback(ctx)
	if err := s.target.SendBatch(ctx, &statements).Close(); err != nil {
		return fmt.Errorf("writing the changes up to revision %d: %w", next.revision, err)
	}
	return s.target.commit(ctx, next)
}

func (s *session) queueRows(statements *pgx.Batch, t *table, rows map[string]json.RawMessage, deletes bool) error {
	if len(rows) == 0 {
		return nil
	}
	e := t.encoder()
	gone, kept := make(columns, len(t.Key)), make(columns, len(t.Columns))
	for key, row := range rows {
		if row == nil || deletes {
			// A row with a key that PostgreSQL can't hold was never there.
			if cells, err := e.keyOf([]byte(key)); err == nil {
				gone.add(cells)
			} else if !errors.As(err, new(*unfitError)) {
				return err
			}
		}
		if row != nil {
			cells, err := e.row(row)
			if err != nil {
				return err
			}
			kept.add(cells)
		}
	}
	name, key := s.target.name(t.Name), strings.Join(t.names(t.Key), ", ")
	if gone[0] != nil {
		statements.Queue(fmt.Sprintf("DELETE FROM %s WHERE (%s) IN (%s)", name, key, selectArrays(t, t.Key)), gone.arguments()...)
	}
	if kept[0] != nil {
		var sets []string
		for _, c := range t.Columns {
			if !t.isKey(c.ID) {
				sets = append(sets, fmt.Sprintf("%s = excluded.%[1]s", quote(c.Name)))
			}
		}
		action := "NOTHING"
		if sets != nil {
			action = "UPDATE SET " + strings.Join(sets, ", ")
		}
		statements.Queue(fmt.Sprintf("INSERT INTO %s AS mirrored (%s) %s ON CONFLICT (%s) DO %s", name, strings.Join(t.names(t.all()), ", "), selectArrays(t, t.all()), key, action), kept.arguments()...)
	}
	return nil
}

// columns has the cells of rows as one array for each column, so that one statement takes any number of rows.
type columns [][]pgtype.Text

func (c columns) add(cells [][]byte) {
	for i, cell := range cells {
		c[i] = append(c[i], pgtype.Text{String: string(cell), Valid: cell != nil})
	}
}

func (c columns) arguments() (list []any) {
	for _, cells := range c {
		list = append(list, pgtype.FlatArray[pgtype.Text](cells))
	}
	return list
}

// selectArrays returns a query for the rows in the arguments of columns.
func selectArrays(t *table, ids []uint32) string {
	var values, arrays, names []string
	for i, id := range ids {
		values = append(values, fmt.Sprintf("c%d::%s", i, sqlType(t.column(id))))
		arrays, names = append(arrays, fmt.Sprintf("unnest($%d::text[])", i+1)), append(names, fmt.Sprint("c", i))
	}
	return fmt.Sprintf("SELECT %s FROM ROWS FROM (%s) AS given (%s)", strings.Join(values, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "))
}
