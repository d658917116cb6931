package topic

import "lockstep/engine/schema"

const day = 24 * 60 * 60 * 1000

// Limits and defaults of requests. Like all constants here, they are part of the meaning of the log.
const (
	MaxAppend      = 50_000  // messages of one Append
	MaxAppendBytes = 4 << 20 // their encoded size, which must fit into an entry
	MaxKeyBytes    = schema.MaxMessageKeyBytes
	MaxIDBytes     = 255
	MaxBatch       = 1000 // messages of one Receive; receipts of one Ack, Retry or Extend
	MaxConsumers   = 1000 // of one topic
	MaxAttempts    = 1_000_000
	MaxDelayMillis = schema.MaxDelayMillis
	MaxLeaseMillis = 7 * day

	DefaultLeaseMillis = 30_000
	DefaultAttempts    = 5

	maxConfigBytes  = 16 << 10
	maxReasonBytes  = 1024 // longer ones are shortened
	maxReceiptBytes = 255
	maxReceiveBytes = 4 << 20 // a Receive ends when its values have this size
)

const (
	// A record of messages is closed at this size, because readers decode whole records.
	recordMessages = 128
	recordBytes    = 32 << 10
	// readAheadBytes limits the records that one scan loads.
	readAheadBytes = 256 << 10

	// budget is the cost at which an operation leaves the rest of its work to the next one.
	// The units are those of the language, about 10 ns each.
	budget       = 1_000_000
	getCost      = 60
	setCost      = 100
	scanCost     = 200
	nextCost     = 20
	bytesPerUnit = 16

	// tickMillis is the longest time between entries while leases are out. An entry moves
	// the lease clock by at most a second, so this leaves room for an entry that is late.
	tickMillis = 750
	// sweepMillis is the pause after a complete sweep, so that a busy topic is trimmed in batches.
	sweepMillis = 1000
)
