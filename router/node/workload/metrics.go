package workload

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/jobs"
)

// jobMetrics show how backups and verifications go, on whichever node they run, when it is
// asked for.
type jobMetrics struct {
	node        *Runner
	failed, due *prometheus.Desc
}

func newJobMetrics(wl *Runner) *jobMetrics {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_job_"+name, help, []string{"group", "task"}, nil)
	}
	return &jobMetrics{
		node:   wl,
		failed: desc("failed", "1 where the last backup or verification of a group that came to an end has failed."),
		due:    desc("due_time_seconds", "When the next one is to begin by its policy's schedule, Unix time; in the past while none has begun."),
	}
}

// Describe is for the registry.
func (m *jobMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.failed
	ch <- m.due
}

// Collect is for the registry.
func (m *jobMetrics) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, group, task string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, group, task)
	}
	for _, g := range m.node.Catalog.Current().Groups {
		for _, task := range []string{policy.TaskBackup, policy.TaskVerify} {
			runs, err := m.node.Catalog.Runs(g.Name, task)
			if err != nil {
				return // the node stops
			}
			if failed, ended := lastFailed(runs); ended {
				gauge(m.failed, float64(b2i(failed)), g.Name, task)
			}
			if at, ok := policy.NextRun(m.node.scheduleOf(g, task), m.node.lastBegun(g.Name, task, runs)); ok {
				gauge(m.due, float64(at.Unix()), g.Name, task)
			}
		}
	}
}

// lastFailed tells how the last of these runs went that has ended, the newest first. What was
// interrupted is begun again.
func lastFailed(runs []jobs.Run) (failed, ended bool) {
	for _, r := range runs {
		if r.Status == jobs.Done || r.Status == jobs.Failed {
			return r.Status == jobs.Failed, true
		}
	}
	return false, false
}

// lastBegun is when the last run began that was not interrupted. Without one it is when the
// task was assigned: a schedule counts from there.
func (wl *Runner) lastBegun(group, task string, runs []jobs.Run) time.Time {
	for _, r := range runs {
		if r.Status != jobs.Interrupted {
			return r.Started
		}
	}
	if c := wl.Replicas.Get(group); c != nil {
		for _, t := range c.State.Tasks().List {
			if t.Name == task && t.Holder != 0 {
				return time.UnixMilli(t.SinceMillis)
			}
		}
	}
	return wl.Self.Clock.Now()
}
