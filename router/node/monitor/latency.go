package monitor

import "lockstep/router/api"

// mergeLatency merges the recent latencies of several nodes.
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
