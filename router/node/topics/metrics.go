package topics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine/topic"
	"lockstep/router/node/replica"
)

// collector reads the topics of all replicas at each scrape. The numbers are part of the group's
// state, so every replica reports the same ones.
type collector struct {
	replicas  func() []*replica.Replica
	topics    []metric[topic.Status]
	consumers []metric[topic.ConsumerStatus]
}

type metric[T any] struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*T) float64
}

// Collector returns the metrics of topics and consumers.
func Collector(replicas func() []*replica.Replica, now func() time.Time) prometheus.Collector {
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	m := &collector{replicas: replicas}
	m.topic(gauge, "messages", "Messages that the topic stores.", func(t *topic.Status) float64 { return float64(t.Messages) })
	m.topic(gauge, "bytes", "Size of the stored messages.", func(t *topic.Status) float64 { return float64(t.Bytes) })
	m.topic(gauge, "max_bytes", "Size at which appends fail.", func(t *topic.Status) float64 { return float64(t.MaxSize) })
	m.topic(counter, "appended_total", "Messages that were appended.", func(t *topic.Status) float64 { return float64(t.Appended) })

	type status = topic.ConsumerStatus
	m.consumer(gauge, "waiting", "Messages that wait for a worker, including delayed ones.", func(c *status) float64 { return float64(c.Waiting) })
	m.consumer(gauge, "leased", "Messages that workers hold.", func(c *status) float64 { return float64(c.Leased) })
	m.consumer(gauge, "dead", "Dead letters that can be sent again.", func(c *status) float64 { return float64(c.Dead) })
	m.consumer(gauge, "oldest_seconds", "Time since the first unacknowledged message became due.", func(c *status) float64 { return age(c.OldestMillis, now()).Seconds() })
	m.consumer(counter, "acknowledged_total", "Messages that were acknowledged.", func(c *status) float64 { return float64(c.Acknowledged) })
	m.consumer(counter, "redelivered_total", "Deliveries after the first one of a message.", func(c *status) float64 { return float64(c.Redelivered) })
	return m
}

func (m *collector) topic(kind prometheus.ValueType, name, help string, of func(*topic.Status) float64) {
	desc := prometheus.NewDesc("lockstep_topic_"+name, help, []string{"group", "topic"}, nil)
	m.topics = append(m.topics, metric[topic.Status]{desc, kind, of})
}

func (m *collector) consumer(kind prometheus.ValueType, name, help string, of func(*topic.ConsumerStatus) float64) {
	desc := prometheus.NewDesc("lockstep_consumer_"+name, help, []string{"group", "topic", "consumer"}, nil)
	m.consumers = append(m.consumers, metric[topic.ConsumerStatus]{desc, kind, of})
}

// Describe implements prometheus.Collector.
func (m *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, x := range m.topics {
		ch <- x.desc
	}
	for _, x := range m.consumers {
		ch <- x.desc
	}
}

// Collect implements prometheus.Collector.
func (m *collector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range m.replicas() {
		all, _ := list(r) // a closing replica has no metrics
		for _, t := range all {
			send(ch, m.topics, &t, r.Group, t.Name)
			for _, c := range t.Consumers {
				send(ch, m.consumers, &c, r.Group, t.Name, c.Name)
			}
		}
	}
}

func send[T any](ch chan<- prometheus.Metric, metrics []metric[T], of *T, labels ...string) {
	for _, x := range metrics {
		ch <- prometheus.MustNewConstMetric(x.desc, x.kind, x.of(of), labels...)
	}
}
