//go:build clients

package conformance

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

var kills = flag.Int("kills", 4, "how often TestKilledNodes kills nodes")

// A second execution of record is visible, because it counts.
const countingSchema = `
tables:
  counts:
    columns: {key: {type: string}, count: {type: int}}
    key: [key]
procedures:
  record:
    params: {key: string}
    steps:
      - upsert: {table: counts, key: ["params.key"], set: {count: "(row == null ? 0 : row.count) + 1"}}
`

// killedProgress is how many transactions each client must commit between two faults. It is more
// than a client has under way, so some of them began after the fault.
const killedProgress = 100

// ledger has what one client has reported.
type ledger struct {
	name string

	mu        sync.Mutex
	outcomes  map[string]string // by key
	committed int
	ended     bool
}

func (l *ledger) report(t *testing.T, outcome, key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains([]string{"committed", client.Unknown, client.NotApplied}, outcome) || !strings.HasPrefix(key, l.name) || l.outcomes[key] != "" {
		t.Errorf("%s reported %q for %q: want a known outcome, once for each key with its prefix", l.name, outcome, key)
	}
	if l.outcomes[key] = outcome; outcome == "committed" {
		l.committed++
	}
}

func (l *ledger) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

func (l *ledger) progress() (committed int, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.committed, l.ended
}

// All three clients write while nodes are killed. Every acknowledged transaction is applied exactly
// once, and no refused one is applied.
func TestKilledNodes(t *testing.T) { killNodes(t, false) }

func TestKilledNodesBehindNginx(t *testing.T) { killNodes(t, true) }

func killNodes(t *testing.T, proxied bool) {
	c := startCluster(t, clusterOptions{Nodes: 3, Group: "killed", Schema: countingSchema})
	cl := c.client(t)
	if proxied {
		for _, n := range c.Nodes {
			c.proxies = append(c.proxies, "http://"+startNginx(t, "", n.HTTP))
		}
	}
	ledgers := []*ledger{{name: "go"}, {name: "typescript"}, {name: "python"}}
	for _, l := range ledgers {
		l.outcomes = map[string]string{}
	}
	stops := []func(){
		recordInGo(t, c, ledgers[0]),
		recordInProcess(t, c, ledgers[1], "node", "../typescript/test/killed.mjs"),
		recordInProcess(t, c, ledgers[2], "python3", "../python/tests/killed.py"),
	}
	awaitProgress(t, ledgers, "the start")
	for n := range *kills {
		victims, began := chooseVictims(n, primaryOf(t, c, cl)), time.Now()
		for _, node := range victims {
			c.kill(t, node)
		}
		if len(victims) == 1 { // the majority still runs
			awaitProgress(t, ledgers, fmt.Sprintf("kill %d", n))
		}
		for _, node := range victims {
			c.restart(t, node)
		}
		awaitProgress(t, ledgers, fmt.Sprintf("restart %d", n))
		t.Logf("kill %d, of the nodes %v, took %v", n, victims, time.Since(began).Round(time.Millisecond))
	}
	for _, stop := range stops {
		stop()
	}
	checkCounts(t, readCounts(t, cl, c.Group), ledgers)
}

// chooseVictims returns the nodes for the n-th kill: mostly the primary, sometimes another node, and
// sometimes both, which leaves no majority.
func chooseVictims(n, primary int) []int {
	other := (primary + 1 + n/4%2) % 3
	return [][]int{{primary}, {other}, {primary}, {primary, other}}[n%4]
}

func primaryOf(t *testing.T, c *cluster, cl *client.Client) int {
	return wait.Until(t, "a primary", func() (int, bool) {
		status, err := cl.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range status.Groups {
			if g.Name == c.Group {
				node := slices.IndexFunc(c.Nodes, func(n clusterNode) bool { return n.Name == g.Primary })
				return node, node >= 0
			}
		}
		return -1, false
	})
}

func awaitProgress(t *testing.T, ledgers []*ledger, after string) {
	t.Helper()
	before := make([]int, len(ledgers))
	for n, l := range ledgers {
		before[n], _ = l.progress()
	}
	for n, l := range ledgers {
		wait.Until(t, fmt.Sprintf("commits of %s after %s", l.name, after), func() (int, bool) {
			committed, ended := l.progress()
			if ended {
				t.Fatalf("%s has ended early", l.name)
			}
			return committed - before[n], committed-before[n] >= killedProgress
		})
	}
}

