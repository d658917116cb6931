package router

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"lockstep/engine/outcome"
	"lockstep/router/api"
)

// metrics are the router's metrics. Series are looked up once, so the hot path only increments
// them.
type metrics struct {
	registry  *prometheus.Registry
	refusals  *prometheus.CounterVec
	inFlight  atomic.Int64
	lines     prometheus.Counter
	rounds    prometheus.Counter
	forwarded prometheus.Counter
	hedged    prometheus.Counter
	watching  prometheus.Gauge
	limited   *limitMetrics
	files     *fileMetrics
	recent    latencyWindow

	batchedReads map[string]prometheus.Counter // by the line's kind

	outcomes  *prometheus.CounterVec   // by group and outcome
	durations *prometheus.HistogramVec // by group
	across    *prometheus.HistogramVec // by status
}

// latencyBuckets go from a local read to a deadline, in seconds.
func latencyBuckets() []float64 {
	return []float64{.0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 30}
}

func newMetrics(registry *prometheus.Registry, cluster Cluster, routes *routeTable) (*metrics, error) {
	m := &metrics{registry: registry}
	answers := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_http_requests_total", Help: "Requests answered, by route and class of status.",
	}, []string{"route", "status"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "lockstep_http_request_seconds", Help: "Time from receiving a request's headers to its response.", Buckets: latencyBuckets(),
	}, []string{"route"})
	for _, r := range append([]*servedRoute{routes.unknown}, routes.all...) {
		r.series.seconds = seconds.WithLabelValues(r.Name)
		for class := 1; class < len(r.series.answers); class++ {
			r.series.answers[class] = answers.WithLabelValues(r.Name, fmt.Sprintf("%dxx", class))
		}
	}
	m.refusals = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_http_problems_total", Help: "Refusals, by code; aborts with user-defined codes count as aborted.",
	}, []string{"code"})
	inFlight := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lockstep_http_in_flight", Help: "Requests being served.",
	}, func() float64 { return float64(m.inFlight.Load()) })
	m.lines = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_http_stream_lines_total", Help: "Lines of streams that were answered.",
	})
	m.rounds = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_read_index_rounds_total", Help: "Read-index rounds started; many reads share one.",
	})
	m.forwarded = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_http_forwarded_total", Help: "Requests forwarded to a node with a copy.",
	})
	m.hedged = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "lockstep_reads_hedged_total", Help: "Reads that were sent to a second copy because the first was slow.",
	})
	m.watching = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockstep_watches_waiting", Help: "Requests with live queries that wait for a change.",
	})
	batched := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_batched_reads_total", Help: "Reads that were served as lines of batches, by kind: row or query.",
	}, []string{"kind"})
	m.batchedReads = map[string]prometheus.Counter{"row": batched.WithLabelValues("row"), "query": batched.WithLabelValues("query")}
	m.limited, m.files = newLimitMetrics(), newFileMetrics(cluster)
	m.outcomes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_transactions_total", Help: "Transactions of this node's clients that have an outcome: committed or aborted.",
	}, []string{"group", "outcome"})
	m.durations = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "lockstep_transaction_seconds", Help: "Time from receiving a single transaction's headers to its outcome.", Buckets: latencyBuckets(),
	}, []string{"group"})
	m.across = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "lockstep_across_seconds", Help: "Time to answer a transaction across groups, or its commit or abort, by the resulting status.", Buckets: latencyBuckets(),
	}, []string{"status"})
	for _, c := range []prometheus.Collector{
		answers, seconds, m.refusals, inFlight, m.lines, m.rounds, m.forwarded, m.hedged, m.watching, batched, m.limited.counts, m.outcomes, m.durations, m.across, m.files, newClusterMetrics(cluster),
		// The standard process_* and go_* metrics.
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewGoCollector(),
	} {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// tally counts the outcomes of one group.
type tally struct {
	committed, aborted prometheus.Counter
	took               prometheus.Observer
}

func (m *metrics) tallyOf(group string) tally {
	m.files.of(group) // a counter that first appears at 1 shows no increase
	return tally{m.outcomes.WithLabelValues(group, "committed"), m.outcomes.WithLabelValues(group, "aborted"), m.durations.WithLabelValues(group)}
}

func (t *tally) add(o *outcome.Outcome) {
	if o.Committed {
		t.committed.Inc()
		return
	}
	t.aborted.Inc()
}

// routeSeries are the metrics of one route.
type routeSeries struct {
	answers [6]prometheus.Counter // by the first digit of the status
	seconds prometheus.Observer
}

// observe counts an answer.
func (r *routeSeries) observe(status int, took time.Duration) {
	r.answers[min(max(status/100, 1), 5)].Inc()
	r.seconds.Observe(took.Seconds())
}

// exposeMetrics answers in the text format of Prometheus.
func (s *Server) exposeMetrics(rq *Request) *api.Problem {
	s.opening.Lock()
	s.forgetDeleted()
	s.opening.Unlock()
	families, err := s.metrics.registry.Gather()
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	format := expfmt.NewFormat(expfmt.TypeTextPlain)
	var out bytes.Buffer
	e := expfmt.NewEncoder(&out, format)
	for _, family := range families {
		if err := e.Encode(family); err != nil {
			return &api.Problem{Code: "internal", Detail: err.Error()}
		}
	}
	rq.HTTP.SetContentType(string(format))
	rq.HTTP.SetBody(out.Bytes())
	return nil
}

// forgetDeleted drops the state of deleted groups together with their series. A localGroup keeps
// references to its series, so series.Pruned would detach them if the group is created again meanwhile.
// The caller holds s.opening.
func (s *Server) forgetDeleted() {
	for key := range s.localGroups.Range {
		name := key.(string)
		if _, known := s.cfg.Cluster.Lookup(name); !known {
			s.localGroups.Delete(name)
			s.metrics.outcomes.DeletePartialMatch(prometheus.Labels{"group": name})
			s.metrics.durations.DeleteLabelValues(name)
		}
	}
}
