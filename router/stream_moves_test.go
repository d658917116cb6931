package router

import (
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
