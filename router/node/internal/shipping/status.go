package shipping

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/monitor"
)

const (
	// A continuous backup is overdue after shippingPatience, and a scheduled one schedulePatience after its time.
	shippingPatience = time.Minute
	schedulePatience = time.Hour
	// openPatience is how long a node that has just started may know nothing of the backup.
	openPatience = 4 * time.Second
)

// age returns the time since the newest point, or since the turn began, and how much is tolerable.
func (r *report) age(now time.Time) (age, most time.Duration) {
	from := cmp.Or(r.Point, r.Since)
	next, scheduled := policy.NextRun(r.When, from)
	switch {
	case r.Point.IsZero() && r.Error == "" && r.Note == "": // the first states may be large
		most = schedulePatience
	case scheduled && !r.Point.IsZero():
		most = next.Sub(from) + schedulePatience
	default:
		most = max(shippingPatience, 3*r.Interval)
	}
	return max(now.Sub(from), 0), most
}

// checkAge is like age for the last good check. A check may take half its period.
func (r *report) checkAge(now time.Time) (age, most time.Duration) {
	return max(now.Sub(cmp.Or(r.Checked, r.Since)), 0), 2*r.Check + shippingPatience
}

// writerReport returns the report of the node whose turn it is.
func writerReport(c subject.Cluster) (chosen report, node string, ok bool) {
	for i := range c.Reports {
		r, has := reportOf(&c.Reports[i])
		if has && r.writesBefore(chosen) {
			chosen, node, ok = r, c.Reports[i].Name, true
		}
	}
	return chosen, node, ok
}

