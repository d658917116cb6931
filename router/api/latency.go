package api

import (
	"cmp"
	"math"
	"slices"
)

// Latency is how long the cluster took to answer transactions in the last few seconds.
type Latency struct {
	// The percentiles are estimated from buckets. They are 0 if there were no transactions.
	MedianMillis float64 `json:"p50_ms,omitempty"`
	P99Millis    float64 `json:"p99_ms,omitempty"`
	// Unmeasured lists the nodes whose version doesn't report latency.
	Unmeasured []string `json:"unmeasured,omitempty"`
}

// LatencyBucket counts the answers that took a time between two bounds. It names its bounds, so that
// versions with different buckets can be merged.
type LatencyBucket struct {
	FromMillis float64 `json:"from_ms"`
	ToMillis   float64 `json:"to_ms"`
	Count      uint64  `json:"count"`
}

// Quantile estimates the time in milliseconds within which the share q of the answers came.
// The buckets may come from several nodes.
func Quantile(buckets []LatencyBucket, q float64) float64 {
	var merged []LatencyBucket
	var all float64
	for _, b := range slices.SortedFunc(slices.Values(buckets), func(a, b LatencyBucket) int {
		return cmp.Or(cmp.Compare(a.ToMillis, b.ToMillis), cmp.Compare(a.FromMillis, b.FromMillis))
	}) {
		all += float64(b.Count)
		if last := len(merged) - 1; last >= 0 && merged[last].FromMillis == b.FromMillis && merged[last].ToMillis == b.ToMillis {
			merged[last].Count += b.Count
		} else if b.Count > 0 {
			merged = append(merged, b)
		}
	}
	rank := q * all
	for _, b := range merged {
		if rank <= float64(b.Count) {
			return math.Round(1000*(b.FromMillis+(b.ToMillis-b.FromMillis)*rank/float64(b.Count))) / 1000
		}
		rank -= float64(b.Count)
	}
	return 0
}
