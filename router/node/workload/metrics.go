package workload

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/jobs"
)

// jobMetrics reports the backups and verifications of all nodes at each scrape.
type jobMetrics struct {
	runner      *Runner
	failed, due *prometheus.Desc
}

func newJobMetrics(wl *Runner) *jobMetrics {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_job_"+name, help, []string{"group", "task"}, nil)
	}
	return &jobMetrics{
		runner: wl,
		failed: desc("failed", "1 if the last finished backup or verification of a group failed."),
		due:    desc("due_time_seconds", "Unix time of the next scheduled run; in the past if the run is overdue."),
	}
}

// Describe implements prometheus.Collector.
func (m *jobMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.failed
	ch <- m.due
}

// Collect implements prometheus.Collector.
func (m *jobMetrics) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, group, task string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, group, task)
	}
	for _, g := range m.runner.Catalog.Current().Groups {
		for _, task := range []string{policy.TaskBackup, policy.TaskVerify} {
			runs, err := m.runner.Catalog.Runs(g.Name, task)
			if err != nil {
				return // the node is stopping
			}
			if last, ok := jobs.LastFinished(runs); ok {
				gauge(m.failed, float64(b2i(last.Status == jobs.Failed)), g.Name, task)
			}
			if at, ok := policy.NextRun(m.runner.scheduleOf(g, task), m.runner.lastBegun(g.Name, task, runs)); ok {
				gauge(m.due, float64(at.Unix()), g.Name, task)
			}
		}
	}
}

// rolloutMetrics reports the last rollout of each deployed task.
type rolloutMetrics struct {
	runner           *Runner
	underway, failed *prometheus.Desc
}

// RolloutCollector returns the metrics of rollouts.
func (wl *Runner) RolloutCollector() prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_rollout_"+name, help, []string{"group", "task"}, nil)
	}
	return &rolloutMetrics{
		runner:   wl,
		underway: desc("underway", "1 while the holders of a deployed task get a new version, or return to the former one."),
		failed:   desc("failed", "1 for an hour after a task's last rollout has failed, and for as long as the task then has no version that stays up."),
	}
}

// Describe implements prometheus.Collector.
func (m *rolloutMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.underway
	ch <- m.failed
}

// Collect implements prometheus.Collector.
func (m *rolloutMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, t := range m.runner.Catalog.Current().Tasks {
		if r := t.Rollout; r != nil {
			ch <- prometheus.MustNewConstMetric(m.underway, prometheus.GaugeValue, float64(b2i(r.Underway())), t.Group, t.Name)
			ch <- prometheus.MustNewConstMetric(m.failed, prometheus.GaugeValue, float64(b2i(r.Alarms(m.runner.now()))), t.Group, t.Name)
		}
	}
}

// lastBegun returns the time from which the schedule counts: the start of the last uninterrupted
// run, or else the time of the assignment.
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
