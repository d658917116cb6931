package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"lockstep/router/node/datadir"
)

// A former copy's state also executes the end of its log, which may never have been committed. So its revision doesn't
// tell which of two copies has all that was acknowledged. The term of its last entry does, as in an election.

// termFile is in the state's folder, so that it moves and goes with that.
const termFile = "last-term.json"

// lastTerm is the content of termFile. It names the replica, because another one may continue the state.
type lastTerm struct {
	Shard   uint64 `json:"shard"`
	Replica uint64 `json:"replica"`
	Term    uint64 `json:"term"`
}

// takeOverLog is applyTail for a log that will be deleted. The term is kept only if the state has all of that log.
func (rc *Reconciler) takeOverLog(ctx context.Context, r datadir.ReplicaID, dir string) error {
	failure := rc.applyTail(ctx, r, dir)
	if failure != nil && !errors.Is(failure, errCannotExecute) {
		return failure
	}
	if err := rc.keepTerm(r, dir); err != nil { // the log may go anyway, because the disk may be full
		rc.Self.Log.Warn("a former copy's last term is not kept, so it will be compared by its revision", "replica", nameOf(r), "error", err)
	}
	return failure
}

func (rc *Reconciler) keepTerm(r datadir.ReplicaID, dir string) error {
	_, term, err := rc.Replicas.Logs().LogEnd(r.Shard, r.Replica)
	if term == 0 || err != nil {
		return err
	}
	return rc.Dir.WriteJSON(filepath.Join(dir, termFile), lastTerm{Shard: r.Shard, Replica: r.Replica, Term: term}, true)
}

// keptTerm returns what keepTerm has saved in a state's folder, or 0.
func keptTerm(dir string, r datadir.ReplicaID) uint64 {
	var kept lastTerm
	text, err := os.ReadFile(filepath.Join(dir, termFile))
	if err != nil || json.Unmarshal(text, &kept) != nil {
		return 0
	}
	if kept.Shard != r.Shard || kept.Replica != r.Replica {
		return 0
	}
	return kept.Term
}

// LastTerm returns the term of the copy's last entry, once CompleteLost has succeeded. It is 0 if that is unknown.
func (l LostCopy) LastTerm() uint64 {
	return keptTerm(l.Dir, datadir.ReplicaID{Shard: l.Shard, Replica: l.Replica})
}
