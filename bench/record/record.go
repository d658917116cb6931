package record

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/mem"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// Run has what only the report shows of a run. The result that the command prints is shorter.
type Run struct {
	Settings []report.Fact
	Course   *Course
	Latency  []report.Percentile
	Errors   map[string]int64 // answers that were no outcome, by code
	Version  string           // of the nodes
}

// Report returns the part that all reports have in common.
func (r *Run) Report(ctx context.Context, kind string, checks check.Results) report.Result {
	all := report.Result{System: strings.TrimSpace("Lockstep " + r.Version), Kind: kind, Settings: r.Settings, Machine: machineFacts(ctx), Latency: r.Latency}
	if r.Course != nil {
		all.Began, all.Timeline, all.Events = r.Course.Began, r.Course.timeline(), r.Course.happened()
	}
	for _, c := range checks {
		all.Checks = append(all.Checks, report.Check(c))
	}
	return all
}

// New returns the record of a run. Further settings are given as names and values.
func New(of *Course, c *cluster.Config, connections int, seed uint64, more ...string) Run {
	settings := append(Facts(more...), Facts("connections", strconv.Itoa(connections), "seed", strconv.FormatUint(seed, 10))...)
	return Run{Settings: append(settings, ClusterFacts(c)...), Course: of}
}

// Facts returns settings, given as names and values. Settings without a value are omitted.
func Facts(all ...string) (list []report.Fact) {
	for i := 0; i+1 < len(all); i += 2 {
		if all[i+1] != "" {
			list = append(list, report.Fact{Name: all[i], Value: all[i+1]})
		}
	}
	return list
}

// Accounts describes the data of a run with n accounts.
func Accounts(n int) string { return fmt.Sprintf("%d accounts", n) }

// ClusterFacts describes the cluster, without addresses, because reports are given to others.
func ClusterFacts(c *cluster.Config) []report.Fact {
	nodes, where := cmp.Or(c.Nodes, cluster.DefaultNodes), "started by bench, all on this machine"
	if len(c.Servers) > 0 {
		nodes, where = len(c.Servers), "a running cluster"
	}
	return Facts("nodes", fmt.Sprintf("%d, %s", nodes, where), "raft profile", c.Profile)
}

// machineFacts describes the machine that bench runs on, as far as it is known. The host name is
// private, so it is omitted.
func machineFacts(ctx context.Context) []report.Fact {
	processors := fmt.Sprintf("%d, %s", runtime.NumCPU(), runtime.GOARCH)
	if all, err := cpu.InfoWithContext(ctx); err == nil && len(all) > 0 && all[0].ModelName != "" {
		processors += ", " + strings.TrimSpace(all[0].ModelName)
	}
	memory, system := "", runtime.GOOS
	if m, err := mem.VirtualMemoryWithContext(ctx); err == nil {
		memory = fmt.Sprintf("%.0f GB", float64(m.Total)/(1<<30))
	}
	if kernel, err := host.KernelVersionWithContext(ctx); err == nil {
		system += " " + kernel
	}
	return Facts("processors", processors, "memory", memory, "operating system", system)
}

// YardstickFacts describes the reference measurements, if there are any.
func YardstickFacts(empty *float64, disk *stats.Latency) (all []report.Fact) {
	if empty != nil {
		all = Facts("an empty HTTP handler", fmt.Sprintf("%.0f requests a second", *empty))
	}
	if disk != nil {
		all = append(all, Facts("to keep 4 kB on the disk", fmt.Sprintf("p50 %.2f ms, p99 %.2f ms", disk.P50, disk.P99))...)
	}
	return all
}
