// Package txlogtest runs a cluster of hosts in one test, with real directories, real TCP
// connections on loopback, and state machines that a test can inspect and disturb.
//
// A Cluster has nodes numbered from 0, one group, and one Machine per node. Stop shuts a node down,
// Crash disconnects it first, and Restart starts it again with its directory. Everything ends with
// the test.
//
// Search decodes all files of a host, to prove that an entry is on its disk or has left it.
//
// It is for tests of txlog and of packages built on it. It never sleeps for a fixed time, but
// checks conditions at short intervals until a deadline.
package txlogtest
