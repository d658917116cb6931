package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// functionPatience is how long Lockstep's client repeats a function that conflicts.
const functionPatience = 10 * time.Second

// ownFunctions is Lockstep. All callers share one Go client.
type ownFunctions struct {
	client *client.Client
	group  string
}

func (s *ownFunctions) run(ctx context.Context, _ int, f function) (committed bool, attempts int, err error) {
	done, err := client.InTransaction(ctx, s.client, s.group, "", func(tx *client.Tx) (struct{}, error) {
		return struct{}{}, f(func(sql string, params ...any) ([][]string, error) {
			results, err := tx.Execute(ctx, client.Statement{SQL: sql, Params: params})
			if err != nil {
				return nil, err
			}
			return textsOf(results[0].Rows), nil
		})
	})
	problem, isProblem := errors.AsType[*client.Problem](err)
	if errors.Is(err, errDeclined) || isProblem && problem.Code == "contended" {
		return false, done.Attempts, nil
	}
	return err == nil, done.Attempts, err
}

func (s *ownFunctions) read(ctx context.Context, sql string) ([]string, error) {
	result, err := s.client.SQL(ctx, s.group, client.Statement{SQL: sql}, client.SQLOptions{})
	if err != nil {
		return nil, err
	}
	return slices.Concat(textsOf(result.Rows)...), nil
}

// textsOf is only for numbers, and for strings without escapes.
func textsOf(raw [][]json.RawMessage) (rows [][]string) {
	for _, cells := range raw {
		row := make([]string, len(cells))
		for i, cell := range cells {
			row[i] = strings.Trim(string(cell), `"`)
		}
		rows = append(rows, row)
	}
	return rows
}

// postgresFunctions is PostgreSQL at the level serializable. Each caller has a connection.
type postgresFunctions struct{ callers []*pgx.Conn }

func (s *postgresFunctions) run(ctx context.Context, caller int, f function) (committed bool, attempts int, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	conn := s.callers[caller]
	for {
		attempts++
		tx := postgresTransaction{conn: conn}
		err := f(func(sql string, params ...any) ([][]string, error) { return tx.send(ctx, sql, params) })
		if err == nil {
			_, err = conn.Exec(ctx, "COMMIT")
		} else if _, ending := conn.Exec(ctx, "ROLLBACK"); ending != nil {
			return false, attempts, errors.Join(err, ending)
		}
		refused, isRefused := errors.AsType[*pgconn.PgError](err)
		switch {
		case errors.Is(err, errDeclined):
			return false, attempts, nil
		case !isRefused || refused.Code != serializationFailure && refused.Code != deadlockDetected:
			return err == nil, attempts, err
		}
	}
}

func (s *postgresFunctions) read(ctx context.Context, sql string) (row []string, err error) {
	_, _, err = s.run(ctx, 0, func(send roundTrip) error {
		rows, err := send(sql)
		row = slices.Concat(rows...)
		return err
	})
	return row, err
}

type postgresTransaction struct {
	conn     *pgx.Conn
	hasBegun bool
}

// send lets BEGIN travel with the first statement, so both systems have the same number of round trips.
func (t *postgresTransaction) send(ctx context.Context, sql string, params []any) (rows [][]string, err error) {
	// After a conflict, pgx would prepare the statements of its own cache again. It keeps these.
	if _, err := t.conn.Prepare(ctx, sql, sql); err != nil {
		return nil, err
	}
	var batch pgx.Batch
	if !t.hasBegun {
		batch.Queue("BEGIN ISOLATION LEVEL SERIALIZABLE")
		t.hasBegun = true
	}
	batch.Queue(sql, params...).Query(func(found pgx.Rows) (err error) {
		rows, err = pgx.CollectRows(found, func(row pgx.CollectableRow) ([]string, error) {
			values, err := row.Values()
			texts := make([]string, len(values))
			for i, v := range values {
				texts[i] = postgresText(v)
			}
			return texts, err
		})
		return err
	})
	err = t.conn.SendBatch(ctx, &batch).Close()
	return rows, err
}

func postgresText(v any) string {
	if uuid, isUUID := v.([16]byte); isUUID {
		return fmt.Sprintf("%x", uuid)
	}
	return fmt.Sprint(v)
}
