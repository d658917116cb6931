package api

import "testing"

func TestQuantilesWeighNodesByTheirTraffic(t *testing.T) {
	for _, c := range []struct {
		name        string
		buckets     []LatencyBucket
		median, p99 float64
	}{
		{"no traffic", nil, 0, 0},
		{"two nodes share a bucket", []LatencyBucket{{1, 2, 50}, {1, 2, 50}}, 1.5, 1.99},
		{"a slow node with little traffic", []LatencyBucket{{100, 200, 2}, {1, 2, 98}}, 1.51, 150},
		{"beyond the last bound", []LatencyBucket{{30000, 30000, 1}}, 30000, 30000},
	} {
		if median, p99 := Quantile(c.buckets, 0.5), Quantile(c.buckets, 0.99); median != c.median || p99 != c.p99 {
			t.Errorf("%s: %v and %v ms, want %v and %v", c.name, median, p99, c.median, c.p99)
		}
	}
}
