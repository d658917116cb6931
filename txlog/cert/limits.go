package cert

import "time"

const (
	// AuthorityLasts is how long a new authority may sign. Replacing one means work on all nodes.
	AuthorityLasts = 10 * 365 * 24 * time.Hour
	// Lasts is how long a certificate is valid. A year is practical to renew, and limits the use of
	// a stolen key.
	Lasts = 365 * 24 * time.Hour
	// Soon is how long before its end an expiring node certificate is reported. It leaves some
	// weeks to act.
	Soon = 30 * 24 * time.Hour

	// skew is how long before its creation a certificate becomes valid, because clocks of other
	// machines may be behind.
	skew = time.Hour

	// maxFileBytes limits a file of certificates. A bundle of all public authorities has a quarter
	// of that.
	maxFileBytes = 1 << 20
	// MaxListBytes limits the revocation lists that a node takes or keeps. They must fit such a file.
	MaxListBytes = maxFileBytes
	// maxRevoked limits a revocation list, which every node keeps in memory.
	maxRevoked = 10_000
	// maxNameLetters limits a name, as X.509 does for common names.
	maxNameLetters = 64
)
