package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine/store"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/series"
	"lockstep/router/order"
)

// timings are the metrics that are updated as events happen.
type timings struct {
	divergences   *prometheus.CounterVec   // by group and digest
	commit, apply *prometheus.HistogramVec // by group
	write         prometheus.Histogram
}

func newTimings() timings {
	// From a fast disk's sync to an election, in seconds.
	buckets := []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}
	histogram := func(name, help string) prometheus.HistogramOpts {
		return prometheus.HistogramOpts{Name: "lockstep_" + name, Help: help, Buckets: buckets}
	}
	return timings{
		commit: prometheus.NewHistogramVec(histogram("raft_commit_seconds", "Time from the proposal of an entry by this node to its commit and execution here."), []string{"group"}),
		apply:  prometheus.NewHistogramVec(histogram("engine_apply_seconds", "Time that this node took to execute a batch of entries."), []string{"group"}),
		write:  prometheus.NewHistogram(histogram("raft_write_seconds", "Time that a write of the logs took, including the disk sync. Every proposal waits for it.")),
		divergences: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockstep_divergences_total",
			Help: "Copies of this node that were found to differ from the majority, by the digest that showed it: running or content."}, []string{"group", "digest"}),
	}
}

// replicaMetrics collects the metrics of all replicas at each scrape.
type replicaMetrics struct {
	set *Set
	all []replicaMetric
	// All replicas share the cache.
	cacheBytes, cacheHits, cacheMisses *prometheus.Desc
	memory                             *prometheus.Desc
}

type replicaMetric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*sample) float64
}

func newReplicaMetrics(rs *Set) *replicaMetrics {
	m := &replicaMetrics{set: rs}
	m.raft()
	m.store()
	m.order()
	single := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_store_cache_"+name, help, nil, nil)
	}
	m.memory = prometheus.NewDesc("lockstep_memory_limit_bytes", "Memory that this node may use.", nil, nil)
	m.cacheBytes = single("bytes", "Blocks and memtables in the memory that all copies of this node share.")
	m.cacheHits = single("hits_total", "Blocks that were found in the cache.")
	m.cacheMisses = single("misses_total", "Blocks that were read from disk.")
	return m
}

func (m *replicaMetrics) gauge(name, help string, of func(*sample) float64) {
	m.all = append(m.all, replicaMetric{prometheus.NewDesc("lockstep_"+name, help, []string{"group"}, nil), prometheus.GaugeValue, of})
}

func (m *replicaMetrics) counter(name, help string, of func(*sample) float64) {
	m.all = append(m.all, replicaMetric{prometheus.NewDesc("lockstep_"+name, help, []string{"group"}, nil), prometheus.CounterValue, of})
}

func (m *replicaMetrics) raft() {
	m.gauge("raft_leader", "1 if this node leads the group's log.", func(f *sample) float64 { return f.leads })
	m.gauge("raft_term", "Term of the group's log: it grows with each election.", func(f *sample) float64 { return f.term })
	m.gauge("raft_applied_index", "Index of the last entry that this node's copy has executed.", func(f *sample) float64 { return f.applied })
	m.gauge("raft_unapplied_entries", "Entries that are known to be committed, and that this node's copy has not executed yet.", func(f *sample) float64 { return f.unapplied })
	m.counter("engine_assignments_total", "Assignments of tasks since the group was made, that of the primary included.", func(f *sample) float64 { return f.epoch })
	m.gauge("engine_snapshots_sending", "States of the group that are being sent to other nodes.", func(f *sample) float64 { return f.sending })
	m.gauge("engine_snapshots_receiving", "States of the group that are being received.", func(f *sample) float64 { return f.receiving })
}

func (m *replicaMetrics) store() {
	m.gauge("store_disk_bytes", "Size of the copy on disk, without the log.", func(f *sample) float64 { return float64(f.store.DiskBytes) })
	m.gauge("store_memtable_bytes", "Bytes that are not flushed to disk yet; the log has them.", func(f *sample) float64 { return float64(f.store.MemTableBytes) })
	m.gauge("store_level0_sublevels", "Tables that a read of level 0 may search; at 20 the copy waits for compactions.", func(f *sample) float64 { return float64(f.store.L0Sublevels) })
	m.gauge("store_read_amplification", "Tables that a read may search.", func(f *sample) float64 { return float64(f.store.ReadAmplification) })
	m.gauge("store_compaction_debt_bytes", "Bytes that still need compaction.", func(f *sample) float64 { return float64(f.store.CompactionDebt) })
	m.counter("store_compactions_total", "Compactions since the copy was opened.", func(f *sample) float64 { return float64(f.store.Compactions) })
	m.counter("store_flushes_total", "Memtables written to disk since the copy was opened.", func(f *sample) float64 { return float64(f.store.Flushes) })
	m.gauge("store_snapshots", "Snapshots that readers hold. They keep overwritten data on disk.", func(f *sample) float64 { return float64(f.store.Snapshots) })
}

