// Package schematest implements "lockstep schema test", which runs users' procedure tests without a
// cluster.
//
// A test is data: initial rows, transactions and expected results. It runs on the real engine, with
// real log entries and an in-memory store, so it behaves like a group.
//
//	file --Read--> File --Suite.Add--> each test: replica (store, machine) ← schema, given rows
//	                                   each transaction: document → typed → entry → reply
//	                                   results are compared with the file's expectations
//	Suite.Report: passed, failed, coverage --Text, JSON, JUnit
//
// A File keeps its YAML nodes (package testfile). So differences have line numbers, and an update
// preserves comments. Coverage compares the engine's traces ([lockstep/engine.Options].Trace) with
// the steps in the schema document.
//
// Tests are deterministic. Each starts with a new store, time only advances if a transaction says
// so, and random values come from the seed. While time advances, timers run at their due times. The
// package never uses the network or the clock.
package schematest
