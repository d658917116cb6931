// Package series keeps a node's metrics from growing without end. A series that is labelled with a
// group or a node must go when that is gone.
//
// [Pruned] wraps a vector of series and deletes such series at each scrape. The package starts no
// lasting goroutine and registers nothing.
package series
