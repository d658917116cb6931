package client

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

// headerPrimary has the address of the group's primary if another node answered a transaction.
const headerPrimary = "Lockstep-Primary"

// primaries remembers which of the configured servers is each group's primary.
type primaries struct {
	patience time.Duration // of a shortcut

	mu      sync.Mutex
	byGroup map[string]int  // index of the server
	avoided avoidances[int] // by the index of the server
}

// avoidances has the servers with which something has failed, such as a shortcut. It isn't tried
// there for a time, which doubles with each failure.
type avoidances[K comparable] struct {
	first, longest time.Duration
	by             map[K]avoidance
}

type avoidance struct {
	until  time.Time
	length time.Duration
}

func newAvoidances[K comparable](first, longest time.Duration) avoidances[K] {
	return avoidances[K]{first, longest, map[K]avoidance{}}
}

func (all avoidances[K]) has(server K) bool {
	a, ok := all.by[server]
	return ok && time.Until(a.until) > 0
}

// tried records a success or a failure. Concurrent failures count as one.
func (all avoidances[K]) tried(server K, succeeded bool) {
	switch {
	case all.has(server):
	case succeeded:
		delete(all.by, server)
	default:
		length := min(max(2*all.by[server].length, all.first), all.longest)
		all.by[server] = avoidance{time.Now().Add(length), length}
	}
}

// of returns a group's primary, unless it is unknown or avoided.
func (p *primaries) of(group string) (server int, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	server, ok = p.byGroup[group]
	return server, ok && !p.avoided.has(server)
}

// set records a group's primary. A negative index forgets it.
func (p *primaries) set(group string, server int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delete(p.byGroup, group); server < 0 {
		return
	}
	if len(p.byGroup) >= maxPrimaries {
		clear(p.byGroup)
	}
	p.byGroup[group] = server
}

// tried records the result of a shortcut.
func (p *primaries) tried(server int, answered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.avoided.tried(server, answered)
}

// learnPrimary reads the answer to a transaction. It ignores addresses that aren't configured, so a
// client never bypasses its proxy or sends its token elsewhere.
func (c *Client) learnPrimary(group string, a *answer) {
	address := a.header.Get(headerPrimary)
	if address == "" && a.server != c.servers[c.current.Load()] {
		return // the shortcut was right
	}
	c.primaries.set(group, slices.IndexFunc(c.servers, func(server string) bool {
		_, host, _ := strings.Cut(server, "://")
		return strings.EqualFold(host, address)
	}))
}

// shortcut sends a transaction directly to its group's primary, which saves a hop. If it returns
// neither an answer nor an error, the usual attempts follow. It waits only briefly, because the
// other nodes replace a frozen primary long before AttemptTimeout.
func (c *Client) shortcut(ctx context.Context, r *call, t *tries) (*answer, error) {
	if r.group == "" {
		return nil, nil
	}
	n, ok := c.primaries.of(r.group)
	if !ok || n == int(c.current.Load()) || t.beyond(2*c.primaries.patience) {
		return nil, nil
	}
	a, err := c.attempt(ctx, c.servers[n], r, t, c.primaries.patience)
	if err == nil || !c.mayRepeat(ctx, t, r, err) {
		c.primaries.tried(n, true)
		if err != nil && !t.problem.Recorded() && t.problem.Code != codeResultsChanged {
			c.primaries.set(r.group, -1) // the node may have left the cluster, and would refuse for ever
		}
		return a, t.settle(r, err)
	}
	if ctx.Err() == nil {
		c.primaries.tried(n, false)
		c.primaries.set(r.group, -1)
		c.reportRetry(n, err)
	}
	return nil, nil
}
