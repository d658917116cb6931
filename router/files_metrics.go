package router

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// fileMetrics counts the transfers of this node's clients. Only groups that exist have series.
type fileMetrics struct {
	cluster          Cluster
	transfers, bytes *prometheus.Desc
	groups           sync.Map // of *fileTraffic, by name
}

type fileTraffic struct{ up, down fileDirection }

type fileDirection struct{ transfers, bytes atomic.Int64 }

func newFileMetrics(cluster Cluster) *fileMetrics {
	labels := []string{"group", "direction"}
	return &fileMetrics{
		cluster:   cluster,
		transfers: prometheus.NewDesc("lockstep_files_transfers_total", "Uploads that this node has finished, and downloads of files or ranges that it has begun.", labels, nil),
		bytes:     prometheus.NewDesc("lockstep_files_transferred_bytes_total", "Content of files that this node has taken from its clients or sent to them.", labels, nil),
	}
}

// of returns the counters of a group, and creates them at 0.
func (m *fileMetrics) of(group string) *fileTraffic {
	t, ok := m.groups.Load(group)
	if !ok {
		t, _ = m.groups.LoadOrStore(strings.Clone(group), new(fileTraffic))
	}
	return t.(*fileTraffic)
}

// traffic returns the counters of the transfer's group. Call it only after a step has found the group.
func (t *transfer) traffic() *fileTraffic { return t.srv.metrics.files.of(t.Group) }

// Describe implements prometheus.Collector.
func (m *fileMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.transfers
	ch <- m.bytes
}

// Collect implements prometheus.Collector.
func (m *fileMetrics) Collect(ch chan<- prometheus.Metric) {
	for key, value := range m.groups.Range {
		group, t := key.(string), value.(*fileTraffic)
		if _, known := m.cluster.Lookup(group); !known {
			m.groups.Delete(key)
			continue
		}
		for name, d := range map[string]*fileDirection{"upload": &t.up, "download": &t.down} {
			ch <- prometheus.MustNewConstMetric(m.transfers, prometheus.CounterValue, float64(d.transfers.Load()), group, name)
			ch <- prometheus.MustNewConstMetric(m.bytes, prometheus.CounterValue, float64(d.bytes.Load()), group, name)
		}
	}
}
