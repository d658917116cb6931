package peers

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/load"
	"lockstep/router/testkit/postgres"
)

const (
	// postgresConnections is more than bench needs.
	postgresConnections = 1000
	// A table of postgresVacuumed rows is vacuumed after loading, so that this doesn't happen during a
	// turn. Statistics of a smaller one could make the planner ignore its index.
	postgresVacuumed = 10_000
	// postgresBuffers is PostgreSQL's default, in bytes.
	postgresBuffers = 128 << 20
	// brokenCheck is the error code of a row that violates a CHECK.
	brokenCheck = "23514"
)

// postgresPeer is a primary with two synchronous standbys. A commit waits until one of them has the
// transaction on disk. For work on whole tables, it is a single server.
type postgresPeer struct {
	programs *cluster.Programs
	bin      string              // folder of the programs
	as       *syscall.Credential // the user that it runs as: it refuses to run as root
	url      string
	servers  int
	settings []string // that differ from the defaults, or must be stated
	client   *pgx.Conn
	version  string
}

// FindPostgres returns functions that start PostgreSQL for the rows that compare only with it: one server for
// whole tables, and the usual primary with standbys, of which each may use so many bytes.
func FindPostgres(dir string, memory int64) (single, usual func(context.Context) (compare.Postgres, error), err error) {
	program, err := find("postgres")
	if err != nil {
		return nil, nil, errors.New("postgresql is not installed (Debian's package postgresql)")
	}
	starter := func(servers int, settings ...string) func(context.Context) (compare.Postgres, error) {
		return func(ctx context.Context) (compare.Postgres, error) {
			ctx, cancel := context.WithTimeout(ctx, startTime)
			defer cancel()
			p, err := startPostgresServers(ctx, program, dir, servers, settings...)
			if err != nil {
				return nil, fmt.Errorf("starting postgresql: %w", err)
			}
			return p, nil
		}
	}
	return starter(1, "fsync=on", "shared_buffers=2GB", "max_wal_size=4GB"), starter(processes, sharedBuffers(memory)), nil
}

func sharedBuffers(memory int64) string {
	return fmt.Sprintf("shared_buffers=%dMB", max(memory, postgresBuffers)>>20)
}

func startPostgres(ctx context.Context, program, dir string, memory int64) (compare.Peer, error) {
	p, err := startPostgresServers(ctx, program, dir, processes, sharedBuffers(memory))
	if err != nil {
		return nil, err
	}
	return p, nil
}

// startPostgresServers starts a primary. All further servers are its standbys.
func startPostgresServers(ctx context.Context, program, dir string, servers int, settings ...string) (_ *postgresPeer, err error) {
	// The other programs are in the folder of the one that was found, but PATH may contain a link
	// to it.
	if program, err = filepath.EvalSymlinks(program); err != nil {
		return nil, fmt.Errorf("finding PostgreSQL's programs: %w", err)
	}
	p := &postgresPeer{bin: filepath.Dir(program), servers: servers, settings: settings}
	if p.version, err = version(ctx, program); err != nil {
		return nil, err
	}
	if p.as, err = postgres.OrdinaryUser(); err != nil {
		return nil, err
	}
	ports, err := cluster.FreePorts(servers)
	if err != nil {
		return nil, err
	}
	// SIGINT makes PostgreSQL shut down fast; with SIGTERM it waits for clients.
	if p.programs, err = cluster.NewPrograms(dir, "postgresql", p.as, syscall.SIGINT); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	p.url = fmt.Sprintf("postgres://bench@%s/postgres?sslmode=disable", local(ports[0]))
	if err := p.run(ctx, "initdb", "-D", "pg1", "-U", "bench", "--auth", "trust", "--no-locale", "-E", "UTF8"); err != nil {
		return nil, err
	}
	for i, port := range ports {
		name := fmt.Sprintf("pg%d", i+1)
		if i > 0 {
			if err := p.run(ctx, "pg_basebackup", "-D", name, "-h", "127.0.0.1", "-p", strconv.Itoa(ports[0]), "-U", "bench", "-c", "fast", "-R"); err != nil {
				return nil, err
			}
		}
		args := postgresArguments(name, p.programs.Dir, port)
		for _, setting := range settings {
			args = append(args, "-c", setting)
		}
		if err := p.programs.Start(name, program, args...); err != nil {
			return nil, err
		}
		if i == 0 {
			if err := await(ctx, p.programs, p.connect); err != nil {
				return nil, err
			}
		}
	}
	if servers == 1 {
		return p, nil
	}
	return p, p.synchronous(ctx)
}

// postgresArguments returns the arguments, which are the same for all processes: a standby differs
// only by its files. The primary identifies a standby by its cluster_name.
func postgresArguments(name, dir string, port int) []string {
	return []string{
		"-D", name, "-p", strconv.Itoa(port), "-h", "127.0.0.1", "-k", dir,
		"-c", "cluster_name=" + name, "-c", "max_connections=" + strconv.Itoa(postgresConnections),
	}
}

// run runs another of PostgreSQL's programs and waits for its end.
func (p *postgresPeer) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(p.bin, program), args...)
	cmd.Dir = p.programs.Dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.as}
	out, err := cmd.CombinedOutput()
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%s: %w: the user that it runs as must be able to enter %s; name another folder with --dir", program, err, p.programs.Dir)
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

func (p *postgresPeer) connect(ctx context.Context) (err error) {
	p.client, err = pgx.Connect(ctx, p.url)
	return err
}

