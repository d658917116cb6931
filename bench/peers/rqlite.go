package peers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/load"
)

const (
	// rqliteRows is the number of rows inserted in one request.
	rqliteRows = 500
	// rqliteAnswer is the largest answer in bytes: the balances of some hundred thousand accounts.
	rqliteAnswer = 64 << 20
	// rqliteTimeout is the tuned timeout of heartbeats, elections and leases, the same as etcd's.
	rqliteTimeout = 100 * time.Millisecond
)

// rqlitePeer is an rqlite cluster with default settings, which sync the log of statements to disk.
type rqlitePeer struct {
	tuned    []string // for a fast failover
	programs *cluster.Programs
	nodes    []string // addresses
	client   *http.Client
	version  string
}

func startRqlite(ctx context.Context, program, dir string) (compare.Peer, error) {
	return startRqliteAs(ctx, program, dir, nil)
}

func startTunedRqlite(ctx context.Context, program, dir string) (compare.Peer, error) {
	// -h lists the flags, but exits with an error. The heartbeat's flag has had two names.
	help, _ := exec.CommandContext(ctx, program, "-h").CombinedOutput()
	heartbeat := "-raft-timeout"
	if strings.Contains(string(help), "-raft-heartbeat-timeout") {
		heartbeat = "-raft-heartbeat-timeout"
	}
	var tuned []string
	for _, flag := range []string{heartbeat, "-raft-election-timeout", "-raft-leader-lease-timeout"} {
		tuned = append(tuned, flag, rqliteTimeout.String())
	}
	return startRqliteAs(ctx, program, dir, tuned)
}

func startRqliteAs(ctx context.Context, program, dir string, tuned []string) (_ compare.Peer, err error) {
	p := &rqlitePeer{tuned: tuned, client: &http.Client{Timeout: answerTime, Transport: &http.Transport{MaxIdleConnsPerHost: 1 << 16}}}
	if p.version, err = version(ctx, program); err != nil {
		return nil, err
	}
	ports, err := cluster.FreePorts(2 * processes)
	if err != nil {
		return nil, err
	}
	if p.programs, err = cluster.NewPrograms(dir, "rqlite", nil, syscall.SIGTERM); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	for i, args := range rqliteArguments(ports, tuned) {
		p.nodes = append(p.nodes, local(ports[i]))
		if err := p.programs.Start(rqliteName(i), program, args...); err != nil {
			return nil, err
		}
		// The first node must be the leader before others can join it.
		if err := p.ready(ctx, i); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func rqliteName(i int) string { return fmt.Sprintf("rqlite%d", i+1) }

// rqliteArguments returns the arguments of each process: its own address and the node to join.
func rqliteArguments(ports []int, tuned []string) (all [][]string) {
	for i := range processes {
		args := []string{"-node-id", rqliteName(i), "-http-addr", local(ports[i]), "-raft-addr", local(ports[processes+i])}
		if i > 0 {
			args = append(args, "-join", local(ports[processes]))
		}
		all = append(all, append(append(args, tuned...), rqliteName(i)))
	}
	return all
}

// ready waits until a node is a follower or the leader.
func (p *rqlitePeer) ready(ctx context.Context, i int) error {
	return await(ctx, p.programs, func(ctx context.Context) error {
		_, err := p.ask(ctx, http.MethodGet, p.nodes[i], "/readyz", nil)
		return err
	})
}

func (p *rqlitePeer) About() compare.About {
	about := compare.About{
		Name: "rqlite", Version: p.version,
		Transfer: "2 UPDATEs in one request, a transaction",
		Pipeline: "several transfers in a request, each one UPDATE of both rows",
		Read:     "a SELECT at the leader, at the default level weak",
		Settings: "defaults: log on disk at 2 of 3 nodes; failover built in",
	}
	if p.tuned != nil {
		about.Name, about.Settings = "rqlite-tuned", "the same, with "+strings.Join(p.tuned, " ")
	}
	return about
}

// ask sends a request to a node.
func (p *rqlitePeer) ask(ctx context.Context, method, node, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, rqliteAnswer))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %.200s", node, path, resp.Status, bytes.TrimSpace(answer))
	}
	return answer, err
}

// rqliteResult is the result of one statement.
type rqliteResult struct {
	Error  string    `json:"error"`
	Values [][]int64 `json:"values"`
}

// statements makes a node execute statements, each with its parameters.
func (p *rqlitePeer) statements(ctx context.Context, node, path string, all [][]any) ([]rqliteResult, error) {
	body, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	raw, err := p.ask(ctx, http.MethodPost, node, path, body)
	if err != nil {
		return nil, err
	}
	var answer struct {
		Results []rqliteResult `json:"results"`
		Error   string         `json:"error"`
	}
	if err := json.Unmarshal(raw, &answer); err != nil {
		return nil, fmt.Errorf("reading the answer %.200q: %w", raw, err)
	}
	if answer.Error != "" || len(answer.Results) == 0 {
		return nil, fmt.Errorf("rqlite answers %.200q", raw)
	}
	return answer.Results, nil
}

