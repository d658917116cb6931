// Package recording defines the file format of a recorded range of a group's log: an initial
// state, the entries after it, and the digests of the replica that wrote the file.
//
// A recording is self-contained. Anybody can execute it on any machine and check that the
// digests are the same, without trusting or asking a node (package replay).
//
// # Format
//
// Integers with a width in bytes are little-endian, others are unsigned LEB128 varints in
// their shortest form. Checksums are CRC-32C.
//
//	file    = header block* trailer
//	header  = "LSTPRECD" version:4 (1) zero:4 checksum:4 of the previous 16 bytes
//	block   = stored:4 (> 0) plain:4 checksum:4 zstd
//	trailer = zero:4 blocks:8 records:8 plain:8 checksum:4 of all blocks' checksums
//	          checksum:4 of the previous 32 bytes
//
// A block is one zstd frame of stored bytes, which decompresses to plain bytes of whole
// records. Its checksum covers the block's number (8 bytes, from 0), the two lengths and the
// stored bytes, so that missing, repeated and moved blocks are detected. A file without its
// trailer is incomplete.
//
//	record   = kind:1 length body
//	begin    = 1: flags:1 taken_ms group node program language position [settings]
//	snapshot = 2: bytes of the state (package store, SaveTo)
//	entry    = 3: index command
//	digest   = 4: index revision time_ms flags:1 running:32 [content:32]
//	end      = 5: taken_ms
//	failure  = 6: text
//	position = index revision time_ms schema running:32
//
// Text is preceded by its length. A command extends to the end of its record. Flags of begin:
// bit 0, a state follows; bit 1, the recording continues another one (join.go); bit 2, it has
// the group's settings as text. Flags of digest: bit 0, there is a digest of the contents.
//
// The order is begin, snapshots, entries and digests with ascending indexes, end. A digest is
// that of the writing replica after the entry with its index. Without a snapshot, the
// recording starts with the empty group, and position is zero. If the writer could not
// complete the recording, a failure with the reason replaces the end.
//
// # What it never does
//
// It never trusts a length: a reader needs no more memory than for the largest block
// (limits.go). It does not interpret entries, except to count transactions.
package recording
