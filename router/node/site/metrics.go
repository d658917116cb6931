package site

import "github.com/prometheus/client_golang/prometheus"

// collector computes the metrics of the sites when they are read.
type collector struct {
	keeper                             *Keeper
	fenced, copies, revisions, seconds *prometheus.Desc
}

// Collector returns the metrics of the sites. A cluster without a standby has only lockstep_site_fenced.
func (k *Keeper) Collector() prometheus.Collector {
	group := []string{"group"}
	return &collector{
		keeper:    k,
		fenced:    prometheus.NewDesc("lockstep_site_fenced", "1 while this node takes no part in its groups, because another site has or may have taken over.", nil, nil),
		copies:    prometheus.NewDesc("lockstep_standby_copies", "Copies of the group in the standby site that answer and have caught up once.", group, nil),
		revisions: prometheus.NewDesc("lockstep_standby_lag_revisions", "Revisions of the group that the standby site's best copy lacks.", group, nil),
		seconds:   prometheus.NewDesc("lockstep_standby_lag_seconds", "Age of the oldest revision of the group that the standby site's best copy lacks.", group, nil),
	}
}

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.fenced, c.copies, c.revisions, c.seconds} {
		out <- d
	}
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	fenced := 0.0
	if c.keeper.Fenced() != "" {
		fenced = 1
	}
	gauge(c.fenced, fenced)
	cat := c.keeper.Catalog.Current()
	if !cat.Sites.On() {
		return
	}
	fencedNodes := c.keeper.fencedStandby(cat)
	for _, g := range cat.Groups {
		status := c.keeper.Monitor.GroupStatus(cat, g)
		s := standbyOf(cat, &status, fencedNodes)
		if gauge(c.copies, float64(s.Copies), g.Name); s.Node != "" {
			gauge(c.revisions, float64(s.Lag), g.Name)
			gauge(c.seconds, float64(s.LagMillis)/1000, g.Name)
		}
	}
}
