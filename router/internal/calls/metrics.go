package calls

import (
	"iter"

	"github.com/prometheus/client_golang/prometheus"
)

type collector struct {
	tables                        iter.Seq2[string, *Table]
	seconds, aborts, rows, budget *prometheus.Desc
}

// Collector returns the metrics of some groups' tables. A SQL statement appears only as its hash.
func Collector(tables iter.Seq2[string, *Table]) prometheus.Collector {
	desc := func(name, help string, more ...string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_call_"+name, help, append([]string{"group", "kind", "name"}, more...), nil)
	}
	return &collector{
		tables:  tables,
		seconds: desc("seconds", "Execution time of a procedure or SQL statement. The sum over all nodes has each call once."),
		aborts:  desc("aborts_total", "Calls of a procedure or SQL statement that aborted.", "code"),
		rows:    desc("rows_read_total", "Rows that a procedure or SQL statement has read."),
		budget:  desc("budget_ratio", "The highest share of a limit that one call has used."),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.seconds, c.aborts, c.rows, c.budget} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	for group, table := range c.tables {
		all := table.Report("", false).Totals
		for i, t := range all {
			if !t.labelled {
				all[i] = t.asOther()
			}
		}
		for _, t := range sum(all) {
			below, bounds := uint64(0), map[float64]uint64{}
			for i, n := range t.Times[:23] {
				if below += n; i >= 4 && i%3 == 1 { // seven series, from 16 µs to 4 s
					bounds[float64(uint64(1)<<i)/1e6] = below
				}
			}
			ch <- prometheus.MustNewConstHistogram(c.seconds, t.Calls, float64(t.Nanos)/1e9, bounds, group, t.Kind, t.Name)
			ch <- prometheus.MustNewConstMetric(c.rows, prometheus.CounterValue, float64(t.Rows), group, t.Kind, t.Name)
			ch <- prometheus.MustNewConstMetric(c.budget, prometheus.GaugeValue, t.Share, group, t.Kind, t.Name)
			for code, n := range PublicAborts(t.Name, t.Aborts) {
				ch <- prometheus.MustNewConstMetric(c.aborts, prometheus.CounterValue, float64(n), group, t.Kind, t.Name, code)
			}
		}
	}
}
