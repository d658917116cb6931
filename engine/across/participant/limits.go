package participant

// These limits are part of the meaning of the log.
const (
	// MaxBytes limits the record of one attempt in one group.
	MaxBytes = 32 << 20
	// maxAttempts and maxTotalBytes limit all records together, because they stay in memory.
	maxAttempts   = 10_000
	maxTotalBytes = 256 << 20

	// claimMillis is how long a claim lasts unless its request is sent again.
	claimMillis = 250
	maxClaims   = 64
	// briefMillis is the age up to which a part is expected to end soon. A transaction that
	// meets an older one leaves no claim, because that would stop others in vain.
	briefMillis = 1000
)