// synchronous makes each commit wait for a standby, after both have connected.
func (p *postgresPeer) synchronous(ctx context.Context) error {
	for _, q := range []string{"ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (pg2, pg3)'", "SELECT pg_reload_conf()"} {
		if _, err := p.client.Exec(ctx, q); err != nil {
			return fmt.Errorf("%s: %w", q, err)
		}
	}
	return await(ctx, p.programs, func(ctx context.Context) error {
		var n int
		err := p.client.QueryRow(ctx, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'").Scan(&n)
		if err == nil && n < processes-1 {
			err = fmt.Errorf("%d of %d standbys are synchronous", n, processes-1)
		}
		return err
	})
}

func (p *postgresPeer) URL() string { return p.url }

func (p *postgresPeer) About() compare.About {
	setup := "synchronous_commit on, ANY 1 of 2 standbys; no failover built in"
	if p.servers == 1 {
		setup = "one server"
	}
	return compare.About{
		Name: "postgresql", Version: p.version,
		Transfer: "2 prepared UPDATEs in one round trip",
		Pipeline: "pipeline mode, with a commit for each transfer",
		Read:     "a prepared SELECT at the primary, with a connection for each caller",
		Settings: setup + "; " + strings.Join(p.settings, ", "),
	}
}

func (p *postgresPeer) Open(ctx context.Context, accounts int, balance int64) error {
	const table = "CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0))"
	if _, err := p.client.Exec(ctx, table); err != nil {
		return err
	}
	_, err := p.client.Exec(ctx, "INSERT INTO accounts SELECT id, $2 FROM generate_series(0, $1::int - 1) AS id", accounts, balance)
	if err == nil && accounts >= postgresVacuumed {
		_, err = p.client.Exec(ctx, "VACUUM ANALYZE accounts")
	}
	return err
}

func (p *postgresPeer) Connect(ctx context.Context) (compare.Teller, error) {
	c, err := pgx.Connect(ctx, p.url)
	if err != nil {
		return nil, err
	}
	return &postgresTeller{c}, nil
}

func (p *postgresPeer) Balances(ctx context.Context) ([]int64, error) {
	rows, err := p.client.Query(ctx, "SELECT balance FROM accounts ORDER BY id")
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[int64])
}

func (p *postgresPeer) Close() error {
	var err error
	if p.client != nil {
		err = p.client.Close(context.Background())
	}
	return errors.Join(err, p.programs.Close())
}

type postgresTeller struct{ conn *pgx.Conn }

// Transfer sends both UPDATEs at once. Without a BEGIN they are one transaction. They are in key
// order, so there are no deadlocks. pgx prepares the statements at their first use.
func (t *postgresTeller) Transfer(ctx context.Context, x load.Transfer) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var both pgx.Batch
	for _, c := range changesOf(x) {
		both.Queue(postgresUpdate, c.account, c.amount)
	}
	err := t.conn.SendBatch(ctx, &both).Close()
	if overdrawn(err) {
		return false, nil
	}
	return err == nil, err
}

const postgresUpdate = "UPDATE accounts SET balance = balance + $2 WHERE id = $1"

// change is one half of a transfer.
type change struct {
	account int
	amount  int64
}

// changesOf returns both halves in key order.
func changesOf(x load.Transfer) [2]change {
	if x.From < x.To {
		return [2]change{{x.From, -x.Amount}, {x.To, x.Amount}}
	}
	return [2]change{{x.To, x.Amount}, {x.From, -x.Amount}}
}

func overdrawn(err error) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == brokenCheck
}

// Pipeline ends each transfer with a Sync message, which commits it.
func (t *postgresTeller) Pipeline(ctx context.Context, all []load.Transfer) (done []bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	update, err := t.conn.Prepare(ctx, postgresUpdate, postgresUpdate) // only the first call asks the server
	if err != nil {
		return nil, err
	}
	pipe := t.conn.PgConn().StartPipeline(ctx)
	defer func() { err = errors.Join(err, pipe.Close()) }()
	for _, x := range all {
		for _, c := range changesOf(x) {
			params := [][]byte{binary.BigEndian.AppendUint32(nil, uint32(c.account)), binary.BigEndian.AppendUint64(nil, uint64(c.amount))}
			pipe.SendQueryStatement(update, params, []int16{pgx.BinaryFormatCode}, nil)
		}
		pipe.SendPipelineSync()
	}
	if err := pipe.Flush(); err != nil {
		return nil, err
	}
	for moved := true; len(done) < len(all); {
		result, err := pipe.GetResults()
		switch result := result.(type) {
		case *pgconn.ResultReader:
			_, err = result.Close()
		case *pgconn.PipelineSync:
			done, moved = append(done, moved), true
		case nil:
			err = cmp.Or(err, errors.New("the answers of a pipeline ended early"))
		}
		if overdrawn(err) {
			moved = false
		} else if err != nil {
			return nil, err
		}
	}
	return done, nil
}

// Read sends a statement for each account, all at once.
func (t *postgresTeller) Read(ctx context.Context, accounts []int, balances []int64) error {
	const query = "SELECT balance FROM accounts WHERE id = $1"
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if len(accounts) == 1 {
		return t.conn.QueryRow(ctx, query, accounts[0]).Scan(&balances[0])
	}
	var all pgx.Batch
	for i, account := range accounts {
		all.Queue(query, account).QueryRow(func(row pgx.Row) error { return row.Scan(&balances[i]) })
	}
	return t.conn.SendBatch(ctx, &all).Close()
}

func (t *postgresTeller) Close() error { return t.conn.Close(context.Background()) }
