// Package store keeps the state of one group on disk: an ordered map from keys to values. It
// is the only package that uses Pebble.
//
// # Durability
//
// There is no write-ahead log here, because the group's own log serves that purpose. A
// [Batch] is first committed to memory, and survives a crash after the next [Store.Flush].
// What survives is always a prefix of the commits. The caller writes its position in the log
// in the same batch as the rows. So after a crash, the position says which entries must be
// executed again.
//
//	Batch.Commit -> memtable --(full, FlushAsync, Flush)--> tables, fsync, manifest fsync
//	Get, Snapshot, Iter <- memtable and tables
//	SaveTo:      Snapshot -> stream of blocks with checksums
//	RecoverFrom: stream -> tables in a new directory -> pointer moved -> old directory removed
//	Rewrite:     Snapshot -> tables in a new directory -> later commits repeated -> pointer moved -> ...
//
// # The directory of a store
//
//	LOCK                               held while open: one process, one store
//	marker.contents.000007.v1-000003   the pointer to the current contents
//	v1-000003/                         a Pebble database
//
// [Open] removes other directories v1-…, which interrupted recoveries and rewrites have left.
// The pointer is moved by creating and syncing a new marker file. So after a crash at any step, either
// the old or the new contents are complete.
//
// # Rewriting
//
// Deleted keys and values stay in tables, in their bounds and in manifests for no stated time, and
// compacting doesn't reach them all. So [Store.Rewrite] copies the present keys into a new database,
// while the store stays in use:
//
//  1. It takes a snapshot. From that moment, each commit is also added to a backlog (backlog.go).
//  2. It writes the snapshot into new tables, and reads them back to compare.
//  3. It applies the backlog and flushes, in rounds, until little is left.
//  4. While commits wait, it applies and flushes the rest, and moves the pointer. So the durable
//     prefix never gets shorter. Open batches follow to the new contents.
//  5. It waits a limited time for the readers of the old contents, and removes those.
//
// Before step 4 moves the pointer, a failure of the new contents concerns only the rewrite. One of the
// old contents stops the store as at any other time. The copy reads all their keys, so it may find
// damage that no other read has met.
//
// # Failures
//
// After the first failed write, sync or rename, nothing more is written, so that the disk
// stays as a crash at that moment would have left it. [Store.Err] returns the reason,
// [Options].OnFatal is called once, and Flush and Commit return the error immediately. Reads
// still work. After damage ([ErrCorrupt]), reads fail as well.
//
// [Store.Close] and [Store.RecoverFrom] may be called during reads and wait for them. Later
// uses of a closed store, and of its snapshots, iterators and batches, return [ErrClosed]
// or [ErrReplaced]. Returned keys and values are copies.
//
// # What it never does
//
// It does not interpret keys or values, does not flush on Close, and never retries after a
// failure of the disk: the supervisor decides about a restart.
package store
