package txlog

import (
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"
)

// removals has the removals of members that are in a replica's log, but not committed on its disk.
// A removed replica stops as soon as it learns of the commit, so its leader must not forget that.
// The log store writes such a commit index at once, and withholding waits for it. See txlog/RAFT.md.
type removals struct {
	commit  uint64 // the commit index on disk
	begun   bool   // entries were written since the start
	pending []removal
}

// removal says that a replica may be removed by the entry at an index.
type removal struct{ index, replica uint64 }

// anyReplica is no replica's id, and matches all of them.
const anyReplica = 0

// wrote notes a write of the log.
func (r *removals) wrote(u *raftpb.Update) {
	if !raftpb.IsEmptyState(u.State) {
		r.commit = u.State.Commit
	}
	if len(u.EntriesToSave) > 0 {
		before := u.EntriesToSave[0].Index - 1
		if !r.begun { // any entry from before the start may be a removal; a leader commits those together
			r.begun, r.pending = true, append(r.pending, removal{before, anyReplica})
		}
		for i := range r.pending { // entries may be replaced, but those before them stay
			r.pending[i].index = min(r.pending[i].index, before)
		}
	}
	for i := range u.EntriesToSave {
		if e := &u.EntriesToSave[i]; e.Type == raftpb.ConfigChangeEntry {
			var change raftpb.ConfigChange
			if change.Unmarshal(e.Cmd) == nil && change.Type == raftpb.RemoveNode {
				r.pending = append(r.pending, removal{e.Index, change.ReplicaID})
			}
		}
	}
	r.pending = slices.DeleteFunc(r.pending, func(p removal) bool { return p.index <= r.commit })
}

// removes reports whether a commit index may remove a replica that the one on disk doesn't.
func (r *removals) removes(commit, replica uint64) bool {
	return slices.ContainsFunc(r.pending, func(p removal) bool {
		return p.index <= commit && (p.replica == replica || p.replica == anyReplica || replica == anyReplica)
	})
}