func (m *replicaMetrics) order() {
	m.gauge("order_waiting", "Transactions that wait to be proposed.", func(f *sample) float64 { return float64(f.order.Waiting) })
	m.gauge("order_under_way", "Transactions of this node's clients without an answer.", func(f *sample) float64 { return float64(f.order.UnderWay) })
	m.gauge("order_entries_in_flight", "Entries that this node has proposed and that are not committed yet.", func(f *sample) float64 { return float64(f.order.InFlight) })
	m.counter("order_entries_total", "Entries that this node has proposed as primary.", func(f *sample) float64 { return float64(f.order.Batches) })
	m.counter("order_transactions_total", "Transactions that this node has proposed as primary.", func(f *sample) float64 { return float64(f.order.Items) })
	m.counter("order_forwarded_total", "Transactions sent to another node, the primary.", func(f *sample) float64 { return float64(f.order.Forwarded) })
	m.counter("order_overloaded_total", "Transactions rejected because too many were waiting.", func(f *sample) float64 { return float64(f.order.Overloaded) })
	m.counter("order_unknown_total", "Transactions whose outcome was not known at their deadline.", func(f *sample) float64 { return float64(f.order.Unknown) })
}

// Describe implements prometheus.Collector.
func (m *replicaMetrics) Describe(ch chan<- *prometheus.Desc) {
	for i := range m.all {
		ch <- m.all[i].desc
	}
	ch <- m.memory
	ch <- m.cacheBytes
	ch <- m.cacheHits
	ch <- m.cacheMisses
}

// Collect implements prometheus.Collector.
func (m *replicaMetrics) Collect(ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(m.memory, prometheus.GaugeValue, float64(m.set.Self.Config.Memory))
	for _, c := range m.set.All() {
		f, ok := c.sample()
		if !ok {
			continue
		}
		for i := range m.all {
			ch <- prometheus.MustNewConstMetric(m.all[i].desc, m.all[i].kind, m.all[i].of(&f), c.Group)
		}
		if c.Group == catalog.SystemGroup { // any replica would do, and this one always exists
			ch <- prometheus.MustNewConstMetric(m.cacheBytes, prometheus.GaugeValue, float64(f.store.CacheBytes))
			ch <- prometheus.MustNewConstMetric(m.cacheHits, prometheus.CounterValue, float64(f.store.CacheHits))
			ch <- prometheus.MustNewConstMetric(m.cacheMisses, prometheus.CounterValue, float64(f.store.CacheMisses))
		}
	}
}

// sample is one sample of a replica's metrics.
type sample struct {
	leads, term, applied, unapplied float64
	epoch, sending, receiving       float64
	store                           store.Metrics
	order                           order.Stats
}

// sample samples the replica. ok is false while it opens or closes.
func (c *Replica) sample() (f sample, ok bool) {
	o := c.Orderer()
	if !process.Closed(c.Started) || c.Log == nil || o == nil || process.Closed(c.State.Closed()) {
		return f, false
	}
	if c.Log.IsLeader() {
		f.leads = 1
	}
	_, term, _ := c.Log.Leader()
	applied, unapplied := c.Log.Progress()
	f.term, f.applied, f.unapplied = float64(term), float64(applied), float64(unapplied)
	f.epoch = float64(c.State.Tasks().Epoch)
	f.sending, f.receiving = float64(c.transfer.sending.Load()), float64(c.transfer.receiving.Load())
	f.store, f.order = c.State.StoreMetrics(), o.Stats()
	return f, true
}

// begin creates a group's counters at 0. A counter that first appears at 1 shows no increase.
func (t *timings) begin(group string) {
	for _, digest := range []string{"running", "content"} {
		t.divergences.WithLabelValues(group, digest)
	}
}

// Collectors returns the metrics. Those of a group that no longer exists are dropped.
func (rs *Set) Collectors(exists func(name string) bool) []prometheus.Collector {
	return []prometheus.Collector{
		newReplicaMetrics(rs),
		newFileMetrics(rs),
		rs.timings.write,
		series.Pruned(rs.timings.commit.MetricVec, "group", exists),
		series.Pruned(rs.timings.apply.MetricVec, "group", exists),
		series.Pruned(rs.timings.divergences.MetricVec, "group", exists),
	}
}
