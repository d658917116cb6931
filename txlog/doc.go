// Package txlog replicates the logs of a node's groups with Raft. No other package uses the library
// underneath (Dragonboat).
//
// # How data flows
//
//	Propose ──▶ leader's log ──▶ followers' logs ──▶ majority on disk ──▶ Apply on every replica
//
// A Host is a node's part in all its groups: one directory, one store for all logs, one set of
// workers. A Group is one replica of one group. An entry that is proposed to the leader reaches the
// StateMachine of every replica in the same order, or of none.
//
// The Raft log is also the write-ahead log of the state machine. A StateMachine stores the index of
// the last applied entry together with its changes, need not sync them, and gets the later entries
// again after a crash.
//
// # What callers can rely on
//
// Propose works only on the leader. If it returns an error, the entry is in no log and never will
// be. Otherwise a callback reports once whether the entry was Committed, Dropped, or is Unknown.
// Unknown is possible whenever the leader changes, this node stops or time runs out. The entry may
// then still be applied, so whoever proposes it again must be able to recognize it.
//
// ReadIndex returns when this replica has applied everything that was committed before the call.
// Then its state machine can be read.
//
// Changes of members are conditional on the current members, so operators can't interfere with each
// other, and each change can be repeated safely. To add a replica, call AddNonVoting on any member,
// StartGroup with Join and NonVoting on the new node, and Promote when it has caught up. A witness
// votes without having data (witness.go).
//
// A replica may stay without a vote for good. No commit waits for it, even if it is stopped, far
// away or slow. It falls behind instead, with limited memory, and catches up from the log or is sent
// the state. It serves ReadIndex like any other.
//
// # Where to look
//
//	group.go, read.go                      proposals, reads, reading the log
//	leader.go                              who leads, transfer of leadership
//	members.go, witness.go                 changes of members, witnesses
//	compactor.go                           compaction
//	recover.go                             rebuilding a group from one replica
//	inherit.go                             continuing a log under a new replica id
//	host.go, logstore.go, transport.go     configuration, log store and network of the library
//
// Most other files change the library's messages, ticks or storage. txlog/RAFT.md lists each change,
// why it is safe, and the library's pitfalls. Read it before you edit them.
//
// Everything of a Host is in Config.Dir. The directory must not be copied, restored or deleted in
// parts. A node that lost it needs new replica ids.
//
// # What it never does
//
// It doesn't look into entries, remove duplicates, repeat proposals, or choose members or leaders.
// It avoids filling its disk (room.go), but doesn't survive a failing one: it calls Config.OnFatal and stops the process.
package txlog
