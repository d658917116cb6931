package series

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Pruned returns a collector for vec that deletes the series of things that are gone, such as
// groups and nodes. At each scrape it calls exists with the values of the label.
func Pruned(vec *prometheus.MetricVec, label string, exists func(string) bool) prometheus.Collector {
	return &pruned{vec, label, exists}
}

type pruned struct {
	*prometheus.MetricVec
	label  string
	exists func(string) bool
}

// Collect implements prometheus.Collector.
func (p *pruned) Collect(ch chan<- prometheus.Metric) {
	for name := range p.values() {
		if !p.exists(name) {
			p.DeletePartialMatch(prometheus.Labels{p.label: name})
		}
	}
	p.MetricVec.Collect(ch)
}

// values returns the values that the label has.
func (p *pruned) values() map[string]bool {
	all := make(chan prometheus.Metric)
	go func() {
		defer close(all)
		p.MetricVec.Collect(all)
	}()
	values := map[string]bool{}
	for metric := range all {
		var series dto.Metric
		_ = metric.Write(&series) // the registry reports the same error
		for _, pair := range series.GetLabel() {
			if pair.GetName() == p.label {
				values[pair.GetValue()] = true
			}
		}
	}
	return values
}
