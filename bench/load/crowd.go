package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

const (
	// crowdPause is between two waves of reads at a node. The first crowdWaves join the history, which
	// ends at about the same time. Of later ones, only the revisions are checked.
	crowdPause = 2 * historyPause
	crowdWaves = historyOperations / historyClients / 2
	// crowdPatience is short, so that a node that is cut off gets several waves during a fault.
	crowdPatience = time.Second
	// In a run with fewer than crowdEnough reads, all of a kind may have gone singly by chance.
	crowdEnough = 200
)

// crowdRoutes end the paths of the two kinds of reads, if they are sent singly.
var crowdRoutes = [...]string{"rows", "query"}

// Crowd has callers at each node that share a Go client, which combines their reads. They read all
// registers of a History at once, as rows and with a procedure, and add what they see to it. The
// registers change seldom, so each read must also reflect all transfers that were answered before it.
type Crowd struct {
	history   *History
	procedure string
	fresh     freshness
	combined  [][len(crowdRoutes)]int64 // by node and kind: at least so many reads were answered in batches
}

// NewCrowd returns a crowd. The procedure returns the value of the register params.id. The bank's workers
// must not be running.
func (b *Bank) NewCrowd(h *History, procedure string) *Crowd {
	c := &Crowd{history: h, procedure: procedure, combined: make([][len(crowdRoutes)]int64, len(b.cluster.Servers()))}
	for _, w := range b.workers {
		w.fresh = &c.fresh
	}
	return c
}

// Work reads at all nodes until stop closes.
func (c *Crowd) Work(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	for node := range c.combined {
		g.Go(func() error {
			for wave := 0; ; wave++ {
				if err := c.wave(ctx, node, wave < crowdWaves); err != nil {
					return fmt.Errorf("combined reads: %w", err)
				}
				if harness.Stopped(stop) {
					return nil
				}
				if !await.Sleep(ctx, crowdPause) {
					return context.Cause(ctx)
				}
			}
		})
	}
	return g.Wait()
}

// wave reads each register in both ways. Its client is new, because a client avoids batches after a fault.
func (c *Crowd) wave(ctx context.Context, node int, record bool) error {
	// A killed node forgets its metrics, so this counts the answers, less the single requests. A client
	// doesn't combine through a wrapped transport, but a protocol sees each request too.
	var combined [len(crowdRoutes)]atomic.Int64
	cluster := c.history.cluster
	secure, _ := cluster.Credentials()
	count := requestWatcher(func(r *http.Request) {
		if kind := slices.Index(crowdRoutes[:], path.Base(r.URL.Path)); kind >= 0 {
			combined[kind].Add(-1)
		}
	})
	transport := &http.Transport{TLSClientConfig: secure, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(true) // HTTP/2 would register https too
	transport.RegisterProtocol("http", count)
	transport.RegisterProtocol("https", count)
	defer transport.CloseIdleConnections()
	servers := cluster.Servers()
	shared, err := cluster.NewClient(client.Config{Servers: []string{servers[node%len(servers)]}, Timeout: crowdPatience, Transport: transport})
	if err != nil {
		return err
	}
	defer shared.Close()
	var callers sync.WaitGroup
	var failed [historyCells * len(crowdRoutes)]error
	for i := range failed {
		callers.Go(func() {
			cell, kind := i/len(crowdRoutes), i%len(crowdRoutes)
			began, least := time.Now(), c.fresh.newest.Load()
			value, revision, err := c.read(ctx, shared, cell, crowdRoutes[kind])
			if err != nil {
				failed[i] = unlessFault(err) // a read without an answer has no effect
				return
			}
			if record {
				c.history.add(historyClients+node*len(failed)+i, operation{kind: "read", cell: cell}, began, observed{value: value})
			}
			if c.fresh.reads.Add(1); revision < least {
				c.fresh.found("a read at node %d reflects revision %d, and %d was known before it began", node+1, revision, least)
			}
			c.fresh.saw(revision)
			combined[kind].Add(1)
		})
	}
	callers.Wait()
	for kind := range combined {
		c.combined[node][kind] += max(0, combined[kind].Load())
	}
	return errors.Join(failed[:]...)
}

// requestWatcher is a protocol that leaves each request to its transport.
type requestWatcher func(*http.Request)

func (see requestWatcher) RoundTrip(r *http.Request) (*http.Response, error) {
	see(r)
	return nil, http.ErrSkipAltProtocol
}

// unlessFault returns nil if a fault explains a client's error.
func unlessFault(err error) error {
	_, fatal := err.(*fatalError)
	if p, _ := err.(*client.Problem); fatal || p != nil && !p.Retryable && p.Status <= http.StatusInternalServerError {
		return err
	}
	return nil
}

// read returns a register's value, and the revision that it reflects.
func (c *Crowd) read(ctx context.Context, shared *client.Client, cell int, route string) (value int64, revision uint64, err error) {
	h := c.history
	var answer []byte
	if route == "rows" {
		answer, revision, err = shared.Row(ctx, h.group, h.cells.Table, []string{h.cell(cell)}, client.ReadOptions{})
	} else {
		var r *client.Result
		doc := fmt.Appendf(nil, `{"procedure":%q,"params":{"id":%q}}`, c.procedure, h.cell(cell))
		if r, err = shared.Query(ctx, h.group, doc, client.ReadOptions{}); err == nil {
			answer, revision = r.Raw, r.Revision
		}
	}
	if err != nil {
		return 0, 0, err
	}
	var doc struct{ Value, Balance, Result int64 } // it has one of them
	if err := json.Unmarshal(answer, &doc); err != nil {
		return 0, 0, &fatalError{fmt.Sprintf("reading a register: %v: %.200q", err, answer)}
	}
	return doc.Value + doc.Balance + doc.Result, revision, nil
}

// Check checks that the reads were fresh, and really combined. Work must have ended.
func (c *Crowd) Check(ctx context.Context) check.Results {
	return check.Results{c.fresh.check("linearizable"), c.checkCombined(ctx, c.history.cluster.Servers()[0])}
}

func (c *Crowd) checkCombined(ctx context.Context, server string) check.Result {
	var rows, queries []int64
	for _, n := range c.combined {
		rows, queries = append(rows, n[0]), append(queries, n[1])
	}
	var f check.Finding
	var excuse string
	switch {
	case slices.Max(rows) > 0 && slices.Max(queries) > 0:
	case c.isEarlier(ctx, server):
		excuse = "; the nodes' version has no batches of reads"
	case c.fresh.reads.Load() < crowdEnough:
		excuse = "; the run had too few reads to tell"
	default:
		f.Add("batches answered %v reads of rows and %v of procedures, so the other checks prove too little", rows, queries)
	}
	return f.Result("reads_combined", "by node, %v rows and %v procedures%s", rows, queries, excuse)
}

// isEarlier reports whether a node refuses a batch with a read as earlier versions do.
func (c *Crowd) isEarlier(ctx context.Context, server string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	h := c.history
	base, _ := client.BaseURL(server) // the waves have used it
	line := fmt.Sprintf(`{"row":{"table":%q,"key":[%q]}}`+"\n", h.cells.Table, h.cell(0))
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/v1/groups/"+h.group+"/batch", strings.NewReader(line))
	if err != nil {
		return false
	}
	req.Header.Set("Content-Type", "application/x-ndjson")
	resp, err := h.cluster.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10)) // a broken answer is no refusal
	return resp.StatusCode == http.StatusNotFound || strings.Contains(string(answer), `"pointer":"/row"`)
}
