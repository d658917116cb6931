// Package peers starts databases that people might use instead of Lockstep, so that bench compare
// can give all of them the same work.
//
// The comparison must be fair. Each peer has three processes on the loopback interface, like
// Lockstep, and settings that keep every acknowledged transfer. It is used through the client
// library that its users would choose, and with the fastest operations that they would find. Its
// About describes the settings, which are printed beside the figures.
//
//	etcd        read both accounts, write if neither has changed, otherwise repeat
//	redis       a Lua script, and WAIT until a replica has it
//	rqlite      two UPDATEs in one request; a CHECK of the table rejects an overdraft
//	postgresql  two UPDATEs in one transaction and one round trip, in key order
//
// All but etcd can also pipeline (compare.Pipeliner), with a transaction for each transfer. All can
// read balances (compare.Reader).
//
// FindPostgres starts PostgreSQL for the rows tables and shop, which bring their own SQL.
//
// FindBrokers returns the peers that have topics:
//
//	redis       pipelined XADDs; XREADGROUP and one XACK; each batch ends with WAIT
//	nats        asynchronous publishing and a pull consumer, with and without a sync for each write
//
// For peers with a built-in failover, compare.Run also kills the primary (compare.Survivor), with the
// default settings and with the fastest ones. redis and postgresql need another program for a
// failover, which isn't part of the comparison.
//
// Find returns the peers whose programs are installed; compare.Run then uses each as a
// compare.Peer. The data is in a temporary folder, which Close removes.
//
// The package never makes a peer slower than its defaults, and never uses one that is already
// running. Only bench imports it, so its client libraries aren't part of the lockstep program.
package peers
