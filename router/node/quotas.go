package node

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// quotaWarningPercent agrees with the alert LockstepGroupNearlyFull.
const quotaWarningPercent = 80

// quotaSubject reports how much of their quotas the groups use. The supervisor copies the setting into their logs.
func (n *Node) quotaSubject() subject.Subject {
	return subject.Subject{
		Name: "quotas", Since: engine.FormatSafety,
		Collectors: []prometheus.Collector{quotaMetrics{
			all:   n.replicas.All,
			limit: prometheus.NewDesc("lockstep_quota_limit_bytes", "The size at which a group refuses what adds data.", []string{"group"}, nil),
			used:  prometheus.NewDesc("lockstep_quota_used_bytes", "The size of a group that has a quota.", []string{"group"}, nil),
		}},
		PrimaryReport: func(c *replica.Replica, r *monitor.ReplicaReport) {
			if q := c.State.Position().Quota; q.Limit > 0 {
				r.Quota = &api.Quota{LimitBytes: q.Limit, UsedBytes: q.Size, Measuring: !q.Measured}
			}
		},
		Troubles: quotaTroubles,
	}
}

func quotaTroubles(c subject.Cluster) (troubles []api.Trouble) {
	for _, g := range c.Status.Groups {
		q := g.Quota
		if q == nil {
			continue
		}
		percent := int64(100 * float64(q.UsedBytes) / float64(q.LimitBytes))
		t := api.Trouble{
			Severity: api.Warning, Group: g.Name, What: fmt.Sprintf("%s uses %d%% of its quota", g.Name, percent),
			Affects: "at 100%, it refuses what adds data (409 " + outcome.CodeFull + ")",
			Do:      fmt.Sprintf("delete data, shorten a topic's retain, or run: lockstep group settings %s quota=SIZE", g.Name),
		}
		if q.UsedBytes >= q.LimitBytes {
			t.Severity, t.Affects = api.Critical, "it refuses what adds data (409 "+outcome.CodeFull+"), and such delayed calls and schedules wait"
		}
		if percent >= quotaWarningPercent {
			troubles = append(troubles, t)
		}
	}
	return troubles
}

// quotaMetrics reads replicated state, so every replica reports the same.
type quotaMetrics struct {
	all         func() []*replica.Replica
	limit, used *prometheus.Desc
}

func (m quotaMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.limit
	ch <- m.used
}

func (m quotaMetrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all() {
		if !process.Closed(c.Started) {
			continue
		}
		if q := c.State.Position().Quota; q.Limit > 0 {
			ch <- prometheus.MustNewConstMetric(m.limit, prometheus.GaugeValue, float64(q.Limit), c.Group)
			ch <- prometheus.MustNewConstMetric(m.used, prometheus.GaugeValue, float64(q.Size), c.Group)
		}
	}
}
