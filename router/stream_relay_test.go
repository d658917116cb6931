package router

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
)

// An ordered stream ends at a problem, but the other node may have executed the whole batch.
func TestEachLineOfALostBatchIsInDoubt(t *testing.T) {
	for _, again := range []bool{false, true} {
		c, w, bank := twoNodes(t)
		if w.again = again; again {
			bank.submit = scriptedOrder("draining")
		} else {
			w.err, w.after = errors.New("connection reset"), true
		}
		_, _, text := send(t, c, "POST", transactionsPath+"?ordered=true", strings.Join(emptyTransactions(minStreamLines+1), "\n")+"\n", "Content-Type", "application/x-ndjson")
		if strings.Count(text, `"code":"outcome_unknown"`) != minStreamLines || strings.Count(text, "\n") != minStreamLines {
			t.Errorf("after another node: %v: %s", again, text)
		}
	}
}

// forwarderFunc answers in the place of another node.
type forwarderFunc func() []byte

func (f forwarderFunc) Forward(context.Context, string, func() ([]byte, error)) ([]byte, bool, error) {
	return f(), false, nil
}

func TestEachLineOfAFailedBatchIsInDoubt(t *testing.T) {
	const failure = `{"type":"/problems/internal","code":"internal","outcome":"unknown"}`
	_, ln := startServer(t, clusterWith(nil), func(c *Config) {
		c.Forwarder = forwarderFunc(func() []byte {
			return fmt.Appendf(nil, "HTTP/1.1 500 Internal Server Error\r\nContent-Length: %d\r\n\r\n%s", len(failure), failure)
		})
	})
	if _, _, text := send(t, clientOf(t, ln), "POST", transactionsPath+"?ordered=true", strings.Join(emptyTransactions(3), "\n")+"\n", "Content-Type", "application/x-ndjson"); text != strings.Repeat(failure+"\n", 3) {
		t.Error(text)
	}
}

// A node that stops after a batch's last line says so, but that answers no line.
func TestASurplusAnswerIsNotRelayed(t *testing.T) {
	const answer = `{"status":"committed"}` + "\n"
	body := strings.Repeat(answer, minStreamLines) + `{"type":"/problems/draining","code":"draining"}` + "\n"
	_, ln := startServer(t, clusterWith(nil), func(c *Config) {
		c.Forwarder = forwarderFunc(func() []byte {
			return fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		})
	})
	for _, query := range []string{"", "?ordered=true"} {
		lines := strings.Join(emptyTransactions(minStreamLines+1), "\n") + "\n"
		if _, _, text := send(t, clientOf(t, ln), "POST", transactionsPath+query, lines, "Content-Type", "application/x-ndjson"); text != strings.Repeat(answer, minStreamLines+1) {
			t.Errorf("%s: %s", query, text)
		}
	}
}

// A batch may wait seconds for a node, such as the one that recovers its group.
func TestAWaitingBatchDoesNotEnterARecoveredGroup(t *testing.T) {
	var shard atomic.Uint64
	bank := newBank(t)
	there, _ := startServer(t, clusterWith(bank))
	_, ln := startServer(t, clusterWith(nil), func(c *Config) {
		c.Forwarder, c.Shard = &wire{to: there, meanwhile: func() { shard.Add(1) }}, func(string) uint64 { return shard.Load() }
	})
	_, before := bank.Applied()
	_, _, text := send(t, clientOf(t, ln), "POST", transactionsPath+"?ordered=true", transferOfOne+"\n", "Content-Type", "application/x-ndjson")
	if _, after := bank.Applied(); after != before || !strings.Contains(text, "not_applied") || !strings.Contains(text, "was recovered") {
		t.Error(text)
	}
}

// The other node counts the lines of its batch, and a client would take that for a line of its stream.
func TestAForwardedBatchNamesNoLine(t *testing.T) {
	var shard atomic.Uint64
	recovered, _ := startServer(t, clusterWith(newBank(t)), func(c *Config) { c.Shard = func(string) uint64 { return shard.Add(1) } })
	stopping := &Server{stopping: make(chan struct{})}
	close(stopping.stopping)
	_, ln := startServer(t, clusterWith(nil), func(c *Config) { c.Forwarder = &wire{to: recovered} })
	if _, _, text := send(t, clientOf(t, ln), "POST", transactionsPath, transferOfOne+"\n", "Content-Type", "application/x-ndjson"); !strings.Contains(text, "this line was not executed") {
		t.Error(text)
	}
	if p := (&stream{srv: stopping, rq: &Request{Forwarded: true}, number: 3}).broken(nil); p.Code != "draining" || strings.Contains(p.Detail, "line 3") {
		t.Error(p)
	}
}

func TestEachKindOfAnswerNamesTheFence(t *testing.T) {
	const why = "site west has taken over"
	_, ln := startServer(t, clusterWith(nil), func(c *Config) {
		c.Forwarder, c.Fenced = &wire{err: api.ErrNotForwarded}, func(string) string { return why }
	})
	for _, rq := range []struct{ path, kind, body string }{
		{transactionsPath, "application/json", transferOfOne},
		{transactionsPath, "application/x-ndjson", transferOfOne + "\n"},
		{"/v1/groups/bank/batch", "application/x-ndjson", `{"transaction": ` + transferOfOne + "}\n"},
	} {
		if _, _, text := send(t, clientOf(t, ln), "POST", rq.path+"?timeout=0.2", rq.body, "Content-Type", rq.kind); !strings.Contains(text, why) {
			t.Errorf("%s as %s: %s", rq.path, rq.kind, text)
		}
	}
}
