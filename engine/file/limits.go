package file

// These limits are part of the meaning of the log.
const (
	// MaxBytes limits a file.
	MaxBytes = 4 << 30
	// MaxPathBytes limits a path, and MaxTypeBytes a media type.
	MaxPathBytes = 1024
	MaxTypeBytes = 255
	// MaxPieceBytes limits the data of one operation.
	MaxPieceBytes = 1 << 20
	// MaxPieces limits the pieces of a file, because quotas don't count their overhead. It allows
	// the largest file in requests of 64 KiB.
	MaxPieces = 1 << 16
	// maxFiles limits the files of a group, because quotas don't count empty ones.
	maxFiles = 100_000_000
	// maxUploads limits the unfinished uploads of a group.
	maxUploads = 100_000
	// maxPruneFiles limits the files that Prune looks at: about a millisecond. A task has a few dozen.
	maxPruneFiles = 2000

	// UploadMillis is how long an upload can be continued after its last data.
	UploadMillis = 60 * 60 * 1000
	// retiredMillis is how long content stays after its file was replaced or removed.
	retiredMillis = 60 * 60 * 1000
	// sweepLimit is how many entries of each queue one operation handles: a few milliseconds.
	sweepLimit = 200

	// recordCost is the cost of reading or changing a record, and bytesPerCost the content for one
	// unit. A unit is about 10 ns.
	recordCost   = 200
	bytesPerCost = 2
)
