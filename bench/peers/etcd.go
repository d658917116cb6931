package peers

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"go.etcd.io/etcd/api/v3/mvccpb"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/load"
)

// etcdOperations is the number of keys written in one request; etcd allows 128.
const etcdOperations = 100

// etcdLoaders such requests are in flight, so that they share syncs.
const etcdLoaders = 8

// etcdPeer is an etcd cluster with default settings, which sync each commit to disk.
type etcdPeer struct {
	tuned     bool // settings for a fast failover, on a network without delay
	programs  *cluster.Programs
	endpoints []string
	client    *etcd.Client
	version   string
}

func startEtcd(ctx context.Context, program, dir string) (compare.Peer, error) {
	return startEtcdAs(ctx, &etcdPeer{}, program, dir)
}

func startTunedEtcd(ctx context.Context, program, dir string) (compare.Peer, error) {
	return startEtcdAs(ctx, &etcdPeer{tuned: true}, program, dir)
}

// etcdTuned returns the shortest times that etcd's manual recommends for members in one place. The
// election timeout is ten times the heartbeat interval.
func etcdTuned() []string { return []string{"--heartbeat-interval", "10", "--election-timeout", "100"} }

func startEtcdAs(ctx context.Context, p *etcdPeer, program, dir string) (_ compare.Peer, err error) {
	if p.version, err = version(ctx, program); err != nil {
		return nil, err
	}
	ports, err := cluster.FreePorts(2 * processes)
	if err != nil {
		return nil, err
	}
	if p.programs, err = cluster.NewPrograms(dir, "etcd", nil, syscall.SIGTERM); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	for i, args := range etcdArguments(ports) {
		p.endpoints = append(p.endpoints, local(ports[i]))
		if p.tuned {
			args = append(args, etcdTuned()...)
		}
		if err := p.programs.Start(etcdName(i), program, args...); err != nil {
			return nil, err
		}
	}
	if p.client, err = p.connect(p.endpoints); err != nil {
		return nil, err
	}
	return p, await(ctx, p.programs, func(ctx context.Context) error {
		_, err := p.client.Get(ctx, "nothing")
		return err
	})
}

// etcdArguments returns the arguments of each process: only its own address and those of the
// others.
func etcdArguments(ports []int) (all [][]string) {
	var members []string
	for i := range processes {
		members = append(members, fmt.Sprintf("%s=http://%s", etcdName(i), local(ports[processes+i])))
	}
	for i := range processes {
		name := etcdName(i)
		client, peer := "http://"+local(ports[i]), "http://"+local(ports[processes+i])
		all = append(all, []string{
			"--name", name, "--data-dir", name,
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(members, ","), "--initial-cluster-state", "new",
		})
	}
	return all
}

func (p *etcdPeer) connect(endpoints []string) (*etcd.Client, error) {
	c, err := etcd.New(etcd.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	if err != nil {
		return nil, fmt.Errorf("creating an etcd client: %w", err)
	}
	return c, nil
}

func (p *etcdPeer) About() compare.About {
	about := compare.About{
		Name: "etcd", Version: p.version,
		Transfer: "both read, then put if unchanged, again if not",
		Pipeline: "no pipelines, as a transfer reads first; concurrent calls share one client",
		Read:     "a linearizable get; concurrent calls share one client",
		Settings: "defaults: on disk at 2 of 3 members; failover built in",
	}
	if p.tuned {
		about.Name, about.Settings = "etcd-tuned", "the same, with "+strings.Join(etcdTuned(), " ")
	}
	return about
}

// KillPrimary kills the leader.
func (p *etcdPeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	for i, endpoint := range p.endpoints {
		s, err := p.client.Status(ctx, endpoint)
		if err != nil {
			return nil, fmt.Errorf("asking %s for the leader: %w", endpoint, err)
		}
		if s.Leader != s.Header.MemberId {
			continue
		}
		again, err := p.programs.Kill(etcdName(i))
		return func(ctx context.Context) error {
			if err := again(); err != nil {
				return err
			}
			return await(ctx, p.programs, func(ctx context.Context) error {
				s, err := p.client.Status(ctx, endpoint)
				if err == nil && s.Leader == 0 {
					err = fmt.Errorf("%s knows no leader yet", endpoint)
				}
				return err
			})
		}, err
	}
	return nil, errors.New("there is no leader")
}

func etcdName(i int) string { return fmt.Sprintf("etcd%d", i+1) }

// etcdAccounts is the prefix of the accounts' keys.
const etcdAccounts = "account/"

func etcdKey(account int) string { return etcdAccounts + strconv.Itoa(account) }

func (p *etcdPeer) Open(ctx context.Context, accounts int, balance int64) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(etcdLoaders)
	for i := 0; i < accounts; i += etcdOperations {
		var puts []etcd.Op
		for account := i; account < min(accounts, i+etcdOperations); account++ {
			puts = append(puts, etcd.OpPut(etcdKey(account), strconv.FormatInt(balance, 10)))
		}
		g.Go(func() error {
			_, err := p.client.Txn(ctx).Then(puts...).Commit()
			return err
		})
	}
	return g.Wait()
}

