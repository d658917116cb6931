package access

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
)

// A task with a role is a caller. All its holders have one name, and so share the ids of their
// transactions. The Table has a Caller for each role of the task. A holder adds its epoch to that
// caller's id ([HolderID]), so that a failover changes neither the catalog nor the Table.

// taskPrefix begins the names of tasks. No other caller can have it: see IsName.
const taskPrefix = "task:"

// TaskCaller returns the name of a task as a caller. The end of a name that is too long becomes a hash.
func TaskCaller(task string) string {
	if len(taskPrefix)+len(task) <= MaxNameBytes {
		return taskPrefix + task
	}
	sum := sha256.Sum256([]byte(task))
	end := "~" + hex.EncodeToString(sum[:8])
	return (taskPrefix + task)[:MaxNameBytes-len(end)] + end
}

// IsTask reports whether the caller is the holder of a task.
func (w Who) IsTask() bool { return strings.HasPrefix(w.Name, taskPrefix) }

// Administers reports whether a role permits administration. No task may have such a role, because
// only transactions are fenced in the log.
func Administers(role string) bool { return role == Admin || role == Operator }

// HolderID returns what stands for a task's id in the requests of the holder of an epoch.
func HolderID(id string, epoch uint64) string { return id + "@" + strconv.FormatUint(epoch, 10) }

// SplitHolderID reverses HolderID. For other text the epoch is 0, which nobody holds.
func SplitHolderID(text string) (id string, epoch uint64) {
	id, number, _ := strings.Cut(text, "@")
	epoch, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return text, 0
	}
	return id, epoch
}

// Lacks reports whether the table refuses everything of a caller, because it doesn't have its token.
// A nil table refuses nothing.
func (t *Table) Lacks(who Who) bool {
	if t == nil || !t.Restricts(who) {
		return false
	}
	_, known := t.find(who)
	return !known
}
