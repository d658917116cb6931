package peers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/load"
)

const (
	// redisReplicas is how many replicas must have a transfer before it is acknowledged. Together
	// with the primary they are a majority.
	redisReplicas = 1
	// redisWait is how long that may take.
	redisWait = 10 * time.Second
	// redisAccounts is the number of accounts written or read in one request.
	redisAccounts = 1000
)

// redisPeer is a Redis server with two replicas.
type redisPeer struct {
	programs *cluster.Programs
	primary  string
	client   *redis.Client
	transfer *redis.Script
	version  string
	accounts int
}

func startRedis(ctx context.Context, program, dir string) (_ compare.Peer, err error) {
	p := &redisPeer{transfer: redis.NewScript(redisTransfer)}
	if p.version, err = version(ctx, program); err != nil {
		return nil, err
	}
	ports, err := cluster.FreePorts(processes)
	if err != nil {
		return nil, err
	}
	if p.programs, err = cluster.NewPrograms(dir, "redis", nil, syscall.SIGTERM); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	for i, port := range ports {
		name := fmt.Sprintf("redis%d", i+1)
		if err := os.Mkdir(filepath.Join(p.programs.Dir, name), 0o700); err != nil {
			return nil, fmt.Errorf("creating the folder of %s: %w", name, err)
		}
		if err := p.programs.Start(name, program, redisArguments(name, port, ports[0])...); err != nil {
			return nil, err
		}
	}
	p.primary = local(ports[0])
	p.client = p.connect()
	return p, await(ctx, p.programs, func(ctx context.Context) error {
		if err := p.client.Set(ctx, "ready", 1, 0).Err(); err != nil {
			return err
		}
		n, err := p.client.Wait(ctx, processes-1, 500*time.Millisecond).Result()
		if err == nil && n < processes-1 {
			err = fmt.Errorf("%d of %d replicas follow", n, processes-1)
		}
		return err
	})
}

// redisArguments returns arguments that make each process sync every write to disk before the
// answer.
func redisArguments(name string, port, primary int) []string {
	args := []string{
		"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--dir", name,
		"--appendonly", "yes", "--appendfsync", "always", "--save", "",
		"--repl-diskless-sync-delay", "0", // or the start takes five seconds
	}
	if port != primary {
		args = append(args, "--replicaof", "127.0.0.1", strconv.Itoa(primary))
	}
	return args
}

// connect returns a client with one connection, because WAIT applies to the writes of its
// connection.
func (p *redisPeer) connect() *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: p.primary, PoolSize: 1, MaxRetries: -1, ReadTimeout: answerTime, WriteTimeout: answerTime,
	})
}

func (p *redisPeer) About() compare.About {
	return compare.About{
		Name: "redis", Version: p.version,
		Transfer: "a Lua script and WAIT 1",
		Pipeline: "pipelines of Lua scripts, with one WAIT 1 at the end",
		Read:     "GET at the primary, with a connection for each caller",
		Settings: "appendfsync always, WAIT 1 of 2 replicas; no consensus: a failover can lose it",
	}
}

func redisKey(account int) string { return "account:" + strconv.Itoa(account) }

func (p *redisPeer) Open(ctx context.Context, accounts int, balance int64) error {
	p.accounts = accounts
	if err := p.transfer.Load(ctx, p.client).Err(); err != nil {
		return err
	}
	for i := 0; i < accounts; i += redisAccounts {
		var pairs []any
		for account := i; account < min(accounts, i+redisAccounts); account++ {
			pairs = append(pairs, redisKey(account), balance)
		}
		if err := p.client.MSet(ctx, pairs...).Err(); err != nil {
			return err
		}
	}
	return nil
}

func (p *redisPeer) Connect(ctx context.Context) (compare.Teller, error) {
	t := &redisTeller{p.connect(), p.transfer}
	return t, t.client.Ping(ctx).Err()
}

func (p *redisPeer) Balances(ctx context.Context) ([]int64, error) {
	var balances []int64
	for i := 0; i < p.accounts; i += redisAccounts {
		var keys []string
		for account := i; account < min(p.accounts, i+redisAccounts); account++ {
			keys = append(keys, redisKey(account))
		}
		values, err := p.client.MGet(ctx, keys...).Result()
		if err != nil {
			return nil, err
		}
		for n, v := range values {
			text, _ := v.(string)
			balance, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("%s holds %v: %w", keys[n], v, err)
			}
			balances = append(balances, balance)
		}
	}
	return balances, nil
}

func (p *redisPeer) Close() error {
	var err error
	if p.client != nil {
		err = p.client.Close()
	}
	return errors.Join(err, p.programs.Close())
}

// redisTransfer moves money between two accounts if there is enough.
const redisTransfer = `
local amount = tonumber(ARGV[1])
if tonumber(redis.call('GET', KEYS[1])) < amount then return 0 end
redis.call('DECRBY', KEYS[1], amount)
redis.call('INCRBY', KEYS[2], amount)
return 1`

type redisTeller struct {
	client   *redis.Client
	transfer *redis.Script
}

// Transfer sends the script and the WAIT together.
func (t *redisTeller) Transfer(ctx context.Context, x load.Transfer) (bool, error) {
	done, err := t.Pipeline(ctx, []load.Transfer{x})
	return err == nil && done[0], err
}

// Pipeline needs only one WAIT, because that covers all earlier writes of its connection.
func (t *redisTeller) Pipeline(ctx context.Context, all []load.Transfer) ([]bool, error) {
	pipe := t.client.Pipeline()
	moved := make([]*redis.Cmd, len(all))
	for i, x := range all {
		moved[i] = t.transfer.EvalSha(ctx, pipe, []string{redisKey(x.From), redisKey(x.To)}, x.Amount)
	}
	if err := execReplicated(ctx, pipe); err != nil {
		return nil, err
	}
	done := make([]bool, len(all))
	for i := range all {
		n, err := moved[i].Int()
		if err != nil {
			return nil, err
		}
		done[i] = n == 1
	}
	return done, nil
}

func (t *redisTeller) Read(ctx context.Context, accounts []int, balances []int64) (err error) {
	if len(accounts) == 1 {
		balances[0], err = t.client.Get(ctx, redisKey(accounts[0])).Int64()
		return err
	}
	pipe := t.client.Pipeline()
	for _, account := range accounts {
		pipe.Get(ctx, redisKey(account))
	}
	answers, err := pipe.Exec(ctx)
	for i := 0; err == nil && i < len(answers); i++ {
		balances[i], err = answers[i].(*redis.StringCmd).Int64()
	}
	return err
}

// execReplicated sends a pipeline, and waits until a majority has its writes.
func execReplicated(ctx context.Context, pipe redis.Pipeliner) error {
	copies := pipe.Do(ctx, "WAIT", redisReplicas, redisWait.Milliseconds())
	if _, err := pipe.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) { // an empty result may follow a write
		return err
	}
	n, err := copies.Int()
	if err == nil && n < redisReplicas {
		err = fmt.Errorf("no replica had a write within %v", redisWait)
	}
	return err
}

func (t *redisTeller) Close() error { return t.client.Close() }
