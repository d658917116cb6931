// Package outvote finds replicas whose group goes on without something that they have committed.
//
// A node that starts from an old snapshot of its folder has forgotten entries that it confirmed. With a node
// that lags, it is a majority without them. Neither can know that while the third node is away. When that one
// returns, its log never matches the primary's again, and a snapshot would at last overwrite its data.
//
// # How data flows
//
// A follower asks each new primary whether it has the follower's last committed entry. If the primary's log is
// compacted, and before any snapshot is installed, they compare their timelines instead. An outvoted replica
// of a group counts as diverged. One of the catalog gets a new replica id. Both are set aside and rebuilt.
//
// A replica that has left its group can't ask. Package reconcile keeps its state and its timeline until
// Timeline.Judge can tell. It does the same with a duplicate of a state that a snapshot replaces in doubt.
//
// # What it can't find
//
// A log's last entries look the same whether they were acknowledged or not. A follower hears of a commit with the next
// heartbeat at the latest, and each replica writes that within 0.2 s. A replica that crashes earlier is found only if the
// group lacks an older entry too. To close that gap, a majority would have to sync each commit before it is acknowledged.
//
// # What it never does
//
// It never decides which history is right, and never makes a replica wait long for an answer. Before format 8,
// silence counts as agreement, because a primary of an earlier version never answers.
package outvote