// rqliteOverdrawn is in the error of a statement that would overdraw an account.
const rqliteOverdrawn = "CHECK constraint failed"

// rqliteTransaction executes all statements of a request, or none.
const rqliteTransaction = "/db/execute?transaction"

func (p *rqlitePeer) Open(ctx context.Context, accounts int, balance int64) error {
	all := [][]any{{"CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0))"}}
	for i := range accounts {
		all = append(all, []any{"INSERT INTO accounts VALUES (?, ?)", i, balance})
		if len(all) < rqliteRows && i+1 < accounts {
			continue
		}
		results, err := p.statements(ctx, p.nodes[0], rqliteTransaction, all)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Error != "" {
				return errors.New(r.Error)
			}
		}
		all = all[:0]
	}
	return nil
}

// Connect starts each client at the first node, which leads until it is killed. The others forward
// writes to the leader.
func (p *rqlitePeer) Connect(context.Context) (compare.Teller, error) {
	return &rqliteTeller{peer: p}, nil
}

func (p *rqlitePeer) Balances(ctx context.Context) (balances []int64, err error) {
	results, err := p.statements(ctx, p.nodes[0], "/db/query?level=strong", [][]any{{"SELECT balance FROM accounts ORDER BY id"}})
	if err != nil {
		return nil, err
	}
	if results[0].Error != "" {
		return nil, errors.New(results[0].Error)
	}
	for _, row := range results[0].Values {
		balances = append(balances, row[0])
	}
	return balances, nil
}

// KillPrimary kills the leader.
func (p *rqlitePeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	for i, node := range p.nodes {
		raw, err := p.ask(ctx, http.MethodGet, node, "/status", nil)
		if err != nil {
			return nil, fmt.Errorf("asking for the leader: %w", err)
		}
		var status struct {
			Store struct {
				Raft struct {
					State string `json:"state"`
				} `json:"raft"`
			} `json:"store"`
		}
		if err := json.Unmarshal(raw, &status); err != nil {
			return nil, fmt.Errorf("asking for the leader: %w", err)
		}
		if status.Store.Raft.State != "Leader" {
			continue
		}
		again, err := p.programs.Kill(rqliteName(i))
		return func(ctx context.Context) error {
			if err := again(); err != nil {
				return err
			}
			return p.ready(ctx, i)
		}, err
	}
	return nil, errors.New("there is no leader")
}

func (p *rqlitePeer) Close() error {
	p.client.CloseIdleConnections()
	return p.programs.Close()
}

type rqliteTeller struct {
	peer *rqlitePeer
	node int
}

// Transfer takes the money first, so that the table's CHECK rejects an overdraft, and with it the
// whole request. If a node fails, the client uses the next one.
func (t *rqliteTeller) Transfer(ctx context.Context, x load.Transfer) (bool, error) {
	const update = "UPDATE accounts SET balance = balance + ? WHERE id = ?"
	results, err := t.peer.statements(ctx, t.peer.nodes[t.node], rqliteTransaction, [][]any{{update, -x.Amount, x.From}, {update, x.Amount, x.To}})
	if err != nil {
		t.node = (t.node + 1) % len(t.peer.nodes)
		return false, err
	}
	for _, r := range results {
		switch {
		case strings.Contains(r.Error, rqliteOverdrawn):
			return false, nil
		case r.Error != "":
			return false, errors.New(r.Error)
		}
	}
	return true, nil
}

// Pipeline sends one statement for each transfer. Without a transaction around them, each succeeds or
// fails alone.
func (t *rqliteTeller) Pipeline(ctx context.Context, all []load.Transfer) ([]bool, error) {
	const update = "UPDATE accounts SET balance = balance + CASE id WHEN ? THEN ? ELSE ? END WHERE id IN (?, ?)"
	var statements [][]any
	for _, x := range all {
		statements = append(statements, []any{update, x.From, -x.Amount, x.Amount, x.From, x.To})
	}
	results, err := t.peer.statements(ctx, t.peer.nodes[t.node], "/db/execute", statements)
	if err != nil {
		return nil, err
	}
	if len(results) != len(all) {
		return nil, fmt.Errorf("%d statements got %d results", len(all), len(results))
	}
	done := make([]bool, len(all))
	for i, r := range results {
		if done[i] = r.Error == ""; !done[i] && !strings.Contains(r.Error, rqliteOverdrawn) {
			return nil, errors.New(r.Error)
		}
	}
	return done, nil
}

func (t *rqliteTeller) Read(ctx context.Context, accounts []int, balances []int64) error {
	var statements [][]any
	for _, account := range accounts {
		statements = append(statements, []any{"SELECT balance FROM accounts WHERE id = ?", account})
	}
	results, err := t.peer.statements(ctx, t.peer.nodes[t.node], "/db/query?level=weak", statements)
	if err != nil {
		return err
	}
	for i, account := range accounts {
		if i >= len(results) || len(results[i].Values) != 1 {
			return fmt.Errorf("the balance of account %d is not in the results %+v", account, results)
		}
		balances[i] = results[i].Values[0][0]
	}
	return nil
}

func (t *rqliteTeller) Close() error { return nil }
