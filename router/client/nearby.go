package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// headerServedBy names the node that served a read, if that isn't the node that was asked.
const headerServedBy = "Lockstep-Served-By"

// readRoute matches the requests that any copy answers. It captures the group and the route.
var readRoute = regexp.MustCompile(`^(?:GET|POST) /v1/groups/([^/]+)/(query$|sql$|changes$|tables/[^/]+/rows$|topics/[^/]+$|files(?:/|$))`)

// nearby remembers how the servers of Config.Nearby have served reads. It learns only from the
// answers to reads, so it needs no rights, requests or timers of its own.
type nearby struct {
	servers []int // indexes of Client.servers

	mu     sync.Mutex
	start  map[string]int // by group: the place in servers of the one to ask first
	silent avoidances[int]
	// A refusal says nothing about other reads: a node without a majority still serves local ones.
	refusing map[readKind]avoidances[int]
}

// readKind is what reads have in common that a node refuses for the same reasons.
type readKind struct{ group, route, consistency string }

func (c *Client) configureNearby() error {
	near := &c.nearby
	near.start, near.refusing = map[string]int{}, map[readKind]avoidances[int]{}
	near.silent = newAvoidances[int](firstAvoidance, longestAvoidance)
	for _, server := range c.cfg.Nearby {
		base, err := c.base(server)
		if err != nil {
			return err
		}
		n := slices.Index(c.servers, base)
		if n < 0 {
			return fmt.Errorf("client: the nearby server %q is not one of the servers: add it to them, with the same spelling", server)
		}
		if !slices.Contains(near.servers, n) {
			near.servers = append(near.servers, n)
		}
	}
	return nil
}

// itinerary is the order in which one call asks the servers.
type itinerary struct {
	client *Client
	first  int   // the server that answered last
	order  []int // all servers; nil unless the call prefers nearby ones
	kind   readKind
}

// itineraryOf puts the nearby servers first for a read, and those that are avoided last.
func (c *Client) itineraryOf(r *call) itinerary {
	way, near := itinerary{client: c, first: int(c.current.Load())}, &c.nearby
	if len(near.servers) == 0 || r.write {
		return way
	}
	match := readRoute.FindStringSubmatch(r.method + " " + r.path)
	if match == nil || needsPresent(match[2], r.query) {
		return way
	}
	way.kind = readKind{match[1], match[2], r.query.Get("consistency")}
	near.mu.Lock()
	defer near.mu.Unlock()
	var avoided []int
	for i := range near.servers {
		n := near.servers[(near.start[way.kind.group]+i)%len(near.servers)]
		if near.silent.has(n) || near.refusing[way.kind].has(n) {
			avoided = append(avoided, n)
		} else {
			way.order = append(way.order, n)
		}
	}
	for i := range c.servers {
		if n := (way.first + i) % len(c.servers); !slices.Contains(near.servers, n) {
			way.order = append(way.order, n)
		}
	}
	way.order = append(way.order, avoided...)
	return way
}

// needsPresent reports whether a feed ends or begins at the present. That would be the present of a
// nearby copy, which may be far behind, and a feed has no consistency that could demand more.
func needsPresent(route string, query url.Values) bool {
	if route != "changes" && !strings.HasPrefix(route, "topics/") {
		return false
	}
	now := !query.Has("offset") && slices.Contains([]string{"", "now", "end"}, query.Get("from"))
	return now || query.Get("follow") == "false"
}

// at returns the server for an attempt. The first attempt is 0.
func (way *itinerary) at(attempt int) int {
	if way.order == nil {
		return (way.first + attempt) % len(way.client.servers)
	}
	return way.order[attempt%len(way.order)]
}

// prefers reports whether a server is asked because it is nearby.
func (way *itinerary) prefers(n int) bool {
	return way.order != nil && slices.Contains(way.client.nearby.servers, n)
}

// patience returns when to give up an attempt of r with so much time left; 0: no earlier than usual.
// A statement may take all its time, but a frozen nearby server must leave some to the next.
func (way *itinerary) patience(r *call, attempt int, left time.Duration) time.Duration {
	if !r.long || attempt+1 >= len(way.order) || !way.prefers(way.at(attempt)) {
		return 0
	}
	return max(left/2, 0)
}

// answered records an answer or a final refusal. A nearby server doesn't become the current one,
// because writes would follow it there.
func (way *itinerary) answered(n int, h http.Header) {
	if !way.prefers(n) {
		way.client.current.Store(int64(n))
		return
	}
	near := &way.client.nearby
	near.mu.Lock()
	defer near.mu.Unlock()
	near.silent.tried(n, true)
	near.refusing[way.kind].tried(n, true)
	if h.Get(headerServedBy) != "" { // it may have no copy, and the next one may
		near.moveOn(way.kind.group, n)
	}
}

// failed records a failure that another attempt may solve.
func (way *itinerary) failed(ctx context.Context, n int, err error) {
	if !way.prefers(n) || errors.Is(ctx.Err(), context.Canceled) || errors.Is(err, errUnsent) {
		return
	}
	near := &way.client.nearby
	near.mu.Lock()
	defer near.mu.Unlock()
	near.moveOn(way.kind.group, n)
	if _, refused := errors.AsType[*Problem](err); !refused {
		near.silent.tried(n, false)
		return
	}
	if _, known := near.refusing[way.kind]; !known {
		if len(near.refusing) >= maxPrimaries {
			clear(near.refusing)
		}
		near.refusing[way.kind] = newAvoidances[int](firstAvoidance, longestAvoidance)
	}
	near.refusing[way.kind].tried(n, false)
}

// moveOn makes a group's reads begin with the nearby server after n.
func (near *nearby) moveOn(group string, n int) {
	if len(near.start) >= maxPrimaries {
		clear(near.start)
	}
	near.start[group] = slices.Index(near.servers, n) + 1
}

// passOver makes a long answer that has broken off continue on another server.
func (c *Client) passOver(ctx context.Context, r *call, err error) {
	if way := c.itineraryOf(r); !way.prefers(r.server) {
		c.current.Store((c.current.Load() + 1) % int64(len(c.servers)))
	} else if ctx.Err() == nil {
		way.failed(ctx, r.server, err)
	}
}
