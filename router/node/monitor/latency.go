package monitor

import (
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// latency merges the recent latencies of the nodes that answer.
func (mon *Monitor) latency(cat *catalog.Catalog) api.Latency {
	var reports []NodeReport
	for _, row := range cat.Nodes {
		if r, ok := mon.CachedReport(row.ID); ok {
			reports = append(reports, r)
		}
	}
	return mergeLatency(reports)
}

func mergeLatency(reports []NodeReport) (l api.Latency) {
	var all []api.LatencyBucket
	for i := range reports {
		if reports[i].Latency == nil {
			l.Unmeasured = append(l.Unmeasured, reports[i].Name)
		}
		all = append(all, reports[i].Latency...)
	}
	l.MedianMillis, l.P99Millis = api.Quantile(all, 0.5), api.Quantile(all, 0.99)
	return l
}
