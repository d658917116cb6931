package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/stats"
)

const (
	// yardstickTime limits the measurement of the empty handler.
	yardstickTime = 3 * time.Second
	// syncTime is how long the disk is measured: at least some hundred writes.
	syncTime = 300 * time.Millisecond
)

// Yardstick returns how many requests per second an empty handler answers on this machine, with the
// same number of connections: the cost of HTTP alone. The handler runs in this process.
func Yardstick(ctx context.Context, connections int, d time.Duration) (float64, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("the yardstick's listener: %w", err)
	}
	server := &fasthttp.Server{Handler: func(*fasthttp.RequestCtx) {}, NoDefaultServerHeader: true}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	s, err := newServers([]string{l.Addr().String()}, "none", connections)
	if err != nil {
		return 0, err
	}
	defer s.close()
	total, took, err := sendFor(ctx, newTransfers(1, 1000), s, connections, min(d, yardstickTime))
	s.close()
	if failed := l.Close(); err == nil && failed != nil {
		err = failed
	}
	if failed := <-served; err == nil && failed != nil {
		err = failed
	}
	if err != nil {
		return 0, fmt.Errorf("measuring the empty handler: %w", err)
	}
	return float64(total) / took.Seconds(), nil
}

// sendFor sends transfers, one in each request, for a time.
func sendFor(ctx context.Context, t *transfers, s *servers, connections int, d time.Duration) (int64, time.Duration, error) {
	began := time.Now()
	counts := make([]int64, connections)
	g, ctx := errgroup.WithContext(ctx)
	for i := range connections {
		g.Go(func() error {
			var x exchange
			var body []byte
			for n := 0; time.Since(began) < d; n++ {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				body = t.appendDocument(body[:0], i, n)
				x.prepare(s, "application/json")
				x.req.SetBodyRaw(body)
				if err := s.hosts[0].DoDeadline(&x.req, &x.resp, time.Now().Add(attemptTime)); err != nil {
					return err
				}
				counts[i]++
			}
			return nil
		})
	}
	err := g.Wait()
	var total int64
	for _, n := range counts {
		total += n
	}
	return total, time.Since(began), err
}

// SyncLatency measures how long the disk takes to sync a small write (4 kB) in a folder. Each entry
// of a log waits for such a sync.
func SyncLatency(dir string) (latency *hdrhistogram.Histogram, err error) {
	f, err := os.CreateTemp(dir, "sync-")
	if err != nil {
		return nil, fmt.Errorf("measuring the disk: %w", err)
	}
	defer func() {
		if failed := errors.Join(f.Close(), os.Remove(f.Name())); failed != nil {
			err = errors.Join(err, fmt.Errorf("measuring the disk: %w", failed))
		}
	}()
	latency = stats.NewHistogram()
	block := make([]byte, 4096)
	for end := time.Now().Add(syncTime); time.Now().Before(end); {
		began := time.Now()
		if _, err := f.Write(block); err != nil {
			return nil, fmt.Errorf("measuring the disk: %w", err)
		}
		if err := syncData(f); err != nil {
			return nil, fmt.Errorf("measuring the disk: %w", err)
		}
		// The only error is a value above the histogram's range, an hour.
		_ = latency.RecordValue(max(1, time.Since(began).Microseconds()))
	}
	return latency, nil
}
