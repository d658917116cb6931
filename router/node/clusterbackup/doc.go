// Package clusterbackup writes and reads the backup of a whole cluster: all groups and the catalog.
//
// A backup is a folder of ordinary recordings, and of points. Each group has states and the logs
// between them; the numbers after -e and -r in their names are the indexes that they reach from and to.
// From format 9 on, small logs share packs. A Point says how far each log must be executed, and names its
// files with their checksums (inventory.go). It is written last.
//
// # How data flows
//
//	Source.Ends ─► proof ─► new entries ─► pack ─► cut ─► point
//	               a new log, a gap, or a day later ─► state, in the background
//	               look, check ─► a file is lost ─────┘
//
// A node's Writer takes a round every second, or rounds until all is saved. The command's Writer does
// the latter over HTTP. A Set finds a point or a Moment, and turns its files into one recording for each group.
//
// # One rule for continuing
//
// A chain goes on only if it provably has this history (history.go), these recipients and all its files.
// Another history or other recipients begin a new folder. Lost files, or a log too short for a proof, begin a new state.
//
// # A point has no half of a transaction
//
// Nothing pauses, so the logs end at slightly different moments. An entry that may commit a transaction
// across groups is left out, with all after it, unless the point has the entries that prepared the
// other parts (cut.go). Every real moment meets that condition, so the point stays close to the ends.
// Parts that are still prepared are then decided by the restored groups, as after a recovery.
// Only a group that has lost all its files and can't get new ones is left out as a whole, in Point.Gaps.
//
// Entries that were stamped after the round began wait for the next one too. So a point doesn't have the
// later of two separate transactions without the earlier. Only this rule depends on the clocks.
//
// # How it meets the rest
//
// A backup has all tenants, so only admins make or restore one. Holds are restored with their deadlines, and
// pauses stay. A schema change is in the log like all else. A group that is recovered, forked or created gets
// a state, and the other groups' points go on meanwhile. A recovered catalog begins a new folder, so a site
// that is cut off never writes or prunes in the other's. Two writers in one folder only repeat work, because each
// point names its own files. A writer that finds a clone's point there leaves.
//
// # Deleting and purging
//
// A group is deleted only after a point has its last write (await.go). A purge (purge.go) first gives a living group a new
// chain. Then it stores a mark (marks.go), by which readers take the group out of the earlier points, as if it had lost
// its files. Only then do files go, so a crash leaves every point usable, and the next writer finishes the work. The last
// backup of a deleted group expires in the same way. A fork or a restored group has its own files, which stay.
//
// # What it never does
//
// A Writer never needs to decrypt a file, because nodes lack the secret key. Only a purge removes a backup outside its folder.
package clusterbackup
