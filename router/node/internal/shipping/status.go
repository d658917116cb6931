package shipping

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/config"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/monitor"
)

const (
	maxErrorText = 300
	// currentAge is the most that a point is old while shipping keeps up.
	currentAge = 2 * roundEvery
	// A continuous backup is overdue after shippingPatience, and a scheduled one schedulePatience after its time.
	shippingPatience = time.Minute
	schedulePatience = time.Hour
	// errorPatience is how long errors may last before the status shows them. Elections cause some.
	errorPatience = 5 * time.Second
)

// report is what a node with backup.cluster tells the others.
type report struct {
	When     string `json:"when"`
	Stopping bool   `json:"stopping,omitempty"`
	// GivesWay means that it has failed for long, in this turn or in a recent one.
	GivesWay bool `json:"gives_way,omitempty"`
	// The rest is set while it is this node's turn, which began at Since.
	Since time.Time `json:"since,omitzero"`
	// Current replaces a Point that is at most currentAge old, so that the report doesn't change each second.
	Point   time.Time `json:"point,omitzero"`
	Current bool      `json:"current,omitempty"`
	Error   string    `json:"error,omitempty"`

	// When the errors began, and when its last turn ended. They are monotonic, so wrong clocks change nothing.
	failing, ended time.Time
}

func (s *Service) report() (r report) {
	s.note(func(now *report) { r = *now })
	r.When, r.Stopping = s.Self.Config.BackupCluster, s.Self.Draining.Load()
	r.GivesWay = !r.failing.IsZero() && time.Since(r.failing) > turnPatience && (r.ended.IsZero() || time.Since(r.ended) < turnRest)
	if time.Since(r.failing) < errorPatience {
		r.Error = ""
	}
	return r
}

func (s *Service) addToReport(to *monitor.NodeReport) {
	r := s.report()
	if r.When == config.Continuous && s.Self.Clock.Now().Sub(r.Point) <= currentAge {
		r.Point, r.Current = time.Time{}, true
	}
	to.Subjects[name], _ = json.Marshal(r) // it has only strings and times of the present
}

func reportOf(from *monitor.NodeReport) (r report, ok bool) {
	return r, json.Unmarshal(from.Subjects[name], &r) == nil
}

// age returns the time since the newest point, or since the turn began, and how much is tolerable.
func (r *report) age(now time.Time) (age, most time.Duration) {
	from := cmp.Or(r.Point, r.Since)
	next, scheduled := policy.NextRun(r.When, from)
	switch {
	case r.Point.IsZero() && r.Error == "": // the first states may be large
		most = schedulePatience
	case scheduled && !r.Point.IsZero():
		most = next.Sub(from) + schedulePatience
	default:
		most = shippingPatience
	}
	return max(now.Sub(from), 0), most
}

// troubles also sets the status's Backup.
func (s *Service) troubles(c subject.Cluster) (all []api.Trouble) {
	switch c.Catalog.Restore.Status {
	case api.Restoring:
		all = append(all, api.Trouble{Severity: api.Warning, What: "the cluster is being restored from a backup", Affects: "some groups and all tasks are missing",
			Do: "wait for lockstep cluster restore; if it was interrupted, repeat it"})
	case api.Paused:
		all = append(all, api.Trouble{Severity: api.Warning, What: "the cluster was restored from a backup, and is paused", Affects: "no tasks, push, timers, mirrors or backups run",
			Do: "make sure that the original cluster is gone, then run: lockstep cluster resume"})
	}
	now, configured, active := s.Self.Clock.Now().UTC(), "", false
	for i := range c.Reports {
		r, ok := reportOf(&c.Reports[i])
		node := c.Reports[i].Name
		if row, _ := c.Catalog.NodeNamed(node); ok {
			configured, active = cmp.Or(configured, node), active || !c.Catalog.Passive(row)
		}
		if !ok || r.Since.IsZero() || c.Status.Backup != nil {
			continue
		}
		if r.Current {
			r.Point = now.Add(-currentAge).Truncate(time.Second)
		}
		age, most := r.age(now)
		c.Status.Backup = &api.ClusterBackup{Node: node, When: r.When, Point: r.Point}
		t := api.Trouble{Severity: api.Warning, Node: node, What: "no complete backup of the cluster is known", Affects: "a total loss may cost everything",
			Do: "check the place for backups and the groups; " + node + " keeps trying, and its log has the errors"}
		if !r.Point.IsZero() {
			c.Status.Backup.AgeSeconds = int64(age.Seconds())
			t.What, t.Affects = fmt.Sprintf("the cluster's backup is %s old", age.Truncate(time.Second)), "a total loss would cost all that came later"
		}
		t.Output = r.Error // it may name groups and places, so only operators see it
		if t.Output != "" || age > most {
			all = append(all, t)
		}
	}
	idle := api.Trouble{Severity: api.Warning, Node: configured, What: "backup.cluster is set, but nothing is backed up", Do: "set it on the nodes of the active site too"}
	if c.Catalog.Format < engine.FormatUpkeep {
		idle.Do, active = upgrade.Refusal(name+" need", engine.FormatUpkeep), false
	}
	if configured != "" && !active && c.Catalog.Version > 0 {
		all = append(all, idle)
	}
	return all
}

// collector has series only on the node whose turn it is.
type collector struct {
	service   *Service
	age, most *prometheus.Desc
}

func newCollector(s *Service) *collector {
	return &collector{s,
		prometheus.NewDesc("lockstep_cluster_backup_age_seconds", "Age of the newest point to which the whole cluster can be restored, or the time that the first one has taken.", nil, nil),
		prometheus.NewDesc("lockstep_cluster_backup_max_age_seconds", "The age from which the cluster's backup is overdue.", nil, nil),
	}
}

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.age
	ch <- c.most
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	if r := c.service.report(); !r.Since.IsZero() {
		age, most := r.age(c.service.Self.Clock.Now())
		ch <- prometheus.MustNewConstMetric(c.age, prometheus.GaugeValue, age.Seconds())
		ch <- prometheus.MustNewConstMetric(c.most, prometheus.GaugeValue, most.Seconds())
	}
}
