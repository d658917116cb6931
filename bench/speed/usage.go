package speed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/shirou/gopsutil/v4/cpu"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

// Usage is what a process used during the measurement.
type Usage struct {
	Process string  `json:"process"` // a node, or bench itself
	Seconds float64 `json:"cpu_seconds"`
	Share   float64 `json:"cpu_percent"`              // of its machine's processors
	Memory  float64 `json:"memory_mb"`                // resident, at the end
	Peak    float64 `json:"peak_memory_mb,omitempty"` // resident, since its start; only for nodes that bench started on Linux, and for bench
}

// generator is the name of the load generator's process.
const generator = "bench"

// usageSnapshot has what the nodes and bench have used so far.
type usageSnapshot struct {
	processes []reading // the nodes' first
	notes     []string
	began     time.Time
	busy      float64 // time used on all of this machine's processors since it started, in seconds
}

// reading is what one process has used so far.
type reading struct {
	name       string
	at         time.Time
	seconds    float64 // CPU time
	memory     float64 // resident, in MB
	peak       float64 // highest memory so far; 0 if the system does not say
	written    float64 // bytes sent to disks; 0 if the system does not say
	processors float64 // number it may use
	elsewhere  bool    // on another machine than bench
}

// readUsage reads the usage of all processes. Nodes that bench did not start report theirs as metrics.
// If one doesn't, there is a note about it.
func readUsage(ctx context.Context, c *cluster.Cluster) (*usageSnapshot, error) {
	m := &usageSnapshot{}
	for _, n := range c.Nodes() {
		if pid := n.PID(); pid != 0 { // the checks report a node that has ended
			if err := m.process(ctx, n.Name, pid); err != nil {
				return nil, err
			}
		}
	}
	if !c.Own() {
		for i, server := range c.Servers() {
			one, err := readRemote(ctx, c, server)
			if err != nil {
				m.notes = append(m.notes, fmt.Sprintf("the resource usage of node %d of %d is unknown: %v", i+1, len(c.Servers()), err))
				continue
			}
			if one.name == "" { // reports contain no addresses
				one.name = fmt.Sprintf("node %d", i+1)
			}
			m.processes = append(m.processes, one)
		}
	}
	if err := m.process(ctx, generator, os.Getpid()); err != nil {
		return nil, err
	}
	m.began = time.Now()
	all, err := cpu.TimesWithContext(ctx, false)
	if err != nil || len(all) == 0 {
		return nil, fmt.Errorf("reading the processors' usage: %w", err)
	}
	t := all[0]
	m.busy = t.User + t.System + t.Nice + t.Irq + t.Softirq + t.Steal
	return m, nil
}

// process reads the usage of a process on this machine.
func (m *usageSnapshot) process(ctx context.Context, name string, pid int) error {
	used, err := harness.ReadUsage(ctx, pid)
	if err != nil {
		return fmt.Errorf("reading the usage of %s's process: %w", name, err)
	}
	m.processes = append(m.processes, reading{
		name: name, at: time.Now(), processors: float64(runtime.NumCPU()),
		seconds: used.Seconds, memory: used.ResidentMB, peak: harness.PeakMemory(pid), written: used.Written,
	})
	return nil
}

// since returns the usage since an earlier reading, the nodes' first, and notes about the figures.
func (m *usageSnapshot) since(before *usageSnapshot) (all []Usage, notes []string) {
	capacity := m.began.Sub(before.began).Seconds() * float64(runtime.NumCPU())
	known, own := 0.0, 0.0
	for _, now := range m.processes {
		was, ok := before.earlier(now)
		if !ok {
			continue
		}
		seconds := now.seconds - was.seconds
		share := 100 * seconds / (now.at.Sub(was.at).Seconds() * now.processors)
		if !now.elsewhere {
			known += seconds
		}
		own = share // bench is the last
		all = append(all, Usage{Process: now.name, Seconds: seconds, Share: share, Memory: now.memory, Peak: now.peak})
	}
	return all, append(slices.Clone(m.notes), remarks(own, 100*known/capacity, 100*(m.busy-before.busy)/capacity)...)
}