// recordInGo calls record, in single calls and a stream, until stop is called or the test ends.
func recordInGo(t *testing.T, c *cluster, l *ledger) (stop func()) {
	cl := c.client(t)
	running, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	for worker := range 4 {
		workers.Go(func() {
			for n := 0; running.Err() == nil; n++ {
				key := fmt.Sprintf("%s-%d-%d", l.name, worker, n)
				_, err := cl.Transact(t.Context(), c.Group, recordDocument(key), "")
				l.report(t, reportedOutcome(err), key)
			}
		})
	}
	workers.Go(func() {
		s := cl.Stream(t.Context(), c.Group, client.StreamOptions{})
		defer s.Close()
		for n := 0; running.Err() == nil; n++ {
			if err := recordBatch(t, s, l, fmt.Sprintf("%s-stream-%d", l.name, n)); err != nil {
				t.Errorf("the stream of %s: %v", l.name, err)
				return
			}
		}
	})
	stop = func() { cancel(); workers.Wait() }
	t.Cleanup(stop)
	return stop
}

func recordDocument(key string) []byte {
	return fmt.Appendf(nil, `{"procedure":"record","params":{"key":%q}}`, key)
}

// recordBatch sends several lines before it reads their answers.
func recordBatch(t *testing.T, s *client.Stream, l *ledger, prefix string) error {
	keys := make([]string, 16)
	for n := range keys {
		keys[n] = fmt.Sprintf("%s-%d", prefix, n)
		if err := s.Send(recordDocument(keys[n])); err != nil {
			return err
		}
	}
	for _, key := range keys {
		line, err := s.Recv()
		if err != nil {
			return err
		}
		if line.Problem != nil {
			err = line.Problem
		}
		l.report(t, reportedOutcome(err), key)
	}
	return nil
}

func reportedOutcome(err error) string {
	if err == nil {
		return "committed"
	}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Outcome
	}
	if u, ok := errors.AsType[*client.Unavailable](err); ok {
		return u.Outcome
	}
	return err.Error()
}

// recordInProcess runs a program that calls record until its input is closed, and prints a line
// "OUTCOME KEY" for each call.
func recordInProcess(t *testing.T, c *cluster, l *ledger, interpreter, script string) (stop func()) {
	cmd := exec.CommandContext(t.Context(), interpreter, script, c.servers(), c.Group, l.name)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer l.end()
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			outcome, key, _ := strings.Cut(lines.Text(), " ")
			l.report(t, outcome, key)
		}
		if err := errors.Join(lines.Err(), cmd.Wait()); err != nil {
			t.Errorf("%s %s: %v\n%s", interpreter, script, err, &complaints)
		}
	}()
	t.Cleanup(func() { <-ended })
	return func() {
		in.Close()
		wait.For(t, "the end of "+script, ended)
	}
}

func readCounts(t *testing.T, cl *client.Client, group string) map[string]int {
	counts := map[string]int{}
	for o := (client.PageOptions{Limit: 1000}); ; {
		page, err := cl.Rows(t.Context(), group, "counts", o)
		if err != nil {
			t.Fatal(err)
		}
		for _, raw := range page.Rows {
			var row struct {
				Key   string
				Count int
			}
			if err := client.Unmarshal(raw, &row); err != nil {
				t.Fatal(err)
			}
			counts[row.Key] = row.Count
		}
		if o.After = page.Next; o.After == "" {
			return counts
		}
	}
}

func checkCounts(t *testing.T, counts map[string]int, ledgers []*ledger) {
	allowed := map[string][]int{"committed": {1}, client.NotApplied: {0}, client.Unknown: {0, 1}}
	var wrong []string
	for _, l := range ledgers {
		totals := map[string]int{}
		for key, outcome := range l.outcomes {
			if totals[outcome]++; !slices.Contains(allowed[outcome], counts[key]) {
				wrong = append(wrong, fmt.Sprintf("%s is %s and was applied %d times", key, outcome, counts[key]))
			}
			delete(counts, key)
		}
		t.Logf("%s: %v", l.name, totals)
	}
	for key := range counts {
		wrong = append(wrong, key+" was applied, but no client reported it")
	}
	if len(wrong) > 0 {
		t.Errorf("%d keys are wrong, among them:\n%s", len(wrong), strings.Join(wrong[:min(len(wrong), 20)], "\n"))
	}
}
