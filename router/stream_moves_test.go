package router

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// movingCluster becomes the next of its stages at every few lookups, and stays the last.
type movingCluster struct {
	*fakeCluster
	stages  []*fakeCluster
	every   int
	lookups atomic.Int64
}

// stage gives the first stage one more lookup, because a request takes two before its first line.
func (c *movingCluster) stage() int { return min(int(c.lookups.Load()-2)/c.every, len(c.stages)-1) }

func (c *movingCluster) Lookup(name string) (Group, bool) {
	c.lookups.Add(1)
	return c.stages[c.stage()].Lookup(name)
}

func clusterWith(bank *fakeGroup) *fakeCluster {
	return &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}
}

// stream sends lines at once to a node that forwards to remote, and returns the answers.
func (c *movingCluster) stream(t *testing.T, remote *fakeGroup, query string, lines []string, change ...func(*Config)) []string {
	there, _ := startServer(t, clusterWith(remote))
	c.fakeCluster = c.stages[0]
	_, ln := startServer(t, c.fakeCluster, append(change, func(cfg *Config) { cfg.Cluster, cfg.Forwarder = c, &wire{to: there} })...)
	_, _, text := send(t, clientOf(t, ln), "POST", transactionsPath+query, strings.Join(lines, "\n")+"\n", "Content-Type", "application/x-ndjson")
	return strings.Split(strings.TrimSpace(text), "\n")
}

func emptyTransactions(count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf(`{"id":"%d","steps":[]}`, i))
	}
	return lines
}

// A switch or a move replaces the local replica. The old one refuses every line, and clients repeat refused
// lines on the same connection. A node doesn't forward to itself either.
func TestAStreamFollowsItsGroup(t *testing.T) {
	for _, query := range []string{"", "?ordered=true"} {
		for every := 2; every <= 5; every++ {
			first, remote, second, third := newBank(t), newBank(t), newBank(t), newBank(t)
			_, begin := first.Applied()
			c := &movingCluster{every: every, stages: []*fakeCluster{clusterWith(first), clusterWith(nil), clusterWith(second), clusterWith(third)}}
			answers := c.stream(t, remote, query, emptyTransactions(20))
			for i, a := range answers {
				if !strings.HasPrefix(a, fmt.Sprintf(`{"id":"%d"`, i)) || !strings.Contains(a, `"committed"`) {
					t.Fatalf("%s, every %d: answer %d is %s", query, every, i, a)
				}
			}
			// A stage's first lookup is for the request or the move.
			for i, g := range []*fakeGroup{first, remote, second, third} {
				want := every - 1
				if g == third {
					want = 20 - 3*want
				}
				if _, end := g.Applied(); int(end-begin) != want || len(answers) != 20 {
					t.Errorf("%s, every %d: stage %d got %d of %d lines, want %d", query, every, i, end-begin, len(answers), want)
				}
			}
		}
	}
}

func TestARefusalEndsAnOrderedStreamThatMoves(t *testing.T) {
	for _, from := range []*fakeGroup{nil, newBank(t)} {
		lines := slices.Insert(emptyTransactions(3), 1, "{")
		c := &movingCluster{every: 3, stages: []*fakeCluster{clusterWith(from), clusterWith(newBank(t))}}
		if answers := c.stream(t, newBank(t), "?ordered=true", lines); len(answers) != 2 || !strings.Contains(answers[1], `"malformed"`) {
			t.Errorf("from a local replica: %v: %q", from != nil, answers)
		}
	}
}

// Another group of the same name may lack the earlier lines.
func TestAStreamEndsWithItsGroup(t *testing.T) {
	for _, from := range []*fakeGroup{nil, newBank(t)} {
		for code, next := range map[string]*fakeCluster{"unknown_group": {}, "unavailable": clusterWith(newBank(t))} {
			c := &movingCluster{every: 3, stages: []*fakeCluster{clusterWith(from), next}}
			answers := c.stream(t, newBank(t), "", emptyTransactions(5), func(cfg *Config) {
				cfg.Shard = func(string) uint64 { return uint64((1 + c.stage()) * len(c.stages[c.stage()].groups)) }
			})
			last := answers[len(answers)-1]
			if len(answers) > 3 || !strings.Contains(last, `"code":"`+code+`"`) || !strings.Contains(last, fmt.Sprintf("line %d and all later lines were not executed", len(answers))) {
				t.Errorf("from a local replica: %v: %q", from != nil, answers)
			}
		}
	}
}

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
