// Package clusterbackup writes and reads the backup of a whole cluster: all groups and the catalog.
//
// A backup is a folder of ordinary recordings, and of points. Each group has states and the logs
// between them; the numbers after -e and -r in their names are the indexes that they reach from and to.
// A Point says how far each log must be executed. It is written last, so it names only complete files.
//
// # How data flows
//
//	Source.Ends ─► new entries ─► log files ─► cut ─► point
//	               a new log, a gap, or a day later ─► state, in the background
//
// A node's Writer takes a round every second, or rounds until all is saved. The command's Writer does
// the latter over HTTP. A Set finds a point and turns its files into one recording for each group.
//
// # A point has no half of a transaction
//
// Nothing pauses, so the logs end at slightly different moments. An entry that may commit a transaction
// across groups is left out, with all after it, unless the point has the entries that prepared the
// other parts (cut.go). Every real moment meets that condition, so the point stays close to the ends.
// Parts that are still prepared are then decided by the restored groups, as after a recovery.
//
// Entries that were stamped after the round began wait for the next one too. So a point doesn't have the
// later of two separate transactions without the earlier. Only this rule depends on the clocks.
//
// # How it meets the rest
//
// Holds are restored with their deadlines. A schema change is in the log like all else. A group that is
// recovered, forked or created gets a state, and the other groups' points go on meanwhile. A recovered
// catalog begins a new folder, so a site that is cut off never writes or prunes in the other's. Two
// writers in one folder only repeat work: files never change, and one is removed only if others cover it.
//
// # What it never does
//
// It never reads a recording back from the store while it writes, because nodes lack the secret key.
package clusterbackup
