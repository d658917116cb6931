// Package entry defines the binary form of log entries, and of the transactions in them.
// Routers also use the latter to forward transactions to each other.
//
// The router that receives a transaction parses and types its JSON once. From then on, it is
// a few length-prefixed fields, which every replica reads without copying them.
//
// # Format
//
// Integers are unsigned LEB128 varints, or little-endian if a width in bytes is given. Text
// and bytes are preceded by their length as a varint.
//
//	entry      = version:1 kind:1 body
//	version    = 0x01
//	kind       = 1 batch | 2 schema change | 3 checkpoint | 4 backfill | 5 finish | 6 verdict | 7 language | 8 assignment
//	           | 9 settings | 10 incarnation | 11 access | 12 calls | 20 skip | 21 feed | 22 format | 23 begin
//	batch      = proposer:8 sequence time_ms seed:16 schema_version count item*
//	schema     = proposer:8 sequence time_ms if_match if_begun document
//	checkpoint = proposer:8 sequence time_ms id:8 contents:1
//	contents   = 0 none | 1 on request | 2 by a scrub
//	verdict    = proposer:8 sequence time_ms checkpoint:8 revision running:32
//	             flags:1 [content:32] agreed:replicas differed:replicas
//	             flags: bit 0: a content digest follows; bit 1: an operator chose
//	replicas   = count replica*
//	backfill   = proposer:8 sequence time_ms change step rows
//	finish     = proposer:8 sequence time_ms change abandon:1
//	language   = proposer:8 sequence time_ms version if_match
//	assignment = proposer:8 sequence time_ms task holder epoch reason:1 text
//	reason     = 1 normal | 2 recovery | 3 maintenance | 4 shutdown
//	access     = proposer:8 sequence time_ms version table
//	incarnation = proposer:8 sequence time_ms number
//	settings   = proposer:8 sequence time_ms version key_retention_ms [forgets_ids:1]
//	feed       = proposer:8 sequence time_ms
//	format     = proposer:8 sequence time_ms version
//	begin      = proposer:8 sequence time_ms revision epoch
//	skip       = proposer:8 sequence time_ms index item reason
//	calls      = like batch, but some items name their caller
//	item       = flags:1 [caller token] id fingerprint:16 program params
//	flags      = bit 0: client's key; bit 1: inline steps; bit 2: caller (only in calls); bit 3: restores; others are 0
//	id         = key                        (bit 0 set)
//	           | session:8 counter          (bit 0 clear)
//	program    = source                     (bit 1 set)
//	           | procedure                  (bit 1 clear: its index in the schema)
//	params     = bytes                      (the binary form of package value)
//
// A decoder rejects unknown versions and kinds, truncated fields and additional bytes. New
// fields need a new kind or version. The files in testdata have one entry of each kind, so
// that an accidental change of the format fails a test.
//
// # What it never does
//
// It does not validate the content: the engine finds out whether a schema is valid or a
// procedure exists. Decoded fields refer to the input, so they are only valid as long as it
// is.
package entry
