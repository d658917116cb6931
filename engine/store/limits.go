package store

import (
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// MaxKeyBytes limits keys. The key of an index entry has two tuples of up to 4 KiB
	// and a prefix; eight times 4 KiB leaves some room.
	MaxKeyBytes = 32 << 10

	// MaxValueBytes limits values. Rows and outcomes have at most a few MiB
	// (value.MaxBytes is 1 MiB). The limit allows a block of a snapshot to be kept in
	// memory.
	MaxValueBytes = 16 << 20

	// MaxBatchBytes limits batches. A log entry of 4 MiB writes at most some tens of MiB.
	// Pebble panics at 4 GiB.
	MaxBatchBytes = 256 << 20

	// DefaultMemTableBytes is the default size of the write buffer. With Pebble's 4 MiB,
	// there would be too many flushes under load.
	DefaultMemTableBytes = 16 << 20

	// MinMemTableBytes is the minimum size of the write buffer. With less, nearly every
	// batch would cause a flush.
	MinMemTableBytes = 256 << 10

	// MaxMemTableBytes is the maximum size. Flushing more would block Sync for seconds.
	MaxMemTableBytes = 256 << 20

	// memTables is the maximum number of write buffers in memory: one is filled, one is
	// flushed, and one is kept for reuse.
	memTables = 3

	// ownCacheBytes is the size of the block cache of a store without a shared one.
	ownCacheBytes = 8 << 20

	// entryOverheadBytes is the average overhead of an entry in the memtable: node, tower
	// and key trailer.
	entryOverheadBytes = 48

	// entryReserveBytes is the largest overhead. Pebble starts a flush itself unless the memtable has
	// that much room for each entry of a batch. Our own would then follow with a tiny table.
	entryReserveBytes = 192

	// l0StopSublevels is the number of sublevels in level 0 at which commits wait for
	// compaction. Each read has to look into that many tables.
	l0StopSublevels = 20

	// l0Sublevels is the number of sublevels at which a compaction of level 0 starts. Each
	// flush adds one. If rows change at random, that compaction rewrites their whole table.
	// Waiting for more sublevels costs reads little, because bloom filters avoid most look-ups.
	l0Sublevels = 8

	// lBaseBytes is the size of the level below level 0 at which another level is added.
	// Each level rewrites all data once more.
	lBaseBytes = 512 << 20

	// l0FileBytes is the size of tables in the level below level 0, and the most in
	// level 0. It doubles at each further level. Appending data rewrites the last tables,
	// so these should be small.
	l0FileBytes = 8 << 20

	// flushSplitBytes is how much of level 0 lies between two keys at which a flush begins
	// a new table. Less would give a flush more tables to sync.
	flushSplitBytes = 2 * l0FileBytes

	// l0PollInterval is how often a waiting commit checks the sublevels.
	l0PollInterval = 5 * time.Millisecond

	// pebbleNeverStalls is a threshold that Pebble never reaches. Pebble's own write
	// stall waits forever if flushes fail, and holds the commit lock, so that even Close
	// would block. This package delays commits instead.
	pebbleNeverStalls = 1 << 20

	// failedRetryInterval slows down Pebble, which otherwise retries a failed flush in a
	// busy loop.
	failedRetryInterval = 50 * time.Millisecond
	// fullRetryInterval does the same for compactions while the disk is full.
	fullRetryInterval = time.Second

	// maxRetainedBatchBytes is the largest buffer that a reused batch keeps: enough for
	// the writes of one log entry.
	maxRetainedBatchBytes = 8 << 20

	// bloomBitsPerKey gives about 1 % of false positives.
	bloomBitsPerKey = 10

	// maxOpenFiles limits the open files of a store; a node has several stores.
	maxOpenFiles = 512

	// blockBytes is the size at which a block of a stream is closed: large enough to make
	// its overhead negligible, small enough to react to a stop within milliseconds.
	blockBytes = 256 << 10

	// maxBlockBytes limits the blocks that are read from a stream: a full block, plus an
	// entry with the largest key and value.
	maxBlockBytes = blockBytes + MaxKeyBytes + MaxValueBytes + 2*maxVarintBytes

	// maxVarintBytes is the length of the longest varint in a block.
	maxVarintBytes = 5

	// A recovery writes tables of l0FileBytes, because the first change of a key rewrites its whole table.
	// In a large store they grow to a tableShare of the data before them, up to maxTableBytes.
	tableShare    = 64
	maxTableBytes = 64 << 20

	// formatVersion fixes Pebble's format on disk. Raising it can't be undone. This is
	// the first one with a checksum in table footers.
	formatVersion = pebble.FormatTableFormatV6
)
