package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/serial"
	"lockstep/router/client"
)

const (
	// listClients append to listsAtOnce lists and read them. When each has about listLength
	// numbers, they continue with new lists.
	listClients = 3
	listsAtOnce = 4
	listLength  = 50
	// listTransactions ends the history. Reaching it takes about ten minutes.
	listTransactions = 20_000
	// listPause between a client's transactions spreads them over many faults.
	listPause = 90 * time.Millisecond
	// listPatience is how long a client waits before it leaves an outcome unknown.
	listPatience = 10 * time.Second
)

// lister runs clients that append to lists and read them, several in one transaction, and records
// what they see. Package serial checks that the history is serializable, which a history of single
// registers can't show.
type lister struct {
	cluster *cluster.Cluster
	across  []string // the groups that the lists are spread over; none: all are in the cluster's group
	run     string
	seed    uint64
	origin  time.Time
	numbers atomic.Int64 // appended so far; each number is appended once

	mu      sync.Mutex
	history []serial.Tx
}

// work runs all clients until stop closes or the history is long enough.
func (l *lister) work(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, listClients, "client %d of the lists", l.client)
}

func (l *lister) client(ctx context.Context, number int, stop <-chan struct{}) error {
	// A client leaves a node at which it can't write, and only there would it read something stale.
	// So the reads have clients of their own, which begin at different nodes.
	clients := make([]*client.Client, 1+len(l.cluster.Servers()))
	for n := range clients {
		cl, err := clientAt(l.cluster, number+n)
		if err != nil {
			return err
		}
		defer cl.Close()
		clients[n] = cl
	}
	writer, readers := clients[0], clients[1:]
	random := rand.New(rand.NewPCG(l.seed, 0x115700+uint64(number)))
	for n := range listTransactions / listClients {
		t := serial.Tx{Name: fmt.Sprintf("client %d's transaction %d", number, n), Ops: l.plan(random)}
		cl := writer
		if !appends(t.Ops) {
			cl = readers[n%len(readers)]
		}
		t.Begin = time.Since(l.origin).Nanoseconds()
		happened, err := l.send(ctx, cl, &t, fmt.Sprintf("%s-l%d-%d", l.run, number, n))
		if err != nil {
			return err
		}
		t.End = time.Since(l.origin).Nanoseconds()
		if happened {
			l.mu.Lock()
			l.history = append(l.history, t)
			l.mu.Unlock()
		}
		if harness.Stopped(stop) {
			return nil
		}
		if !await.Sleep(ctx, listPause/2+time.Duration(random.Int64N(int64(listPause)))) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// plan draws the operations of a transaction: only reads, or also appends. When lists get long, it
// continues with new ones, because each read returns the whole list.
func (l *lister) plan(random *rand.Rand) []serial.Op {
	ops := make([]serial.Op, 1+random.IntN(4))
	reads := random.IntN(3) == 0
	generation := l.numbers.Load() / (listsAtOnce * listLength)
	for i := range ops {
		list := fmt.Sprintf("%s-%d-%d", l.run, generation, random.IntN(listsAtOnce))
		if reads || random.IntN(2) == 0 {
			ops[i] = serial.Read(list)
		} else {
			ops[i] = serial.Append(list, l.numbers.Add(1))
		}
	}
	return ops
}

// send sends a transaction and fills in what it saw. happened is false if the transaction was
// certainly not executed.
func (l *lister) send(ctx context.Context, cl *client.Client, t *serial.Tx, id string) (happened bool, err error) {
	var result json.RawMessage
	if len(l.across) == 0 {
		result, err = visit(ctx, cl, l.cluster.Group, t.Ops, id)
	} else if result, err = l.visitAcross(ctx, cl, t.Ops, id); !temporary(err) {
		return false, err
	}
	if err != nil {
		t.Outcome = outcomeOf(err)
		return appends(t.Ops) && t.Outcome != serial.Committed, context.Cause(ctx)
	}
	var seen [][]int64
	if err := json.Unmarshal(result, &seen); err != nil || len(seen) != len(t.Ops) {
		return false, fmt.Errorf("the answer to %d operations was %s", len(t.Ops), result)
	}
	for i := range t.Ops {
		if t.Ops[i].Read {
			t.Ops[i].Seen = seen[i]
		}
	}
	return true, nil
}

// outcomeOf returns the outcome that an error implies. Here, Committed means that the transaction
// was certainly not executed.
func outcomeOf(err error) serial.Outcome {
	var p *client.Problem
	var u *client.Unavailable
	switch {
	case errors.As(err, &p) && p.Recorded():
		return serial.Aborted
	case errors.As(err, &p) && p.Outcome == client.NotApplied, errors.As(err, &u) && u.Outcome == client.NotApplied:
		return serial.Committed
	}
	return serial.Unknown
}

// visit sends operations to one group, as a query if they only read, and returns the lists that they saw.
func visit(ctx context.Context, cl *client.Client, group string, ops []serial.Op, id string) (json.RawMessage, error) {
	if !appends(ops) {
		r, err := cl.Query(ctx, group, listDocument(ops), client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		return r.Result, nil
	}
	o, err := cl.Transact(ctx, group, listDocument(ops), id)
	if err != nil {
		return nil, err
	}
	return o.Result, nil
}

func appends(ops []serial.Op) bool {
	return slices.ContainsFunc(ops, func(op serial.Op) bool { return !op.Read })
}

func listDocument(ops []serial.Op) []byte {
	writes := appends(ops)
	parts := make([]string, len(ops))
	for i, op := range ops {
		switch {
		case !writes:
			parts[i] = fmt.Sprintf("%q", op.List)
		case op.Read:
			parts[i] = fmt.Sprintf(`{"list":%q}`, op.List)
		default:
			parts[i] = fmt.Sprintf(`{"list":%q,"number":%d}`, op.List, op.Number)
		}
	}
	if writes {
		return fmt.Appendf(nil, `{"procedure":"visit","params":{"visits":[%s]}}`, strings.Join(parts, ","))
	}
	return fmt.Appendf(nil, `{"procedure":"look","params":{"lists":[%s]}}`, strings.Join(parts, ","))
}

// checkLists checks that all transactions on lists, including reads from every copy, are strictly
// serializable.
func checkLists(history []serial.Tx) check.Result {
	var f check.Finding
	for _, a := range serial.Check(history, check.MaxReported) {
		f.Add("%s: %s", a.Kind, a.Text)
	}
	read, unknown := 0, 0
	for i := range history {
		if history[i].Outcome == serial.Unknown {
			unknown++
		}
		for _, op := range history[i].Ops {
			read += len(op.Seen)
		}
	}
	if len(history) == 0 {
		f.Add("there were no operations")
	}
	return f.Result("serialisable", "%d transactions on lists, %d of them with an unknown outcome; they read %d elements", len(history), unknown, read)
}
