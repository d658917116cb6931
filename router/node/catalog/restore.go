package catalog

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/value"
	"lockstep/policy"
	"lockstep/router/api"
)

// Restore says that the cluster is filled from a backup. It is zero for other clusters, and once the
// cluster is resumed.
type Restore struct {
	Status string // api.Restoring or api.Paused
	Point  string // the text of the backup's point
}

func (c *Catalog) addRestore(row value.Value) error {
	c.Restore = Restore{Text(row, "status"), Text(row, "point")}
	return nil
}

// Pauses reports whether the nodes must start nothing by themselves: no task, push, timer or backup.
func (r Restore) Pauses() bool { return r.Status != "" }

// Incomplete returns an error while groups are still to come. A missing one must not be taken for deleted.
func (r Restore) Incomplete() error {
	if r.Status != api.Restoring {
		return nil
	}
	return &api.Problem{Code: "unavailable", Detail: "the cluster is being restored, and some groups are missing: wait for lockstep cluster restore, or repeat it"}
}

// MaxRestoredCallers leaves room for the admin that restores a cluster, even if the original had no more.
const MaxRestoredCallers = access.MaxCallers + 1

// RestoredTable is a table whose rows a restored cluster gets. The others describe the lost nodes, or the past.
type RestoredTable struct {
	Name    string
	Columns string // separated by spaces
	// Converted has expressions for the columns that JSON can't carry, and for those that are set anew. r is the row.
	Converted map[string]string
	// Valid is a condition on r. It keeps out what would harm a node, because the rows come from a client.
	Valid string
	Most  int // rows, or 0 if only the disk limits them
}

// restoredCounters are the prefixes of the counters that keep names apart from earlier namesakes, of
// those that keep strangers from joining and copies from moving, and of deleted groups' traces.
func restoredCounters() []string {
	return []string{RevisionCounter, EpochCounter, CreatedCounter, tokenCounter, MovesPausedCounter, traceCounter}
}

// RestoredTables lists those tables. Tasks come last, because they need their groups.
func RestoredTables() []RestoredTable {
	const name = `.matches('^[A-Za-z0-9_.-]{1,64}$')`
	written := map[string]string{"version": "tx.revision"}
	return []RestoredTable{
		{"roles", "name document whole", written, "r.name" + name, access.MaxRoles},
		{"callers", "id name hash grants made expires rate limits", map[string]string{"made": "timestamp(r.made)"},
			fmt.Sprintf("r.id%s && r.name%[1]s && r.expires >= 0 && size(r.grants) <= %d && r.grants.all(g, g.size() > 0)",
				name, access.MaxCallerRoles), MaxRestoredCallers},
		{"session_keys", "id key expires", map[string]string{"key": "fromBase64(r.key)", "expires": "timestamp(r.expires)"},
			fmt.Sprintf("r.id == '%s' || r.id%s && !r.id.startsWith('%s') && size(fromBase64(r.key)) == %d",
				RevokedID, name, taskKeyPrefix, ed25519.PublicKeySize), 0},
		{"policies", "name document", written, "true", policy.MaxPolicies},
		{"counters", "name next", nil, "r.next >= 0 && r.name.matches('^(" + strings.Join(restoredCounters(), "|") + ")')", 0},
		{"tasks", "name group definition version rollout rollout_id", nil, "true", 0},
	}
}

// Takes reports whether a row is restored. Task tokens and tickets must end with the cluster that made them.
func (t RestoredTable) Takes(row value.Value) bool {
	switch t.Name {
	case "session_keys":
		id := Text(row, "id")
		return !strings.HasPrefix(id, taskKeyPrefix) && id != TicketKeyID
	case "counters":
		return Number(row, "next") != 0 && slices.ContainsFunc(restoredCounters(), func(prefix string) bool { return strings.HasPrefix(Text(row, "name"), prefix) })
	}
	return true
}