// Connect returns a client that all share, as etcd recommends. With a connection each, they are
// slower.
func (p *etcdPeer) Connect(context.Context) (compare.Teller, error) {
	return &etcdTeller{p.client}, nil
}

func (p *etcdPeer) Balances(ctx context.Context) ([]int64, error) {
	r, err := p.client.Get(ctx, etcdAccounts, etcd.WithPrefix())
	if err != nil {
		return nil, err
	}
	held := map[string]int64{} // the keys come in lexical order
	for i, kv := range r.Kvs {
		if held[string(kv.Key)], _, err = etcdBalance(r.Kvs[i : i+1]); err != nil {
			return nil, fmt.Errorf("%s: %w", kv.Key, err)
		}
	}
	var balances []int64
	for account := range len(held) {
		balances = append(balances, held[etcdKey(account)])
	}
	return balances, nil
}

func (p *etcdPeer) Close() error {
	var err error
	if p.client != nil {
		err = p.client.Close()
	}
	return errors.Join(err, p.programs.Close())
}

// etcdBalance returns the balance of an account, and the revision of its last change.
func etcdBalance(found []*mvccpb.KeyValue) (balance, revision int64, err error) {
	if len(found) != 1 {
		return 0, 0, fmt.Errorf("an account has %d values", len(found))
	}
	balance, err = strconv.ParseInt(string(found[0].Value), 10, 64)
	return balance, found[0].ModRevision, err
}

type etcdTeller struct{ client *etcd.Client }

// Transfer reads both accounts and writes them if neither has changed. The first read may come from
// any member and may be stale, because the write detects that. Only before it refuses a transfer
// for lack of money, the values must be current. If an account has changed, the answer contains the
// new values, so another attempt costs one request.
func (t *etcdTeller) Transfer(ctx context.Context, x load.Transfer) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	from, to := etcdKey(x.From), etcdKey(x.To)
	read := []etcd.Op{etcd.OpGet(from), etcd.OpGet(to)}
	r, err := t.client.Txn(ctx).Then(etcd.OpGet(from, etcd.WithSerializable()), etcd.OpGet(to, etcd.WithSerializable())).Commit()
	for late := true; ; late = false {
		if err != nil {
			return false, err
		}
		a, revisionA, errA := etcdBalance(r.Responses[0].GetResponseRange().GetKvs())
		b, revisionB, errB := etcdBalance(r.Responses[1].GetResponseRange().GetKvs())
		if wrong := errors.Join(errA, errB); wrong != nil || a < x.Amount {
			if !late {
				return false, wrong
			}
			r, err = t.client.Txn(ctx).Then(read...).Commit()
			continue
		}
		r, err = t.client.Txn(ctx).If(
			etcd.Compare(etcd.ModRevision(from), "=", revisionA),
			etcd.Compare(etcd.ModRevision(to), "=", revisionB),
		).Then(
			etcd.OpPut(from, strconv.FormatInt(a-x.Amount, 10)),
			etcd.OpPut(to, strconv.FormatInt(b+x.Amount, 10)),
		).Else(read...).Commit()
		if err == nil && r.Succeeded {
			return true, nil
		}
	}
}

func (t *etcdTeller) Read(ctx context.Context, accounts []int, balances []int64) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	r, err := t.client.Get(ctx, etcdKey(accounts[0]))
	if err == nil {
		balances[0], _, err = etcdBalance(r.Kvs)
	}
	return err
}

// Put writes a key that isn't an account, so that the balances don't change.
func (t *etcdTeller) Put(ctx context.Context, account int) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	_, err := t.client.Put(ctx, "put/"+strconv.Itoa(account), "100000")
	return err
}

func (t *etcdTeller) Close() error { return nil }
