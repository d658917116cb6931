// Package compare gives Lockstep and other systems the same work, and compares the figures.
//
// Run starts Lockstep and each Peer (package peers has the real ones). They take turns, so that other
// load on the machine affects all alike. Then Run kills the primary of each Survivor under load, and
// measures the gap. Last, each Broker appends and consumes messages.
//
// In that first row of the comparison, each connection has one request at a time. The other rows start
// new systems: for pipelines, few accounts, reads, and many accounts (rows.go).
//
// Three rows compare only with PostgreSQL, which must give the same answers: reports, an export and an index
// on a whole table (tables.go), TPC-C's mix (shop.go), and transaction functions (functions.go).
//
// The balances of every system are checked. If a check fails, there are no figures for any of them.
package compare