func givesWay(node monitor.NodeReport) bool {
	r, _ := reportOf(&node)
	return r.GivesWay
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
	if r, node, ok := writerReport(c); ok {
		now := s.Self.Clock.Now().UTC()
		if r.Current {
			r.Point = now.Add(-currentAge).Truncate(time.Second)
		}
		c.Status.Backup = &api.ClusterBackup{Node: node, When: r.When, Point: r.Point, Checked: r.Checked, Full: r.Full, Folder: r.Folder, Note: r.Note}
		if !r.Point.IsZero() {
			c.Status.Backup.AgeSeconds = int64(max(now.Sub(r.Point), 0).Seconds())
		}
		all = append(all, r.troubles(node, now)...)
	} else if i := slices.IndexFunc(c.Reports, givesWay); i >= 0 {
		all = append(all, api.Trouble{Severity: api.Warning, Node: c.Reports[i].Name, What: "the cluster's backup has failed, and no node has taken over yet",
			Affects: "a total loss would cost all that came later", Do: "check the place for backups; the log of " + c.Reports[i].Name + " has the errors"})
	}
	all = append(all, keyTroubles(c)...)
	configured, active := "", false
	for i := range c.Reports {
		if _, ok := reportOf(&c.Reports[i]); ok {
			row, _ := c.Catalog.NodeNamed(c.Reports[i].Name)
			configured, active = cmp.Or(configured, c.Reports[i].Name), active || !c.Catalog.Passive(row)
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

// troubles returns those of the node that writes. Errors may name groups and places, so they go into
// Output, which only operators see.
func (r *report) troubles(node string, now time.Time) (all []api.Trouble) {
	age, most := r.age(now)
	t := api.Trouble{Severity: api.Warning, Node: node, Output: r.Error,
		What: fmt.Sprintf("the cluster's backup is %s old", age.Truncate(time.Second)), Affects: "a total loss would cost all that came later",
		Do: "check the place for backups and the groups; " + node + " keeps trying, and its log has the errors"}
	unopened := r.Folder == "" && r.Point.IsZero() && r.Check > 0 // earlier versions report neither a folder nor Check
	if r.Point.IsZero() {
		t.What, t.Affects, t.Output = "no complete backup of the cluster is known", "a total loss may cost everything", cmp.Or(r.Error, r.Note)
		if unopened {
			t.What, t.Affects = node+" has not opened the cluster's backup yet", "its age is unknown, and a total loss would cost all that came later"
		} else if r.Error == "" && r.Note != "" {
			t.Do = "wait until " + node + " has written the backup anew"
		}
	}
	if t.Output != "" || age > most || unopened && age > openPatience {
		all = append(all, t)
	}
	unchecked, tolerable := r.checkAge(now)
	switch {
	case r.Check > 0 && unchecked > tolerable:
		all = append(all, api.Trouble{Severity: api.Warning, Node: node, Output: r.Trouble,
			What:    fmt.Sprintf("the cluster's backup has had no good check for %s", unchecked.Truncate(time.Second)),
			Affects: "damaged files would go unnoticed", Do: "check that " + node + " can read the place for backups, and run lockstep backup verify"})
	case r.Trouble != "":
		all = append(all, api.Trouble{Severity: api.Warning, Node: node, Output: r.Trouble, What: "checking or pruning the cluster's backup needs attention",
			Affects: "its files may be unreadable, or may pile up", Do: "remove the cause that " + node + " reports; new backups are still written"})
	}
	return all
}

// keyTroubles names the nodes that would not encrypt like the others.
func keyTroubles(c subject.Cluster) (all []api.Trouble) {
	model, modelNode, _ := writerReport(c)
	for i := range c.Reports {
		if r, _ := reportOf(&c.Reports[i]); !model.encrypts() && r.encrypts() {
			model, modelNode = r, c.Reports[i].Name
		}
	}
	for i := range c.Reports {
		r, _ := reportOf(&c.Reports[i])
		t := api.Trouble{Severity: api.Warning, Node: c.Reports[i].Name}
		switch {
		case !model.encrypts() || r.Recipients == "" || r.Recipients == model.Recipients || !sameSite(c, t.Node, modelNode):
			continue
		case r.Recipients == recipientsUnset:
			t.What, t.Affects = t.Node+" has no backup.recipients, but the backup is encrypted", "it writes no backups"
			t.Do = "give it those of " + modelNode + ", and restart it; to end encryption, set backup.recipients to none on all nodes"
		default:
			t.What, t.Affects = t.Node+" has other backup.recipients than "+modelNode, "the backup begins anew whenever one takes over from the other"
			t.Do = "give all nodes the same, and restart them"
		}
		all = append(all, t)
	}
	return all
}

// sameSite reports whether two nodes take turns. A standby site may have its own place and keys.
func sameSite(c subject.Cluster, a, b string) bool {
	first, _ := c.Catalog.NodeNamed(a)
	second, _ := c.Catalog.NodeNamed(b)
	return c.Catalog.Passive(first) == c.Catalog.Passive(second)
}

// collector has series only on the node whose turn it is.
type collector struct {
	service                        *Service
	age, most, checkAge, checkMost *prometheus.Desc
}

func newCollector(s *Service) *collector {
	return &collector{s,
		prometheus.NewDesc("lockstep_cluster_backup_age_seconds", "Age of the newest point to which the whole cluster can be restored, or the time that the first one has taken.", nil, nil),
		prometheus.NewDesc("lockstep_cluster_backup_max_age_seconds", "The age from which the cluster's backup is overdue.", nil, nil),
		prometheus.NewDesc("lockstep_cluster_backup_check_age_seconds",
			"Time since the cluster's backup was last read back and found right, or since this node began to write it.", nil, nil),
		prometheus.NewDesc("lockstep_cluster_backup_check_max_age_seconds", "The age from which that check is overdue.", nil, nil),
	}
}

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.age
	ch <- c.most
	ch <- c.checkAge
	ch <- c.checkMost
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	if r := c.service.report(); !r.Since.IsZero() {
		age, most := r.age(c.service.Self.Clock.Now())
		ch <- prometheus.MustNewConstMetric(c.age, prometheus.GaugeValue, age.Seconds())
		ch <- prometheus.MustNewConstMetric(c.most, prometheus.GaugeValue, most.Seconds())
		age, most = r.checkAge(c.service.Self.Clock.Now())
		ch <- prometheus.MustNewConstMetric(c.checkAge, prometheus.GaugeValue, age.Seconds())
		ch <- prometheus.MustNewConstMetric(c.checkMost, prometheus.GaugeValue, most.Seconds())
	}
}
