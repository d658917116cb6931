package backup

import "time"

const (
	// backupListWait limits the wait for all nodes' lists. A bucket may be far away.
	backupListWait = 10 * time.Second
	// maxKnownFiles limits the files in a group's filesTask row. The newest are kept.
	maxKnownFiles = 5000
	// maxRestores limits a node's concurrent restores. Each uses the disk and a core, and has a
	// write buffer of restoreMemTable bytes.
	maxRestores     = 2
	restoreMemTable = 16 << 20
	// restoredCopies is the default number of replicas of a restored group, if there are enough
	// nodes.
	restoredCopies = 3
)
