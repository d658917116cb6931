package peers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/compare"
)

type postgresStart = func(context.Context) (compare.Postgres, error)

// tinyRow returns the configuration of a run with only the row tables or shop.
func tinyRow(t *testing.T, row string) compare.Config {
	t.Helper()
	dir := benchtest.Folder(t)
	if err := os.Chmod(dir, 0o755); err != nil { // PostgreSQL may run as another user
		t.Fatal(err)
	}
	single, usual, err := FindPostgres(dir, 0)
	if err != nil {
		t.Skip(err)
	}
	cfg := compare.Config{
		Cluster:     cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "bench"},
		Connections: 4, Accounts: 2, Duration: 100 * time.Millisecond, Repeat: 2, Seed: 1, NoSingle: true,
	}
	switch row {
	case "tables":
		cfg.Tables = compare.TablesConfig{Rows: 2500, Memory: 512 << 20, Postgres: single}
	case "functions":
		cfg.Functions = compare.FunctionsConfig{Measured: true, Postgres: usual}
		cfg.Accounts, cfg.Repeat, cfg.Duration = 1500, 1, time.Second
	default:
		cfg.Shop = compare.ShopConfig{Warehouses: 1, Scale: 0.01, Postgres: usual}
		cfg.Duration = 500 * time.Millisecond
	}
	return cfg
}

// planted makes PostgreSQL run a statement of PL/pgSQL on each row, before it writes that to a table.
// The table doesn't exist yet, so an event trigger waits for it.
func planted(start postgresStart, write, table, statement string) postgresStart {
	sql := fmt.Sprintf(`
		CREATE FUNCTION spoil() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN %[3]s; RETURN NEW; END $$;
		CREATE FUNCTION plant() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
			IF EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_identity = 'public.%[2]s') THEN
				CREATE TRIGGER spoil BEFORE %[1]s ON %[2]s FOR EACH ROW EXECUTE FUNCTION spoil();
			END IF;
		END $$;
		CREATE EVENT TRIGGER plant ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION plant()`, write, table, statement)
	return func(ctx context.Context) (compare.Postgres, error) {
		p, err := start(ctx)
		if err != nil {
			return nil, err
		}
		conn, err := pgx.Connect(ctx, p.URL())
		if err == nil {
			_, err = conn.Exec(ctx, sql)
			err = errors.Join(err, conn.Close(ctx))
		}
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		return p, nil
	}
}

func TestSlowBothSystemsAnswerAlikeOnWholeTables(t *testing.T) {
	cfg := tinyRow(t, "tables")
	ctx := benchtest.Context(t)
	r, err := compare.Run(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.SixReports) != 6 || len(r.MoreReports) != 4 || len(r.Maintenance) != 2 {
		t.Fatalf("jobs are missing: %+v", r.TablesResult)
	}
	if r.MedianRatio <= 0 || r.MaxRatio < r.MedianRatio {
		t.Errorf("the median is %v, and the maximum %v", r.MedianRatio, r.MaxRatio)
	}
	if index := r.Maintenance[1]; len(index.OwnTurns) != cfg.Repeat || len(index.PGTurns) != cfg.Repeat {
		t.Errorf("the index wasn't built in each turn: %+v", index)
	}
	if tables := r.Reports(ctx)[0].Tables; len(tables) != 4 {
		t.Errorf("the report has the tables %+v", tables)
	}
}

func TestSlowBothSystemsAnswerAlikeInTheShop(t *testing.T) {
	cfg := tinyRow(t, "shop")
	ctx := benchtest.Context(t)
	r, err := compare.Run(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Shop) != 2 || r.ShopRatio <= 0 {
		t.Errorf("got %+v", r.ShopResult)
	}
	if tables := r.Reports(ctx)[0].Tables; len(tables) != 1 {
		t.Errorf("the report has the tables %+v", tables)
	}
}

func TestSlowBothSystemsRunTheSameFunctions(t *testing.T) {
	ctx := benchtest.Context(t)
	r, err := compare.Run(ctx, tinyRow(t, "functions"))
	if err != nil {
		t.Fatal(err)
	}
	if tables := r.Reports(ctx)[0].Tables; len(r.Functions) != 6 || len(r.Checks) != 2 || len(tables) != 1 {
		t.Errorf("got %+v, with the checks %v and the tables %+v", r.Functions, r.Checks, tables)
	}
}

func TestSlowAWrongAnswerFailsTheCheck(t *testing.T) {
	for _, c := range []struct {
		name, row, write, table, statement string
		want                               []string
	}{
		{
			"one cent", "tables", "INSERT", "orders", "IF NEW.id = 7 THEN NEW.total := NEW.total + 0.01; END IF",
			[]string{"answers_equal_tables", "group by: lockstep has", "export: lockstep has"},
		},
		{
			"wrong stock", "shop", "UPDATE", "stock", "NEW.quantity := NEW.quantity + 1",
			[]string{"answers_equal_shop", "new_order: lockstep answers", "the rows of stock differ"},
		},
		{
			// The compared sequence has only the first connection, so this begins with the turns.
			"lost payments", "shop", "UPDATE", "warehouse",
			"CREATE TABLE IF NOT EXISTS first_caller AS SELECT pg_backend_pid() AS pid; " +
				"IF pg_backend_pid() NOT IN (SELECT pid FROM first_caller) THEN NEW.ytd := OLD.ytd; END IF",
			[]string{"postgresql_tpcc_consistent_shop", "condition 1 is violated"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := tinyRow(t, c.row)
			cfg.Repeat = 1
			if c.name == "lost payments" { // even if each caller makes only one call, some are payments
				cfg.Connections = 24
			}
			cfg.Tables.Postgres = planted(cfg.Tables.Postgres, c.write, c.table, c.statement)
			cfg.Shop.Postgres = planted(cfg.Shop.Postgres, c.write, c.table, c.statement)
			r, err := compare.Run(benchtest.Context(t), cfg)
			if _, ok := errors.AsType[*check.Error](err); !ok {
				t.Fatalf("no check failed: %v", err)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q is not in the error: %v", want, err)
				}
			}
			if r.TablesResult != nil || r.ShopResult != nil {
				t.Errorf("there are figures: %+v", r)
			}
		})
	}
}
