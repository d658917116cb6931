package node

import (
	"fmt"
	"path/filepath"
)

// HasLogOf reports whether the log is on disk that belongs to a state's folder.
func (n *Node) HasLogOf(folder string) bool {
	var shard, replica uint64
	if _, err := fmt.Sscanf(filepath.Base(folder), "%d-%d", &shard, &replica); err != nil {
		panic(err)
	}
	return n.replicas.Logs().HasData(shard, replica)
}

// FirstEntry returns the first index that a group's log still has.
func (n *Node) FirstEntry(group string) (uint64, error) {
	return n.replicas.Get(group).Log.FirstEntry()
}
