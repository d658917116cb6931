package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func topCommand(a *cli.App) *cobra.Command {
	var (
		conn  cli.Connection
		every time.Duration
		once  bool
	)
	c := &cobra.Command{
		Use:   "top",
		Short: "Watch the cluster live: load, latency, copies, and what is wrong",
		Long: `Watch the cluster live. Press q or Ctrl-C to quit.

TX/S is the rate of transactions with an outcome since the last frame. P50 and P99 are
latency percentiles of single transactions, in milliseconds. In COPIES, * marks the
primary, ! an unavailable copy, and -N a lag of N revisions. Standbys are in
parentheses.`,
		Example: `  lockstep top
  lockstep top --every 5s
  lockstep top --once > now.txt`,
		Args: cobra.NoArgs,
		RunE: a.Runs(func(cmd *cobra.Command, _ []string) error {
			if every < 100*time.Millisecond {
				return cli.Usagef("--every: give at least 100ms, for example 1s")
			}
			cl, err := conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			t := &top{client: cl, every: every, timeout: conn.Timeout}
			if once || !cli.IsTerminal(a.Out) {
				return t.once(cmd.Context(), a.Out)
			}
			return t.live(cmd.Context(), cli.Unescaped(a.Out))
		}),
	}
	conn.AddFlags(c)
	c.Flags().DurationVar(&every, "every", time.Second, "time between frames")
	c.Flags().BoolVar(&once, "once", false, "print one frame and exit (the default without a terminal)")
	return c
}

// top polls a cluster.
type top struct {
	client  *client.Client
	every   time.Duration
	timeout time.Duration
	last    sample
}

// sample is the state of a cluster at one moment.
type sample struct {
	at      time.Time
	status  *client.Status
	err     error                  // why there is no status
	counts  map[string]groupCounts // by node and group, as node/group
	outside []string               // nodes that were not asked, because the context lacks their addresses
}

// groupCounts are a node's counters of a group.
type groupCounts struct {
	done    float64             // transactions with an outcome
	buckets map[float64]float64 // latency histogram of single transactions, in seconds
}

// poll samples all nodes concurrently.
func (t *top) poll(ctx context.Context) sample {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	g := sample{at: time.Now(), counts: map[string]groupCounts{}}
	if g.status, g.err = t.client.Status(ctx); g.err != nil {
		return g
	}
	var (
		asked sync.WaitGroup
		mu    sync.Mutex
	)
	for _, n := range g.status.Nodes {
		if n.Status == "unavailable" {
			continue
		}
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, min(t.timeout, 2*time.Second))
			defer cancel()
			text, err := t.client.Fetch(ctx, n.HTTP, "/metrics")
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, cli.ErrOutsideContext) {
				g.outside = append(g.outside, n.HTTP)
			}
			if err != nil {
				return // its part is missing, and its status says why
			}
			readCounts(g.counts, n.Name, text)
		})
	}
	asked.Wait()
	slices.Sort(g.outside)
	return g
}

// readCounts extracts a node's counters from its metrics.
func readCounts(into map[string]groupCounts, node string, text []byte) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return
	}
	of := func(labels map[string]string) (string, groupCounts) {
		key := node + "/" + labels["group"]
		c, ok := into[key]
		if !ok {
			c.buckets = map[float64]float64{}
		}
		return key, c
	}
	for _, name := range []string{"lockstep_transactions_total", "lockstep_transaction_seconds"} {
		for _, m := range families[name].GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			key, c := of(labels)
			c.done += m.GetCounter().GetValue()
			for _, b := range m.GetHistogram().GetBucket() {
				c.buckets[b.GetUpperBound()] += float64(b.GetCumulativeCount())
			}
			into[key] = c
		}
	}
}

// once prints one frame. Rates need two samples.
func (t *top) once(ctx context.Context, w io.Writer) error {
	t.last = t.poll(ctx)
	if t.last.err != nil {
		return t.last.err
	}
	if !cli.Pause(ctx, t.every) {
		return ctx.Err()
	}
	now := t.poll(ctx)
	if now.err != nil {
		return now.err
	}
	_, err := io.WriteString(w, frameOf(&t.last, &now, 0, 0))
	return err
}

// Terminal control sequences. screenOpen switches to the alternate screen and hides the cursor.
const (
	screenOpen  = "\x1b[?1049h\x1b[?25l"
	screenClose = "\x1b[?25h\x1b[?1049l"
	screenHome  = "\x1b[H"
	wipeLine    = "\x1b[K"
	wipeBelow   = "\x1b[J"
)

// live draws frames until a key ends it.
func (t *top) live(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if in := int(os.Stdin.Fd()); term.IsTerminal(in) {
		if before, err := term.MakeRaw(in); err == nil {
			defer func() { _ = term.Restore(in, before) }()
			go untilKey(os.Stdin, cancel)
		}
	}
	fmt.Fprint(out, screenOpen)
	defer fmt.Fprint(out, screenClose)
	for {
		now := t.poll(ctx)
		if ctx.Err() != nil {
			return nil
		}
		width, height := 80, 24
		if f, ok := out.(*os.File); ok {
			if w, h, err := term.GetSize(int(f.Fd())); err == nil && w > 0 && h > 0 {
				width, height = w, h
			}
		}
		var text bytes.Buffer
		fmt.Fprint(cli.Escaped(&text), frameOf(&t.last, &now, width, height))
		drawn := bytes.ReplaceAll(text.Bytes(), []byte("\n"), []byte(wipeLine+"\r\n"))
		if _, err := fmt.Fprintf(out, "%s%s%s", screenHome, drawn, wipeBelow); err != nil {
			return err
		}
		if now.err == nil {
			t.last = now
		}
		if !cli.Pause(ctx, t.every) {
			return nil
		}
	}
}

// untilKey calls end on q, Escape or Ctrl-C, which a raw terminal delivers as a key.
func untilKey(in io.Reader, end func()) {
	key := make([]byte, 1)
	for {
		if _, err := in.Read(key); err != nil || key[0] == 'q' || key[0] == 0x1b || key[0] == 0x03 {
			end()
			return
		}
	}
}
