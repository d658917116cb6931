package backup

import "time"

const (
	// backupListWait bounds asking all nodes for their backups: a bucket may be far.
	backupListWait = 10 * time.Second
	// maxKnownFiles is of how many backups of a group, the newest ones, it is remembered that
	// they are the group's though their names do not tell.
	maxKnownFiles = 5000
	// maxRestores is how many groups a node makes of recordings at once, each of which
	// writes the disk and executes on a core; restoreMemTable is the write buffer of one.
	maxRestores     = 2
	restoreMemTable = 16 << 20
	// restoredCopies is how many copies a restored group has where nobody says, if there
	// are so many nodes.
	restoredCopies = 3
)
