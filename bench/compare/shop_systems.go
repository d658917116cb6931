package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/cluster"
	"lockstep/router/client"
	"lockstep/testdata/shop"
)

// PostgreSQL's error codes.
const (
	raisedException      = "P0001"
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
)

// shopLoaders is the number of transactions in flight while Lockstep is loaded, so that they share syncs.
const shopLoaders = 16

// shopSystem is a database with the example shop.
type shopSystem interface {
	// load executes the documents of shop.Load.
	load(ctx context.Context, documents []string) error
	// call executes a document of shop.Traffic for a caller. An error means that the outcome is unknown.
	call(ctx context.Context, caller int, document string) (shopOutcome, error)
	// eachRow reads a table's rows as JSON objects, in any order.
	eachRow(ctx context.Context, table string, row func(json.RawMessage) error) error
}

// shopOutcome has the result of a commit, or the code of an abort.
type shopOutcome struct {
	Result  json.RawMessage
	Aborted string
}

// procedureOf returns the name in a document of shop.Traffic, which is its last member.
func procedureOf(document string) string {
	rest := strings.TrimSuffix(document, `"}`)
	return rest[strings.LastIndexByte(rest, '"')+1:]
}

// ownShop is Lockstep. All callers share one Go client.
type ownShop struct {
	cluster *cluster.Cluster
	client  *client.Client
}

func (s *ownShop) load(ctx context.Context, documents []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(shopLoaders)
	for _, document := range documents {
		g.Go(func() error {
			_, err := s.client.Transact(ctx, s.cluster.Group, []byte(document), "")
			return err
		})
	}
	return g.Wait()
}

func (s *ownShop) call(ctx context.Context, _ int, document string) (shopOutcome, error) {
	outcome, err := s.client.Transact(ctx, s.cluster.Group, []byte(document), "")
	if err == nil {
		return shopOutcome{Result: outcome.Result}, nil
	}
	// A problem inside another error is only that of the last attempt.
	problem, ok := err.(*client.Problem)
	if ok && problem.Status == http.StatusConflict {
		return shopOutcome{Aborted: problem.Code}, nil
	}
	return shopOutcome{}, err
}

func (s *ownShop) eachRow(ctx context.Context, table string, row func(json.RawMessage) error) error {
	_, _, err := cluster.EachRawRow(ctx, s.cluster, s.cluster.Group, table, row)
	return err
}

// postgresShop is PostgreSQL with the functions of shop.Postgres. Each caller has a connection.
type postgresShop struct {
	*pair
	callers []*pgx.Conn
	retries atomic.Int64
}

func (s *postgresShop) load(ctx context.Context, documents []string) error {
	// The load isn't measured, so its commits needn't wait for disks and standbys.
	if err := s.exec(ctx, shop.Postgres, "SET synchronous_commit = off"); err != nil {
		return err
	}
	for _, document := range documents {
		var parsed struct {
			Params struct{ Rows json.RawMessage }
			Steps  [1]struct {
				Each struct {
					Do [1]struct{ Insert struct{ Table string } }
				}
			}
		}
		if err := json.Unmarshal([]byte(document), &parsed); err != nil {
			return err
		}
		insert := fmt.Sprintf("INSERT INTO %[1]s SELECT * FROM json_populate_recordset(NULL::%[1]s, $1)", parsed.Steps[0].Each.Do[0].Insert.Table)
		if _, err := s.conn.Exec(ctx, insert, parsed.Params.Rows); err != nil {
			return err
		}
	}
	// Statistics of the tiny tables warehouse and district could make the planner ignore their keys.
	return s.exec(ctx, "VACUUM ANALYZE customer, history, new_order, orders, order_line, item, stock", "CHECKPOINT")
}

func (s *postgresShop) call(ctx context.Context, caller int, document string) (shopOutcome, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	statement := "SELECT " + procedureOf(document) + "($1::jsonb->'params')" // pgx prepares it at its first use
	for {
		var result []byte
		err := s.callers[caller].QueryRow(ctx, statement, document).Scan(&result)
		refused, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			return shopOutcome{Result: result}, err
		}
		switch refused.Code {
		case raisedException:
			return shopOutcome{Aborted: refused.Message}, nil
		case serializationFailure, deadlockDetected:
			s.retries.Add(1)
		default:
			return shopOutcome{}, err
		}
	}
}

func (s *postgresShop) eachRow(ctx context.Context, table string, row func(json.RawMessage) error) error {
	rows, err := s.conn.Query(ctx, "SELECT row_to_json(t) FROM "+table+" t")
	if err != nil {
		return err
	}
	var text []byte
	_, err = pgx.ForEachRow(rows, []any{&text}, func() error { return row(text) })
	return err
}
