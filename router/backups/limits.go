package backups

import "time"

const (
	// minPartBytes is the smallest part size, and so the unit of a retry. A bucket accepts maxParts
	// parts, so larger files use larger parts.
	minPartBytes = 16 << 20
	maxParts     = 10_000
	// abandoned is the age at which an unfinished upload or file is removed, because its node is
	// gone.
	abandoned = 7 * 24 * time.Hour
	// staleAfter is the age at which an unsent backup is discarded.
	staleAfter = 24 * time.Hour
	// resumePatience is how long a download is retried, every resumePause. It outlasts a server
	// restart.
	resumePatience = 2 * time.Minute
	resumePause    = 250 * time.Millisecond
	// credentialsAge is how often credentials are reloaded, or how long before they expire.
	credentialsAge = time.Minute
	// maxKeyBytes limits a key file, which has one key per line.
	maxKeyBytes = 1 << 20
)
