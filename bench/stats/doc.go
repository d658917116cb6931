// Package stats computes the figures of runs.
//
// Each client records its requests in a Meter. The meters of a period add up to one, which gives
// Figures: a rate and latencies. Several runs give Medians. Histograms count microseconds, and figures
// are in milliseconds.
package stats