// Cost is what one transaction costs a node, on average. Reads count as transactions.
type Cost struct {
	CPU     float64 `json:"node_cpu_us_per_tx,omitempty"`
	Written float64 `json:"node_disk_bytes_per_tx,omitempty"` // only for nodes that bench started on Linux
}

// costSince divides the nodes' usage since an earlier reading by the transactions of that time.
func (m *usageSnapshot) costSince(before *usageSnapshot, transactions float64) Cost {
	var sum Cost
	shares := 0.0
	for _, now := range m.processes {
		if was, ok := before.earlier(now); ok && now.name != generator {
			sum.CPU += (now.seconds - was.seconds) * 1e6
			sum.Written += now.written - was.written
			shares += transactions
		}
	}
	if shares == 0 {
		return Cost{}
	}
	return Cost{CPU: sum.CPU / shares, Written: sum.Written / shares}
}

// earlier finds this reading of a process, unless the process was started afterwards.
func (m *usageSnapshot) earlier(now reading) (reading, bool) {
	for _, t := range m.processes {
		if t.name == now.name {
			return t, t.seconds <= now.seconds
		}
	}
	return reading{}, false
}

const (
	busyPercent  = 90 // of the machine: almost everything it had
	otherPercent = 10 // by other programs: the figures are too low
)

// remarks returns notes about the use of the machine, in percent: by the load generator (own), by
// the generator and the nodes (known), and by all programs (busy).
func remarks(own, known, busy float64) (notes []string) {
	if busy >= busyPercent && own >= known/2 {
		notes = append(notes, fmt.Sprintf("the load generator was the bottleneck: it used %.0f%% of a busy machine", own))
	}
	if other := busy - known; other >= otherPercent {
		notes = append(notes, fmt.Sprintf("other programs used %.0f%% of this machine", other))
	}
	return notes
}

// readRemote reads the resource usage of a node that bench did not start from its metrics.
func readRemote(ctx context.Context, c *cluster.Cluster, server string) (reading, error) {
	ctx, cancel := context.WithTimeout(ctx, await.ProbeTime)
	defer cancel()
	text, err := c.RequestTo(ctx, server, http.MethodGet, "/metrics", nil)
	if err != nil {
		return reading{}, err
	}
	t, err := parseMetrics(text)
	if err != nil {
		return reading{}, err
	}
	t.elsewhere = !onThisMachine(server)
	return t, nil
}

// parseMetrics finds the standard process metrics.
func parseMetrics(text []byte) (reading, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return reading{}, fmt.Errorf("reading the metrics: %w", err)
	}
	t := reading{at: time.Now()}
	for name, value := range map[string]*float64{
		"process_cpu_seconds_total": &t.seconds, "process_resident_memory_bytes": &t.memory, "go_sched_gomaxprocs_threads": &t.processors,
	} {
		all := families[name].GetMetric()
		if len(all) != 1 {
			return reading{}, fmt.Errorf("its metrics have no %s", name)
		}
		*value = all[0].GetCounter().GetValue() + all[0].GetGauge().GetValue() + all[0].GetUntyped().GetValue() // only one of the three is set
	}
	if t.memory /= 1 << 20; t.processors < 1 {
		return reading{}, errors.New("its metrics say that it has no processors")
	}
	for _, info := range families["lockstep_node_info"].GetMetric() {
		for _, label := range info.GetLabel() {
			if label.GetName() == "node" {
				t.name = label.GetValue()
			}
		}
	}
	return t, nil
}

// onThisMachine reports whether an address belongs to the machine that bench runs on.
func onThisMachine(server string) bool {
	base, err := client.BaseURL(server)
	if err != nil {
		return false
	}
	u, err := url.Parse(base)
	if err != nil {
		return false
	}
	there, err := net.LookupIP(u.Hostname())
	if err != nil {
		return false
	}
	here, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	for _, ip := range there {
		if ip.IsLoopback() {
			return true
		}
		for _, address := range here {
			if own, ok := address.(*net.IPNet); ok && own.IP.Equal(ip) {
				return true
			}
		}
	}
	return false
}
