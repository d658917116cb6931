// Package golden tests that recorded logs give the same outcomes and digests on every
// machine, byte for byte. It only has tests. The files are in testdata/golden, for each
// example application, for a schema named kitchen that uses the whole first language, and for later features:
//
//	NAME.recording   the log with the digests at its checkpoints, in the format of
//	                 package recording, which "lockstep replay" also reads
//	NAME.txt         a readable report: for every fifty replies their hash and the first
//	                 one, the first abort of each code, and the digests
//
// # How data flows
//
//	seed → traffic → primary (types, orders, executes) → NAME.recording, NAME.txt    make golden
//	NAME.recording → a replica, in some way → report, compared with NAME.txt         go test
//
// The replica gets the entries in different ways: in calls of any size, with crashes that lose
// unflushed data, with moves to another disk, in other time zones and locales, on one core
// and several, and on another processor ("make golden-arm64").
//
// Run "make golden" after an intended change of a format or an outcome. The difference in
// NAME.txt shows what has changed. After a release, such a change needs a new format or
// language version.
package golden
